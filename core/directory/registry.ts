import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { sampleSlice } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { EVIDENCE, NOTE_JOINED, NOTE_QUARANTINED, NOTE_REMOVED, ROWS } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import {
  countRefusal,
  REFUSAL_FORGED,
  REFUSAL_FULL,
  REFUSAL_MALFORMED,
  REFUSAL_MISPLACED,
} from '../base/refusals.ts';
import { note, send } from '../base/send.ts';
import type { IndexNode } from './index-node.ts';
import { countValid, filterByMask, EXPERIMENTAL, validMask } from '../trust/attestation.ts';
import { fingerprintOf } from './directory.ts';
import { evidenceChanged, saveEvidence } from './persistence.ts';
import { indexNodesOf } from '../membership/members.ts';
import { compareVersions } from '../schema/manifest.ts';
import { hashManifest } from '../schema/manifest-hash.ts';
import {
  MAX_ROWS,
  type Announcement,
  type Evidence,
  type EvidenceFound,
  type Row,
} from '../schema/registry-bodies.ts';
import { findError } from '../schema/manifest-errors.ts';

export function otherIndexNodes(node: Node): Peer[] {
  return indexNodesOf(node).filter((peer) => peer !== node.self);
}

export function isGone(node: Node, ageUs: number): boolean {
  return ageUs >= node.config.parameters.silentAfterUs;
}

/** An announcement is 'refused' if it is forged, invalid or from another cluster, or if the directory is full. */
export type MergeResult = 'new' | 'old' | 'refused';

/**
 * Merges an announcement into the directory. The result is independent of order, route and duplication (R3-2).
 *
 * The higher (epoch, version) wins. For the same manifest, the announcement whose valid attestations last longest
 * wins, and then the one with more of them. Two different manifests with one version prove equivocation, and the one
 * with the lower hash is kept. `receivedUs` is the time of last contact to record for a new entry.
 */
export function mergeAnnouncement(
  step: Step,
  index: IndexNode,
  announced: Announcement,
  receivedUs: number,
): MergeResult {
  const { node } = step;
  const { directory } = index;
  const { manifest, version, attestations } = announced;
  const slot = directory.slotOf(manifest.id);
  const known = slot < 0 ? null : directory.at(slot);
  const order = known === null ? 1 : compareVersions(version, known.version);
  if (known === announced || order < 0) return 'old';

  const hash = hashManifest(node, manifest, version);
  const knownHash = known === null || order > 0 ? '' : hashManifest(node, known.manifest, known.version);
  const isSameBody = known !== null && hash === knownHash;
  // A fingerprint covers only the attestations' signatures, so an altered attestation has the same one as the original.
  const isFullyVerified = isSameBody && countValid(directory.validAt(slot)) === known.attestations.length;
  if (isFullyVerified && compareFingerprints(node, index, slot, announced, hash) === 0) return 'old';

  const why = findRefusalReason(
    node,
    announced,
    hash,
    known === null && directory.size >= node.config.parameters.maxDirectory,
  );
  if (why >= 0) {
    countRefusal(node, why);
    return 'refused';
  }

  const valid = validMask(node, manifest, attestations);
  if (isSameBody) {
    const knownValid = directory.validAt(slot);
    const difference =
      lastExpiryOf(announced, valid) - lastExpiryOf(known, knownValid) ||
      countValid(valid) - countValid(knownValid);
    const isBetter =
      difference > 0 || (difference === 0 && compareFingerprints(node, index, slot, announced, hash) > 0);
    if (!isBetter) return 'old';
  }

  const isEquivocation = known !== null && order === 0 && !isSameBody;
  if (isEquivocation) {
    mark('manifest-conflict');
    const [first, second] = hash < knownHash ? [announced, known] : [known, announced];
    addEvidence(step, index, { first, second }, node.config.parameters.maxHops);
    if (first === known) {
      directory.quarantine(node.pure, slot);
      return 'new';
    }
  }
  const place = directory.put(node.pure, announced, hash, valid, receivedUs);
  if (isEquivocation || index.evidence.has(manifest.id)) directory.quarantine(node.pure, place);
  if (known === null) note(step, null, NOTE_JOINED, manifest.id);
  return 'new';
}

function lastExpiryOf({ attestations }: Announcement, valid: number): number {
  return Math.max(0, ...filterByMask(attestations, valid).map(({ untilWallUs }) => untilWallUs));
}

/** Returns the reason to reject an announcement, or −1. */
function findRefusalReason(
  node: Node,
  { manifest, signature }: Announcement,
  hash: string,
  isFull: boolean,
): number {
  if (manifest.cluster !== node.config.manifest.cluster) return REFUSAL_MISPLACED;
  if (findError(manifest) !== null) return REFUSAL_MALFORMED;
  if (!node.pure.verify(manifest.id, hash, signature)) return REFUSAL_FORGED;
  return isFull ? REFUSAL_FULL : -1;
}

/** Orders two announcements of one manifest, arbitrarily but identically on all nodes. Returns 0 if they are equal. */
function compareFingerprints(
  node: Node,
  { directory }: IndexNode,
  slot: number,
  received: Announcement,
  hash: string,
): number {
  const { high, low } = fingerprintOf(node.pure, received, hash);
  return high - directory.printHighAt(slot) || low - directory.printLowAt(slot);
}

/** Removes a node from the directory, but keeps any evidence against it. */
export function dropMember(step: Step, index: IndexNode, peer: Peer): void {
  const slot = index.directory.slotOf(peer);
  if (slot < 0) return;
  index.directory.drop(step.node.pure, slot);
  index.pending.delete(peer);
  note(step, null, NOTE_REMOVED, peer);
}

/** Verifies evidence from another index node before accepting it, so that no node can be framed (R4-3). */
export function onEvidence(step: Step, index: IndexNode, envelope: Envelope<typeof EVIDENCE>): void {
  const { evidence, hopsLeft } = envelope.body;
  if (index.evidence.has(evidence.first.manifest.id)) return;
  if (!isProof(step.node, evidence)) {
    countRefusal(step.node, REFUSAL_FORGED);
    return;
  }
  addEvidence(step, index, evidence, Math.min(hopsLeft, step.node.config.parameters.maxHops));
}

/** Returns true if the evidence has two different manifests with the same version, validly signed by one key. */
function isProof(node: Node, { first, second }: Evidence): boolean {
  if (first.manifest.id !== second.manifest.id || compareVersions(first.version, second.version) !== 0)
    return false;
  if (first.manifest.cluster !== node.config.manifest.cluster) return false;
  const [one, two] = [first, second].map(({ manifest, version }) => hashManifest(node, manifest, version));
  const { id } = first.manifest;
  return (
    one !== two && node.pure.verify(id, one, first.signature) && node.pure.verify(id, two, second.signature)
  );
}

function addEvidence(step: Step, index: IndexNode, evidence: Evidence, hopsLeft: number): void {
  const { node } = step;
  const { id } = evidence.first.manifest;
  const slot = index.directory.slotOf(id);
  if (slot >= 0) index.directory.quarantine(node.pure, slot);
  if (index.evidence.has(id) || !makeRoom(node, index, slot >= 0)) return;
  index.evidence.set(id, evidence);
  evidenceChanged(index, id);
  saveEvidence(step, index);
  note(step, null, NOTE_QUARANTINED, id);
  if (hopsLeft === 0) return;
  for (const peer of sampleSlice(node.random, otherIndexNodes(node), node.config.parameters.passFanout))
    sendEvidence(step, peer, evidence, hopsLeft - 1);
}

/** Returns true if there is room for more evidence. Evidence against a member may evict evidence against a non-member. */
function makeRoom(node: Node, index: IndexNode, isMember: boolean): boolean {
  const { maxEvidence } = node.config.parameters;
  if (index.evidence.size < maxEvidence) return true;
  if (!isMember) return false;
  const strangers = [...index.evidence.keys()].filter((peer) => !index.directory.has(peer));
  if (strangers.length === 0) return false;
  const displaced = strangers.reduce((low, peer) => (rankOf(node, peer) < rankOf(node, low) ? peer : low));
  index.evidence.delete(displaced);
  evidenceChanged(index, displaced);
  return true;
}

export function sendEvidence(step: Step, to: Peer, evidence: Evidence, hopsLeft: number): void {
  const body: EvidenceFound = { evidence, hopsLeft };
  send(step, EVIDENCE, to, body);
}

/** Queues an announcement for other index nodes (R5.2-3). Batching limits a flooding node to one update per round. */
export function queueForwarding(node: Node, index: IndexNode, now: Now, peer: Peer, hopsLeft: number): void {
  if (hopsLeft <= 0 || otherIndexNodes(node).length === 0) return;
  index.pending.set(peer, Math.max(hopsLeft, index.pending.get(peer) ?? 0));
  if (index.nextPassUs === NEVER_US) index.nextPassUs = now.monoUs + node.config.parameters.passUs;
}

export function onForwardAlarm(step: Step, index: IndexNode): void {
  const { node, now } = step;
  if (now.monoUs < index.nextPassUs) return;
  index.nextPassUs = NEVER_US;
  const others = otherIndexNodes(node);
  const peers = [...index.pending.keys()].sort((left, right) => rankOf(node, left) - rankOf(node, right));
  const rows = peers.flatMap((peer) => rowOf(node, index, now, peer, index.pending.get(peer)! - 1) ?? []);
  index.pending.clear();
  for (const to of sampleSlice(node.random, others, node.config.parameters.passFanout))
    sendRows(step, to, rows);
}

/** Returns a node's entry for sending to another index node, or null if the entry is missing or has timed out. */
export function rowOf(node: Node, index: IndexNode, now: Now, peer: Peer, hopsLeft: number): Row | null {
  const { directory } = index;
  const slot = directory.slotOf(peer);
  if (slot < 0) return null;
  const ageUs = Math.max(0, now.monoUs - directory.heardAt(slot));
  if (isGone(node, ageUs)) return null;
  return { announced: directory.at(slot), load: directory.loadAt(slot), ageUs, hopsLeft };
}

export function sendRows(step: Step, to: Peer, rows: readonly Row[]): void {
  for (let i = 0; i < rows.length; i += MAX_ROWS) {
    const body = { rows: rows.slice(i, i + MAX_ROWS) };
    send(step, ROWS, to, body);
  }
}

/** Merges entries from another index node. A relayed entry supplies a manifest and load, but is no proof of liveness. */
export function onRows(step: Step, index: IndexNode, envelope: Envelope<typeof ROWS>): void {
  const { node, now } = step;
  const { directory } = index;
  const { rows } = envelope.body;
  for (const { announced, load, ageUs, hopsLeft } of rows) {
    const { id } = announced.manifest;
    if (!directory.has(id) && isGone(node, ageUs)) continue;
    const mergeResult = mergeAnnouncement(step, index, announced, now.monoUs - ageUs);
    // A rejected row does not invalidate the others.
    if (mark('manifest-invalid', mergeResult === 'refused')) continue;
    const slot = directory.slotOf(id);
    if (slot >= 0 && load !== null && directory.loadAt(slot) === null)
      directory.hear(node.pure, slot, { ...load }, directory.heardAt(slot));
    if (mergeResult !== 'new') continue;
    const isClaimed = announced.manifest.claimedTrust > EXPERIMENTAL;
    const isLacking = countValid(directory.validAt(slot)) < Math.max(1, announced.attestations.length);
    directory.noteUnattested(slot, isClaimed && isLacking);
    queueForwarding(node, index, now, id, Math.min(hopsLeft, node.config.parameters.maxHops));
  }
}

function rankOf(node: Node, peer: Peer): number {
  return node.pure.rank(peer);
}
