import type { Step } from '../../feature/feature.ts';
import type { Node } from '../../feature/node.ts';
import { check } from '../../kernel/check.ts';
import { namesIn, type NameSet } from '../../kernel/name-set.ts';
import { takeGossip } from '../../kernel/gossip-queue.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, record, shared, upTo, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { kindOf } from '../../schema/kinds.ts';
import { documentId, ledgerDocumentShape, type LedgerDocument } from './documents.ts';
import { MAX_PER_MESSAGE, namesOf, type Ledger, type LedgerStep } from './state.ts';

/** Ledger replication: members gossip new documents (LEDGER_GOSSIP) and run periodic anti-entropy (LEDGER_SYNC). */
export const LEDGER_GOSSIP = kindOf('REPLICATE', 5);
export const LEDGER_SYNC = kindOf('REPLICATE', 6);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [LEDGER_GOSSIP]: LedgerGossip;
    [LEDGER_SYNC]: LedgerSync;
  }
}

const GOSSIP_US = 200_000;
const ROUND_US = 10_000_000;
const MAX_PARTS = 256;
const MAX_NAMES = 1_024;
/** Members may reject each other's documents, so this many comparisons without a new one count as agreement. */
const COMPARISONS = 4;

export const ledgerGossipShape = record({
  documents: list(shared(ledgerDocumentShape), MAX_PER_MESSAGE),
  /** True for gossip, which the receiver forwards if it is new. False for anti-entropy repair. */
  isNews: flag,
});
export type LedgerGossip = Readonly<Of<typeof ledgerGossipShape>>;

/**
 * Anti-entropy steps. A node sends one checksum of all its documents (SUM). On a mismatch, the peer replies with a
 * checksum per bucket (SUMS), and the node then lists its hashes in the differing buckets (NAMES). The peer sends the
 * missing documents, plus its own hashes if it lacks any (NAMES_REPLY). Steps only advance, so the exchange ends even if
 * each side rejects the other's documents.
 */
const SUM = 0;
const SUMS = 1;
const NAMES = 2;
const NAMES_REPLY = 3;

export const ledgerSyncShape = record({
  step: upTo(NAMES_REPLY),
  sums: list(integer, MAX_PARTS),
  parts: list(upTo(MAX_PARTS - 1), MAX_PARTS),
  names: list(documentId, MAX_NAMES),
});
export type LedgerSync = Readonly<Of<typeof ledgerSyncShape>>;

export function gossipLedger(step: LedgerStep, ledger: Ledger): void {
  const { now, node } = step;
  if (now.monoUs >= ledger.nextPassUs) {
    const { taken, left } = takeGossip(ledger.news, MAX_PER_MESSAGE);
    const documents = taken.map((name) => ledger.documents.get(name)!);
    for (const to of documents.length === 0 ? [] : step.drawMembers(node.config.parameters.gossipNodes))
      step.send(LEDGER_GOSSIP, to, { documents, isNews: true });
    ledger.news = left;
    ledger.nextPassUs = left.length === 0 ? NEVER_US : now.monoUs + GOSSIP_US;
  }
  if (now.monoUs < ledger.nextRoundUs) return;
  ledger.nextRoundUs = now.monoUs + ROUND_US;
  check?.(
    'ledgers-compared',
    namesOf(ledger).parts.reduce((count, part) => count + part.length, 0) === ledger.documents.size,
    'the ledger’s checksum omits a document',
  );
  for (const to of step.drawMembers(1)) startLedgerSync(step, ledger, to);
}

export function startLedgerSync(step: LedgerStep, ledger: Ledger, to: Peer): void {
  step.send(LEDGER_SYNC, to, { step: SUM, sums: [namesOf(ledger).sum], parts: [], names: [] });
}

/** Starts anti-entropy without a checksum, so that a member of any release replies even if the ledgers are equal. */
export function requestLedgerSums(step: Step<unknown>, to: Peer): void {
  step.send(LEDGER_SYNC, to, { step: SUM, sums: [], parts: [], names: [] });
}

/** Returns true if, since its boot, this node has fetched all documents of at least one other member. */
export function hasComparedLedger({ features }: Node): boolean {
  return (features.ledger?.comparisons ?? 0) >= COMPARISONS;
}

/** Notes that anti-entropy has brought a document, so more may be missing. */
export function noteRepair(ledger: Ledger): void {
  if (ledger.comparisons < COMPARISONS) ledger.comparisons = 0;
}

export function onLedgerSync(step: LedgerStep, from: Peer, held: LedgerSync): void {
  const own = namesOf(step.state);
  const say = (at: number, sums: readonly number[], parts: readonly number[]): void => {
    step.send(LEDGER_SYNC, from, { step: at, sums, ...namesIn(own, parts, MAX_NAMES) });
  };
  if (held.step === SUM) {
    if (held.sums[0] !== own.sum) say(SUMS, own.sums, []);
  } else if (held.step === SUMS) {
    const differing = own.sums.flatMap((sum, part) => (sum === held.sums[part] ? [] : [part]));
    if (differing.length > 0) say(NAMES, [], differing);
    if (step.state !== null) step.state.comparisons += differing.length > 0 ? 1 : COMPARISONS;
  } else {
    const theirs = new Set(held.names);
    sendMissing(step, from, own, held.parts, theirs);
    const lacksSome = held.names.some((name) => step.state?.documents.has(name) !== true);
    if (held.step === NAMES && lacksSome) say(NAMES_REPLY, [], held.parts);
  }
}

function sendMissing(
  step: LedgerStep,
  to: Peer,
  own: NameSet,
  parts: readonly number[],
  theirs: ReadonlySet<string>,
): void {
  const documents: LedgerDocument[] = [];
  for (const part of parts)
    for (const name of own.parts[part]) {
      if (documents.length === MAX_PER_MESSAGE || theirs.has(name)) continue;
      documents.push(step.state!.documents.get(name)!);
    }
  if (documents.length > 0) step.send(LEDGER_GOSSIP, to, { documents, isNews: false });
}

/** Returns true if this step has continued the exchange, or has no reason to. */
export function isSyncAnswered({ state, out }: LedgerStep, { step, sums, names }: LedgerSync): boolean {
  if (step === NAMES_REPLY || (out.count > 0 && out.at(out.count - 1).kind === LEDGER_SYNC)) return true;
  if (step === NAMES) return names.every((name) => state?.documents.has(name));
  return (step === SUM ? [namesOf(state).sum] : namesOf(state).sums).every((sum, i) => sum === sums[i]);
}
