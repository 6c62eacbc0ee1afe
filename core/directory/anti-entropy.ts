import type { Peer } from '../kernel/peers.ts';
import { drawBelow, sampleSlice } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { DIRECTORY } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import type { IndexNode } from './index-node.ts';
import { CHECKSUM_RANGES, rangeOfRank, ranksOfRange, type Directory } from './directory.ts';
import { compareVersions } from '../schema/manifest.ts';
import { MAX_HELD, type DirectoryPart, type Held } from '../schema/registry-bodies.ts';
import { sendTestimonyChecksum } from './trust-reports.ts';
import { otherIndexNodes, rowOf, sendEvidence, sendRows } from './registry.ts';
import { send } from '../base/send.ts';

/**
 * Anti-entropy between the index nodes of a cluster (R3-2).
 *
 * The initiator sends a checksum per rank range. For each range that differs, the responder lists its nodes and their
 * versions. The initiator then sends its newer entries and requests those that it lacks. Both sides apply a CRDT merge.
 */

/** The maximum number of envelopes per response. The next exchange starts at a random range and covers the rest. */
const MAX_CHUNKS = 256;

export function startExchange(node: Node, index: IndexNode, now: Now): void {
  // Start immediately, because a restarted index node has an empty directory.
  index.nextExchangeUs = otherIndexNodes(node).length === 0 ? NEVER_US : now.monoUs + 1;
}

export function onExchangeAlarm(step: Step, index: IndexNode): void {
  const { node, now } = step;
  if (now.monoUs < index.nextExchangeUs) return;
  const { exchangeUs, exchangeFanout } = node.config.parameters;
  // Add jitter, so that index nodes that start together do not stay synchronised.
  const early = drawBelow(node.random, Math.max(1, Math.min(exchangeUs >> 3, 1 << 20)));
  index.nextExchangeUs = now.monoUs + exchangeUs - early;
  const sums: number[] = [];
  for (let part = 0; part < CHECKSUM_RANGES; part++)
    sums.push(index.directory.sumHighOf(part), index.directory.sumLowOf(part));
  const body: DirectoryPart = { sums, fromRank: 0, untilRank: 0, held: [], wanted: [] };
  for (const peer of sampleSlice(node.random, otherIndexNodes(node), exchangeFanout)) {
    sendPart(step, peer, body);
    sendTestimonyChecksum(step, index.trustLog, peer, 1);
  }
}

export function onDirectory(step: Step, index: IndexNode, envelope: Envelope<typeof DIRECTORY>): void {
  const body = envelope.body;
  if (body.sums.length > 0) answerChecksums(step, index, envelope.from, body.sums);
  if (body.untilRank > 0) compareHeld(step, index, envelope.from, body);
  if (body.wanted.length > 0) sendWanted(step, index, envelope.from, body.wanted);
}

/** Lists this node's entries in each range whose checksum differs. */
function answerChecksums(step: Step, { directory }: IndexNode, to: Peer, sums: readonly number[]): void {
  if (sums.length !== 2 * CHECKSUM_RANGES) return;
  const isSame = (part: number): boolean =>
    sums[2 * part] === directory.sumHighOf(part) && sums[2 * part + 1] === directory.sumLowOf(part);
  const differing = Array.from({ length: CHECKSUM_RANGES }, (_, part) => part).filter(
    (part) => !isSame(part),
  );
  if (differing.length === 0) return;

  const slotsOf = slotsByPart(step.node, directory);
  const first = drawBelow(step.node.random, differing.length);
  let chunks = 0;
  for (let i = 0; i < differing.length; i++) {
    const part = differing[(first + i) % differing.length];
    const held = slotsOf[part].map((slot) => heldAt(directory, slot));
    const { fromRank, untilRank } = ranksOfRange(part);
    const rankAt = (place: number): number => step.node.pure.rank(held[place].peer);
    let start = 0;
    do {
      if (chunks++ >= MAX_CHUNKS) return;
      const end = Math.min(start + MAX_HELD, held.length);
      sendPart(step, to, {
        sums: [],
        fromRank: start === 0 ? fromRank : rankAt(start),
        untilRank: end === held.length ? untilRank : rankAt(end),
        held: held.slice(start, end),
        wanted: [],
      });
      start = end;
    } while (start < held.length);
  }
}

/** Sends the entries that are newer here, and requests those that are newer on the other node. */
function compareHeld(
  step: Step,
  index: IndexNode,
  to: Peer,
  { fromRank, untilRank, held }: DirectoryPart,
): void {
  const { node, now } = step;
  const { directory } = index;
  const wanted: Peer[] = [];
  const given: Peer[] = [];
  const named = new Set<Peer>();
  for (const theirs of held) {
    const { peer } = theirs;
    named.add(peer);
    const slot = directory.slotOf(peer);
    const isQuarantinedHere = index.evidence.has(peer);
    if (isQuarantinedHere && !theirs.isQuarantined)
      sendEvidence(step, to, index.evidence.get(peer)!, node.config.parameters.maxHops);
    const order = slot < 0 ? -1 : orderOf(directory, slot, theirs);
    const isProofWanted = theirs.isQuarantined && !isQuarantinedHere;
    if (order < 0 || order === DIFFERENT || isProofWanted) wanted.push(peer);
    if (order > 0) given.push(peer);
  }
  for (const slot of slotsBetween(node, directory, fromRank, untilRank)) {
    const peer = directory.peerAt(slot);
    if (!named.has(peer)) given.push(peer);
  }
  sendRows(
    step,
    to,
    given.flatMap((peer) => rowOf(node, index, now, peer, 0) ?? []),
  );
  if (wanted.length > 0) sendPart(step, to, { sums: [], fromRank: 0, untilRank: 0, held: [], wanted });
}

/** The versions are equal but the announcements differ, so each side needs the other's entry. */
const DIFFERENT = 0.5;

/** Compares versions: negative if the remote entry is newer, positive if the local one is, else 0 or `DIFFERENT`. */
function orderOf(directory: Directory, slot: number, theirs: Held): number {
  const order = compareVersions(directory.at(slot).version, theirs.version);
  if (order !== 0) return order;
  const isSame = theirs.high === directory.printHighAt(slot) && theirs.low === directory.printLowAt(slot);
  return isSame ? 0 : DIFFERENT;
}

function sendWanted(step: Step, index: IndexNode, to: Peer, wanted: readonly Peer[]): void {
  for (const peer of wanted) {
    const evidence = index.evidence.get(peer);
    if (evidence !== undefined) sendEvidence(step, to, evidence, step.node.config.parameters.maxHops);
  }
  sendRows(
    step,
    to,
    wanted.flatMap((peer) => rowOf(step.node, index, step.now, peer, 0) ?? []),
  );
}

function heldAt(directory: Directory, slot: number): Held {
  return {
    peer: directory.peerAt(slot),
    version: directory.at(slot).version,
    high: directory.printHighAt(slot),
    low: directory.printLowAt(slot),
    isQuarantined: directory.isQuarantinedAt(slot),
  };
}

/** Returns the slots of each rank range, sorted by rank. */
function slotsByPart(node: Node, directory: Directory): number[][] {
  const parts: number[][] = Array.from({ length: CHECKSUM_RANGES }, () => []);
  for (const slot of directory.slots()) parts[rangeOfRank(node.pure.rank(directory.peerAt(slot)))].push(slot);
  for (const slots of parts) sortByRank(node, directory, slots);
  return parts;
}

function slotsBetween(node: Node, directory: Directory, fromRank: number, untilRank: number): number[] {
  const slots = directory.slots().filter((slot) => {
    const rank = node.pure.rank(directory.peerAt(slot));
    return rank >= fromRank && rank < untilRank;
  });
  return sortByRank(node, directory, slots);
}

function sortByRank(node: Node, directory: Directory, slots: number[]): number[] {
  const rankAt = (slot: number): number => node.pure.rank(directory.peerAt(slot));
  return slots.sort((left, right) => rankAt(left) - rankAt(right));
}

function sendPart(step: Step, to: Peer, body: DirectoryPart): void {
  send(step, DIRECTORY, to, body);
}
