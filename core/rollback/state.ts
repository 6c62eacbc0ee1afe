/** The state of rollback.ts, and the questions that other code asks about it. */
import { ledgerDocumentShape } from '../economy/ledger/documents.ts';
import type { Step } from '../feature/feature.ts';
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import { flag, integer, list, optional, peer, record, shared, table, type Of } from '../kernel/shape.ts';
import { diskKey } from '../schema/disk-records.ts';
import { termsOf } from '../trust/genesis.ts';
import { voidedShape } from '../voiding/voiding.ts';

/** Operators can change while a cluster is closed, so this is more than one term has. */
export const MAX_LISTED = 256;
const operators = list(peer, MAX_LISTED);
/** The index of the last operator term that the surviving records knew. No lost entry was signed in an earlier one. */
const firstTerm = integer;

export function presentTermOf({ config }: Node): number {
  return termsOf(config.genesis).length - 1;
}

/** A cluster's latest rollback. It is a CRDT: a later one replaces it, and at the same date each field only grows. */
export const rollbackShape = record({
  wallUs: integer,
  voided: voidedShape,
  firstTerm,
  resubmitted: operators,
  /** The operators without whom a node's owner has opened the cluster. */
  waived: operators,
  isOpen: flag,
});
export type Rollback = Readonly<Of<typeof rollbackShape>>;

/** The mark on a node whose records may be outdated. `wallUs` is the time of its first boot with them, and 0 until then. */
const markShape = record({ wallUs: integer, firstTerm, resubmitted: operators });

/** A resubmitted entry that takes effect when the cluster opens, if its sender is still an operator then. */
const heldShape = record({ sender: peer, document: shared(ledgerDocumentShape) });

/** A stored record has one of these fields. */
export const savedShape = record({
  mark: optional(markShape),
  rollback: optional(rollbackShape),
  held: optional(heldShape),
});
export type Saved = Of<typeof savedShape>;
export const NOTHING_SAVED: Saved = { mark: null, rollback: null, held: null };
export const MARK_KEY = 'mark';
export const ROLLBACK_KEY = 'latest';

export const rollbacksShape = record({
  mark: optional(markShape),
  /** True if the mark has ended, but is still on disk. */
  isMarkStale: flag,
  rollback: optional(rollbackShape),
  /** By storage key. */
  held: table(diskKey, heldShape),
  /** The members that have answered, but cannot complete this node's records, with the dates of their marks or 0. */
  answered: table(peer, integer),
  /** The number of records here when this node last fetched a member's, and how many fetches have left it unchanged. */
  fetched: record({ size: integer, idle: integer, nextUs: integer }),
  /** The monotonic time from which the node knows its board, and running members have had time to contact it. */
  informedUs: integer,
  nextRoundUs: integer,
});
export type Rollbacks = Of<typeof rollbacksShape>;
export type RollbackStep = Step<Rollbacks>;

declare module '../feature/node.ts' {
  interface FeatureStates {
    rollback: Rollbacks;
  }
}

export function rollbacksOf(step: RollbackStep): Rollbacks {
  return (step.state ??= {
    mark: null,
    isMarkStale: false,
    rollback: null,
    held: new Map(),
    answered: new Map(),
    fetched: { size: 0, idle: 0, nextUs: 0 },
    informedUs: 0,
    nextRoundUs: step.now.monoUs,
  });
}

export interface RollbackStatus {
  /** `waiting`: this node is marked, and a peer may still complete its records. */
  readonly state: 'waiting' | 'closed' | 'open';
  readonly wallUs: number;
  readonly firstTerm: number;
  readonly resubmitted: readonly Peer[];
  /** The operators in office whose resubmission is still wanted. */
  readonly missing: readonly Peer[];
}

/** Returns null unless this node is marked, or its cluster has ever had a rollback. */
export function rollbackStatusOf({ features, config }: Node): RollbackStatus | null {
  const current = features.rollback?.mark ?? features.rollback?.rollback ?? null;
  if (current === null) return null;
  const known = { wallUs: current.wallUs, firstTerm: current.firstTerm, resubmitted: current.resubmitted };
  const missing = config.genesis.operators.filter((one) => !known.resubmitted.includes(one));
  if (!('isOpen' in current)) return { ...known, state: 'waiting', missing };
  const { isOpen, waived } = current as Rollback;
  if (!isOpen) return { ...known, state: 'closed', missing };
  return { ...known, state: 'open', missing: missing.filter((one) => waived.includes(one)) };
}

/** Returns true while the ledger, the decision log or this feature has a record that is not on disk. */
export function isStoring({ features }: Node): boolean {
  const writes = [...(features.writes?.values() ?? [])];
  return writes.some(({ feature }) => ['ledger', 'governance', 'rollback'].includes(feature));
}
