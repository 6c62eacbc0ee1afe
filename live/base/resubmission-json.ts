/** The JSON in which a node tells clients of a rollback (R6.1-14). */

/** The field `rollback` of `GET /v1/node`. */
export interface RollbackCard {
  /** The date that names the cluster's latest rollback, or this node's restore while it is `waiting` for its peers. */
  readonly wallUs: number;
  readonly state: 'waiting' | 'closed' | 'open';
  /** The length of the node's decision log, including the charter. */
  readonly logLength: number;
}

/** The response of `POST /v1/resubmission`. */
export interface ResubmissionCheck {
  /** The hashes of the entries that the node neither has, nor holds for the caller until the cluster opens. */
  readonly lacking: readonly string[];
  readonly boot: number;
  readonly rollback: RollbackCard | null;
  /** True if the caller is among the `missing` operators. */
  readonly isAwaited: boolean;
  readonly missing: readonly string[];
}
