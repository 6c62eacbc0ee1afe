import {
  flag,
  inJsonAs,
  integer,
  optional,
  peer,
  record,
  sinceVersion,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
} from '../../kernel/shape.ts';

/** The kinds of change that a proposal can make. Indices are stored, so never reorder or reuse them. */
export const CHANGES = [
  /** Adds or removes the operator `subject`. `validator` is its validator node, and `value` that node's boot count. */
  'admit-operator',
  'remove-operator',
  /** Admitting a node needs `value` operator signatures. */
  'threshold',
  /** Sets protocol parameter `name` to `value`. Null restores each node's configured value. */
  'parameter',
  /** Sets a track field, e.g. `policy.quorumPpm`, to `value`. */
  'track',
  /** Exports model `name` as the peerings specify (1), or not at all (0). */
  'export',
  /** Enables (1) or suspends (0) the peering with cluster `name`. */
  'peering',
  /** Allows (1) or bans (0) a model version, e.g. `lifeos/summary-v1@sha256:…`. */
  'model',
  /** Makes the temporary decision `name` permanent. */
  'confirm',
  /** Follows (1) or stops following (0) another decision log. `name` is `SCOPE@CHARTER_HASH`. `subject` may name a seat holder. */
  'join',
  /** Bounds a parameter for clusters that have not decided it themselves. `name` is e.g. `retries.most`. */
  'limit',
  /** Bans the node `subject` despite its certificate (0), or lifts the ban (1). */
  'node',
  /** In a region: `subject`, controlled by organisation `name`, stands for the council with validator `validator`. */
  'stand',
  /** Seats `subject`. `name` is e.g. `eu.2@17 acme`: the seat, the region's decision number and the member's organisation. */
  'seat',
  /** Vacates a seat such as `eu.2`. Once decided, the name includes the decision number: `eu.2@17`. */
  'recall',
  /** Sets an election rule. `name` is `method` (see METHODS) or `seatsOfController`. */
  'election',
  /** Allows a model version in one region now, and everywhere after the timelock. `name` is `REGION VERSION`. */
  'release',
  /** In a council: signs off protocol capability `name` (1), or withdraws it (0). See rfcs.ts. */
  'protocol',
  /**
   * In a council: adds (1) or removes (0) cluster `name`, represented by node `validator`, in the count of ready clusters.
   * In an appointed council, this also adds or removes the cluster's seat, which `subject` holds.
   */
  'cluster',
  /** The cluster is ready for capability `name` (1) or not (0). In a council's log, `name` is `CAPABILITY CLUSTER`. */
  'ready',
  /** `subject` has implemented a capability. `name` is `CAPABILITY PROGRAM SIGNATURE`. */
  'implementation',
  /** The author objects to capability `name` (1), or withdraws the objection (0). */
  'objection',
  /** Adopts the tariff with hash `name` (R2-8). */
  'tariff',
  /** Lets the key `subject` attest trust levels or publish models (1), or stops it (0). See trust/authority.ts. */
  'attestor',
  'publisher',
  /** Accredits the key `subject` as an auditor (1), or dismisses it (0). */
  'auditor',
  /** New attestations of the level `verified` count only with an audit (1), or also without one (0). */
  'audits',
] as const;
export type ChangeName = (typeof CHANGES)[number];

const changeFields = record({
  what: upTo(CHANGES.length - 1),
  name: text(256),
  value: optional(integer),
  subject: optional(peer),
  validator: inJsonAs('teller', optional(peer)),
  /** For an admission: the signing threshold from then on, or MAJORITY_THRESHOLD. See rules/threshold.ts. */
  threshold: sinceVersion(2, integer),
  /** For a removal on a temporary track: it is permanent if its votes would also confirm it. See log/permanence.ts. */
  isLasting: sinceVersion(2, flag),
  /** For a node's removal: the operators give up the pods that only this node stores. It informs the voters. */
  losesData: sinceVersion(2, flag),
});
export type Change = WithOptional<Of<typeof changeFields>, 'threshold' | 'isLasting' | 'losesData'>;
export const changeShape = changeFields as Shape<Change>;

/** Raises the threshold to a majority if there are at least three operators. */
export const MAJORITY_THRESHOLD = 0;

/** Returns true if the change removes an operator or a node. */
export function isRemoval({ what, value }: Change): boolean {
  return CHANGES[what] === 'remove-operator' || (CHANGES[what] === 'node' && value === 0);
}

export function numberOfChange(name: ChangeName): number {
  return CHANGES.indexOf(name);
}
