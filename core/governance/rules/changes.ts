import { integer, optional, peer, record, text, upTo, type Of } from '../../kernel/shape.ts';

/** What a proposal would do. A number is never given to another change. */
export const CHANGES = [
  /** `subject` becomes an operator, for whom the node `teller` counts, which is in its boot `value`; or it ceases to be one. */
  'admit-operator',
  'remove-operator',
  /** `value` operators together admit a node. */
  'threshold',
  /** The parameter `name` of the protocol is `value`; null: what each node was configured with. */
  'parameter',
  /** The field `name` of a track, as `policy.quorumPpm`, is `value`. */
  'track',
  /** The model `name` is exported as peerings say (1), or to nobody (0). */
  'export',
  /** The peering with the cluster `name` is in force as it says (1), or is suspended (0). */
  'peering',
  /** The version `name` of a model, as `lifeos/summary-v1@sha256:…`, may run (1) or may not (0). */
  'model',
  /** What the decision `name` did for a while stays for good. */
  'confirm',
  /** Whoever follows this chain follows `name`, too, the scope of another with the name of its charter, or does no more (0). */
  'join',
  /** Where a cluster has not decided on a parameter it is at least, or at most, `value`: `name` is `retries.least`, or `retries.most`. */
  'limit',
  /** The node `subject` is no member whatever it has been given (0), or may be one again (1). */
  'node',
  /** Of a region: `subject`, which is run by `name`, would sit in the council, where the node `teller` counts for it. */
  'stand',
  /** It has the seat `name`, as `eu.2@17`: the second of the region, by its decision 17; and after a space by whom it is run. */
  'seat',
  /** Whoever has the seat `eu.2` loses it; by decision 17 that is `eu.2@17`. */
  'recall',
  /** How seats are filled: `name` is `method`, see METHODS, or `seatsOfController`. */
  'election',
  /** The version of a model may run: at once in one region, and after the timelock everywhere. `name` is `eu lifeos/summary-v1@sha256:…`. */
  'release',
  /** Of a council: the protocol can do `name` once it has been implemented and most clusters are ready (1), or no longer can (0). */
  'protocol',
  /** Of a council: the cluster `name`, for which the node `teller` speaks, is one of those clusters (1), or no longer (0). */
  'cluster',
  /** The cluster can do `name` of the protocol (1), or no longer (0). Its node tells that to its council, where `name` is `overflow france`. */
  'ready',
  /** `subject` has implemented it: `name` is `overflow`, the program, and what `subject` has signed of that. */
  'implementation',
  /** Whoever says so objects to `name` of the protocol (1), or no longer (0). */
  'objection',
  /** The tariff with the hash `name` is in force from its date on, until a later one is (R2-8). */
  'tariff',
] as const;
export type ChangeName = (typeof CHANGES)[number];

export const changeShape = record({
  what: upTo(CHANGES.length - 1),
  name: text(256),
  value: optional(integer),
  subject: optional(peer),
  teller: optional(peer),
});
export type Change = Readonly<Of<typeof changeShape>>;

export function numberOfChange(name: ChangeName): number {
  return CHANGES.indexOf(name);
}
