import type { Step } from '../feature/feature.ts';
import { replyAddressShape } from '../base/reply-address.ts';
import { integer, list, optional, peer, record, shared, table, type Of } from '../kernel/shape.ts';
import { SECOND_US } from '../kernel/time.ts';
import { vouchShape } from '../schema/standing-documents.ts';
import { isSameSeries, rulingShape, type Ruling } from './ruling.ts';

export const ROUND_US = 2 * SECOND_US;
/** The number of nodes that one issuer may rule on. The limit is per issuer, so that no issuer can crowd out the others. */
export const MAX_RULED_NODES = 1_024;
export const MAX_ISSUERS = 256;
const MAX_BRIDGES = 64;

/** A bridge's report of the demoted bridges in its cluster, which may forward only test requests. */
export const bridgeReportShape = record({ wallUs: integer, demoted: list(peer, MAX_BRIDGES) });
export type BridgeReport = Readonly<Of<typeof bridgeReportShape>>;

export const rulingsShape = record({
  /** The latest ruling of each issuer on each node, by node. Expired ones are kept, because their ceilings still apply. */
  rulings: table(peer, list(shared(rulingShape), MAX_ISSUERS)),
  /** The vouches that this node's owner has made at run time, by subject. */
  vouches: table(peer, shared(vouchShape)),
  /** On a bridge: the latest report of each bridge of a peered cluster. */
  reports: table(peer, shared(bridgeReportShape)),
  /** The senders to acknowledge once a write is durable, by write id. */
  waiting: table(integer, replyAddressShape),
  nextRoundUs: integer,
});
export type Rulings = Of<typeof rulingsShape>;
export type RulingsStep = Step<Rulings>;

/** A stored record. Exactly one field is set. */
export const rulingsRecordShape = record({
  ruling: optional(rulingShape),
  vouch: optional(vouchShape),
  report: optional(record({ reporter: peer, report: bridgeReportShape })),
});
export type RulingsRecord = Readonly<Of<typeof rulingsRecordShape>>;
export const NO_RECORD: RulingsRecord = { ruling: null, vouch: null, report: null };

/** Changes the state, which is created on first use, and recomputes the node's configuration. */
export function updateRulings(step: RulingsStep, change: (state: Rulings) => void): void {
  const state = step.state ?? {
    rulings: new Map(),
    vouches: new Map(),
    reports: new Map(),
    waiting: new Map(),
    nextRoundUs: step.now.monoUs + ROUND_US,
  };
  change(state);
  step.state = state;
}

/** Replaces the issuer's ruling on the subject. The list is sorted, so that it does not depend on arrival order. */
export function putRuling({ rulings }: Rulings, ruling: Ruling): void {
  const others = (rulings.get(ruling.subject) ?? []).filter((one) => !isSameSeries(one, ruling));
  const all = [...others, ruling].sort((left, right) => (left.signature < right.signature ? -1 : 1));
  rulings.set(ruling.subject, all);
}
