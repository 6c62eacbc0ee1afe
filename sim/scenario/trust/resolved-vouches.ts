/** One node's vouch for another (R8.1-3). */
export interface ResolvedVouch {
  readonly by: string;
  readonly subject: string;
  /** The trust level: 2 (peer) or 3 (community). */
  readonly level: number;
  readonly fromUs: number;
  /** Null if the vouch does not expire during the run. */
  readonly untilUs: number | null;
  /** The time of withdrawal, or null if the vouch is never withdrawn. */
  readonly withdrawnUs: number | null;
  /** Set if an operator sends the vouch to the running node. Otherwise it is part of the node's configuration. */
  readonly isSubmitted?: true;
}
