import { Digest } from '../kernel/digest.ts';
import { takeGossip } from '../kernel/gossip-queue.ts';
import type { Peer } from '../kernel/peers.ts';
import { flag, integer, list, record, shared, text, trailingField, upTo, type Of } from '../kernel/shape.ts';
import { NEVER_US } from '../kernel/time.ts';
import { kindOf } from '../schema/kinds.ts';
import { documentOf, sortedOpenDocuments } from './log/archive.ts';
import { documentId, documentShape, type GovernanceDocument } from './documents/documents.ts';
import { findDocument, type Governance, type GovernanceStep } from './state.ts';
import { isOfCluster } from './rules/scopes.ts';
import { noteLogLength } from './sole-validator.ts';

/** Members gossip new documents (GOVERNANCE_GOSSIP) and run periodic anti-entropy (GOVERNANCE_SYNC). */
export const GOVERNANCE_GOSSIP = kindOf('REPLICATE', 2);
export const GOVERNANCE_SYNC = kindOf('REPLICATE', 3);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [GOVERNANCE_GOSSIP]: DocumentBatch;
    [GOVERNANCE_SYNC]: GovernanceSync;
  }
}

const GOSSIP_US = 200_000;
const ROUND_US = 5_000_000;
export const MAX_PER_MESSAGE = 32;
const MAX_HELD = 4_096;

export const documentBatchShape = record({ documents: list(shared(documentShape), MAX_PER_MESSAGE) });
export type DocumentBatch = Readonly<Of<typeof documentBatchShape>>;

export const governanceSyncShape = record({
  chain: documentId,
  /** Length of the sender's log, including the charter. */
  entries: integer,
  /** Checksum of the log head and the open documents. If it matches, the exchange ends. */
  sum: text(128),
  /** Hashes of the latest entries and the open documents. */
  names: list(documentId, MAX_HELD),
  /** An exchange has at most three steps, so it ends even if each side rejects the other's documents. */
  step: upTo(2),
  /** True if the logs conflict, and the receiver's is too short to see this from `names`. */
  hasConflict: trailingField(flag),
});
export type GovernanceSync = Readonly<Of<typeof governanceSyncShape>>;

/** Anti-entropy steps: send a checksum; on a mismatch the peer sends its hashes; if documents are missing, send ours. */
const SUM = 0;
const NAMES = 1;
const NAMES_REPLY = 2;

/** Returns the sync reply for a log that this node does not have, which makes the peer send the whole log. */
export function emptySyncFor({ chain }: GovernanceSync): GovernanceSync {
  return { chain, entries: 0, sum: '', names: [], step: NAMES, hasConflict: null };
}

function syncMessageOf({ archive }: Governance, at: number): GovernanceSync {
  const { chain } = archive;
  const names = sortedOpenDocuments(archive).map(([name]) => name);
  const sum = new Digest().text(chain.head);
  for (const name of names) sum.text(name);
  return {
    chain: chain.id,
    entries: chain.names.length,
    sum: sum.hex(),
    step: at,
    hasConflict: null,
    names: at === SUM ? [] : [...chain.names.slice(-MAX_PER_MESSAGE), ...names].slice(0, MAX_HELD),
  };
}

export function gossipDocuments(step: GovernanceStep, state: Governance): void {
  const { now, node } = step;
  const { gossipNodes } = node.config.parameters;
  const isOwn = isOfCluster(state.archive.charter);
  if (now.monoUs >= state.nextPassUs) {
    const { taken, left } = takeGossip(state.fresh, MAX_PER_MESSAGE);
    const documents = taken.flatMap((name) => findDocument(state, name) ?? []);
    for (const to of [...step.drawMembers(gossipNodes), ...drawPeerBridges(step, isOwn)])
      sendDocuments(step, to, documents);
    state.fresh = left;
    state.nextPassUs = left.length === 0 ? NEVER_US : now.monoUs + GOSSIP_US;
  }
  if (now.monoUs >= state.nextRoundUs) {
    state.nextRoundUs = now.monoUs + ROUND_US;
    for (const to of [...step.drawMembers(1), ...drawPeerBridges(step, isOwn)])
      step.send(GOVERNANCE_SYNC, to, syncMessageOf(state, SUM));
  }
}

/** Starts anti-entropy with a checksum that cannot match, so that each member replies with the length of its log. */
export function askForLogs(step: GovernanceStep, state: Governance, members: readonly Peer[]): void {
  const own = syncMessageOf(state, SUM);
  const question: GovernanceSync = { ...own, sum: `${own.sum}?` };
  for (const to of members) step.send(GOVERNANCE_SYNC, to, question);
}

/** A cluster's own log is never sent to other clusters. */
function drawPeerBridges(step: GovernanceStep, isOwn: boolean): readonly Peer[] {
  return isOwn ? [] : step.drawPeeredBridges();
}

function sendDocuments(step: GovernanceStep, to: Peer, documents: readonly GovernanceDocument[]): void {
  if (documents.length > 0) step.send(GOVERNANCE_GOSSIP, to, { documents });
}

/** Handles one anti-entropy step, sending the peer the documents that it lacks. */
export function onGovernanceSync(
  step: GovernanceStep,
  state: Governance,
  from: Peer,
  held: GovernanceSync,
): void {
  const { archive } = state;
  noteLogLength(step.node, state, from, held.entries);
  const hasConflict = contradicts(archive.chain.names, held);
  const isFarAhead = archive.chain.names.length - MAX_PER_MESSAGE >= held.entries;
  const own: GovernanceSync = {
    ...syncMessageOf(state, held.step === SUM ? NAMES : NAMES_REPLY),
    hasConflict: isFarAhead && (held.step === SUM ? state.conflicts.has(from) : hasConflict) ? true : null,
  };
  if (hasConflict) state.conflicts.set(from, true);
  else if (held.step !== SUM || held.sum === own.sum) state.conflicts.delete(from);
  if (held.sum === own.sum) return;
  if (held.step === SUM) {
    step.send(GOVERNANCE_SYNC, from, own);
    return;
  }
  const theirs = new Set(held.names);
  const lacks = own.names.flatMap((name) => (theirs.has(name) ? [] : (archive.open.get(name) ?? [])));
  const chain = [{ charter: archive.charter }, ...archive.decisions.map((decision) => ({ decision }))];
  // If validators equivocated, the logs may have forked, so find the last common entry (R8.2-5).
  const { names } = archive.chain;
  const common = names.findLastIndex((name, height) => height < held.entries && theirs.has(name));
  let first = common < 0 ? held.entries : common + 1;
  // During a fork, the peer may hold the next entries as suspended ones.
  while (theirs.has(names[first])) first++;
  const entries = chain.slice(first, first + MAX_PER_MESSAGE).map(documentOf);
  sendDocuments(step, from, [...entries, ...lacks.sort(byDependence)].slice(0, MAX_PER_MESSAGE));
  const hasMore =
    held.entries > own.entries || held.names.some((name) => !archive.open.has(name) && !names.includes(name));
  if (held.step === NAMES && hasMore) step.send(GOVERNANCE_SYNC, from, own);
}

/** Returns true if the peer has another entry at one of this log's heights, or has suspended one of its entries in a fork. */
function contradicts(own: readonly string[], { entries, names, hasConflict }: GovernanceSync): boolean {
  const first = Math.max(0, entries - MAX_PER_MESSAGE);
  const latest = names.slice(0, entries - first);
  return (
    hasConflict === true ||
    latest.some((name, i) => (own[first + i] ?? name) !== name) ||
    names.includes(own[entries])
  );
}

/** Proposals go first, because other documents refer to them. A fork's entries go last, each after its parent. */
function byDependence(left: GovernanceDocument, right: GovernanceDocument): number {
  const placeOf = ({ proposal, decision }: GovernanceDocument): number =>
    proposal === null ? (decision?.entry.height ?? 0) : -1;
  return placeOf(left) - placeOf(right);
}
