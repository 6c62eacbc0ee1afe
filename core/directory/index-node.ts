import type { Peer } from '../kernel/peers.ts';
import { drawBelow } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { onSignOfLife } from '../membership/detector.ts';
import { Directory } from './directory.ts';
import { onExchangeAlarm, startExchange } from './anti-entropy.ts';
import { compareVersions, hasType, MAX_MODELS, NODE_TYPES, type Load } from '../schema/manifest.ts';
import type { RankedSlots } from './ranked-slots.ts';
import { createPersistence, persistenceShape, saveIndexState } from './persistence.ts';
import { evidenceShape } from '../schema/registry-bodies.ts';
import { dropMember, isGone, mergeAnnouncement, onForwardAlarm, queueForwarding } from './registry.ts';
import { onStandingSweep, trustAt } from './trust-reports.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { memoryOf } from '../models/registry.ts';
import {
  FOUND,
  MANIFEST_WANTED,
  MAX_BRIDGES,
  MAX_CANDIDATES,
  OFFERED,
  REFUSED,
  type Candidate,
  type Find,
  type MANIFEST,
  type BEAT,
  type FIND,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { flag, integer, optional, own, peer, record, shared, table, type Of } from '../kernel/shape.ts';
import { noteSinglePoint, reply } from '../base/send.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { NOT_READY, TRUST_TOO_LOW, type ErrorCode } from '../schema/outcomes.ts';
import { EXPERIMENTAL } from '../trust/attestation.ts';
import { forwardingOperation, isPermitted, type Operation } from '../trust/permissions.ts';
import { standingLogShape } from '../trust/standing-log.ts';
import { because, type Reason } from '../wording/reason.ts';

/**
 * Service discovery for one cluster: its nodes, their models and their load.
 *
 * Every node sends heartbeats to the index nodes (`heartbeat.ts`). An index node validates announcements
 * (`registry.ts`), stores them in a `Directory` and answers lookups (this file). Index nodes converge by anti-entropy
 * (`anti-entropy.ts`), compute trust levels (`trust-reports.ts`), and save the little that cannot be relearned
 * (`persistence.ts`).
 */
export const indexNodeShape = record({
  directory: own(() => new Directory()),
  /** Proofs that a node signed two manifests with the same version (R4-3). A proof outlives the directory entry. */
  evidence: table(peer, shared(evidenceShape)),
  /** The nodes whose announcements await forwarding to other index nodes, with the remaining hop counts. */
  pending: table(peer, integer),
  nextSweepUs: integer,
  nextExchangeUs: integer,
  nextPassUs: integer,
  /** The end of the warm-up period. Until then, lookups get NOT_READY instead of a misleading empty result. */
  warmAtUs: integer,
  /** True once this node has reported the cluster's single points of failure (node types with only one node). */
  isSurveyed: flag,
  /** The known vouches and audits; null until there are any (R8.1-3). */
  trustLog: optional(standingLogShape),
  keepsakes: persistenceShape,
});
export type IndexNode = Of<typeof indexNodeShape>;

export function createIndexNode(): IndexNode {
  return {
    directory: new Directory(),
    evidence: new Map(),
    pending: new Map(),
    nextSweepUs: NEVER_US,
    nextExchangeUs: NEVER_US,
    nextPassUs: NEVER_US,
    warmAtUs: 0,
    isSurveyed: false,
    trustLog: null,
    keepsakes: createPersistence(),
  };
}

export function startIndexNode(node: Node, index: IndexNode, now: Now): void {
  const { sweepUs, warmUs } = node.config.parameters;
  index.nextSweepUs = now.monoUs + sweepUs;
  index.warmAtUs = now.monoUs + warmUs;
  if (index.trustLog !== null) index.trustLog.countedUs = now.monoUs;
  startExchange(node, index, now);
}

export function nextIndexAlarm({ nextSweepUs, nextExchangeUs, nextPassUs }: IndexNode): number {
  return Math.min(nextSweepUs, nextExchangeUs, nextPassUs);
}

/** Handles an announcement. A node announces itself to a few index nodes, which forward it to the rest (R5.2-3). */
export function onManifest(step: Step, index: IndexNode, envelope: Envelope<typeof MANIFEST>): void {
  const { node, now } = step;
  const announced = envelope.body;
  const { id } = announced.manifest;
  const mergeResult = mergeAnnouncement(step, index, announced, now.monoUs);
  if (mergeResult === 'refused') return;
  if (mergeResult === 'new') queueForwarding(node, index, now, id, node.config.parameters.maxHops);
  const slot = index.directory.slotOf(id);
  if (slot < 0 || envelope.from !== id) return;
  const isLast = compareVersions(announced.version, index.directory.at(slot).version) === 0;
  if (!isLast) return;
  index.directory.noteUnattested(slot, false);
  index.directory.hear(node.pure, slot, null, now.monoUs);
}

export function onBeat(step: Step, index: IndexNode, envelope: Envelope<typeof BEAT>): void {
  const { node, now } = step;
  const { version, load } = envelope.body;
  onSignOfLife(step, envelope.from);
  const { directory } = index;
  const slot = directory.slotOf(envelope.from);
  const isUnattested = slot >= 0 && directory.isUnattestedAt(slot);
  // Fast path: most heartbeats repeat the previous load.
  if (slot >= 0 && !isUnattested && directory.loadAt(slot) === load) {
    directory.hear(node.pure, slot, null, now.monoUs);
    return;
  }
  const order = slot < 0 ? 1 : compareVersions(version, directory.at(slot).version);
  if (order > 0 || isUnattested) reply(step, envelope, MANIFEST_WANTED, {});
  if (order === 0) directory.hear(node.pure, slot, load, now.monoUs);
}

/** Answers a lookup immediately, even if the result is empty (R3-3). During warm-up the answer is NOT_READY. */
export function onFind(step: Step, index: IndexNode, envelope: Envelope<typeof FIND>): void {
  const { node, now } = step;
  const find = envelope.body;
  const { directory } = index;
  const forwarding = forwardingOperation(find.minTrust);
  const refusal =
    findLookupRefusal(node, index, now, envelope.from, forwarding) ??
    findWarmUpRefusal(node, index, now, find);
  if (refusal !== null) {
    const retryAfterUs = refusal.code === NOT_READY ? Math.max(1, index.warmAtUs - now.monoUs) : 0;
    reply(step, envelope, REFUSED, { ...refusal, retryAfterUs, rejected: [] });
    return;
  }
  const isModelKnown = directory.offeringOf(find.model).size + directory.fittingOf(find.model).size > 0;
  reply(step, envelope, FOUND, {
    candidates: isModelKnown ? chooseCandidates(node, index, now, find) : [],
    bridges: find.withBridges ? chooseBridges(node, index, now, forwarding) : [],
    isModelKnown,
  });
}

/** Returns a refusal during warm-up, or if the caller's trust level is too low for this kind of request (R8.1-2). */
function findLookupRefusal(
  node: Node,
  index: IndexNode,
  now: Now,
  asker: Peer,
  forwarding: Operation,
): { code: ErrorCode; detail: Reason } | null {
  const { directory, warmAtUs } = index;
  if (now.monoUs < warmAtUs) return { code: NOT_READY, detail: because('index-warming-up') };
  if (isPermitted(EXPERIMENTAL, forwarding)) return null;
  const slot = directory.slotOf(asker);
  if (slot < 0) return { code: NOT_READY, detail: because('caller-unregistered') };
  if (isPermitted(trustAt(node, index, now, slot), forwarding) && !directory.isQuarantinedAt(slot))
    return null;
  return { code: TRUST_TOO_LOW, detail: because('caller-tests-only') };
}

/**
 * Returns NOT_READY if a node that supports the model has not reported its installed models yet.
 *
 * After a restart, a node's first heartbeat only triggers a request for its manifest. The second one brings the load
 * and may arrive after warm-up. A caller would treat an empty result in between as final.
 */
function findWarmUpRefusal(
  node: Node,
  { directory, warmAtUs }: IndexNode,
  now: Now,
  { model }: Find,
): { code: ErrorCode; detail: Reason } | null {
  if (now.monoUs >= warmAtUs + node.config.parameters.heartbeatUs) return null;
  if (directory.offeringOf(model).size > 0) return null;
  const fitting = directory.fittingOf(model);
  for (let i = 0; i < fitting.size; i++)
    if (directory.loadAt(fitting.at(i)) === null)
      return { code: NOT_READY, detail: because('index-warming-up') };
  return null;
}

/** Tells a bridge which models this cluster offers, so that it can advertise them to other clusters. */
export function onFindOffers(step: Step, index: IndexNode, envelope: Envelope): void {
  if (step.now.monoUs < index.warmAtUs) return;
  reply(step, envelope, OFFERED, { models: index.directory.modelsOffered().slice(0, MAX_MODELS) });
}

export function onIndexAlarm(step: Step, index: IndexNode): void {
  const { node, now } = step;
  onForwardAlarm(step, index);
  onExchangeAlarm(step, index);
  if (now.monoUs < index.nextSweepUs) return;
  index.nextSweepUs = now.monoUs + node.config.parameters.sweepUs;
  const { directory } = index;
  const silent: Peer[] = [];
  for (const slot of directory.slots())
    if (isGone(node, now.monoUs - directory.heardAt(slot))) silent.push(directory.peerAt(slot));
  silent.sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
  for (const one of silent) dropMember(step, index, one);
  onStandingSweep(step, index);
  saveIndexState(step, index);
  if (!index.isSurveyed && now.monoUs >= index.warmAtUs + SURVEY_AFTER_US) surveyTypes(step, index);
}

/** The delay after warm-up by which all nodes that started with this index node have sent a heartbeat. */
const SURVEY_AFTER_US = 5_000_000;

/** Reports each node type of which the cluster has exactly one node (R3-1). */
function surveyTypes(step: Step, index: IndexNode): void {
  index.isSurveyed = true;
  const { directory } = index;
  for (const type of NODE_TYPES) {
    let only: Peer | null = null;
    let count = 0;
    for (const slot of directory.slots()) {
      if (!hasType(directory.at(slot).manifest, type)) continue;
      count++;
      only = directory.peerAt(slot);
    }
    if (count === 1) noteSinglePoint(step, only!, because('only-of-type', type));
  }
}

/**
 * Returns at most 32 providers of a model, starting at a random rank to spread the load.
 *
 * Nodes that pass the caller's filters come first (R3-4). Otherwise all 32 could be useless to the caller in a large
 * cluster. Ineligible nodes fill any remaining places, so that the caller can report why they were rejected (R5.3-1).
 */
function chooseCandidates(node: Node, index: IndexNode, now: Now, find: Find): Candidate[] {
  const { directory } = index;
  const chosen: Candidate[] = [];
  const others: number[] = [];
  const offering = directory.offeringOf(find.model);
  const requiredBytes = memoryOf(node, find.model) ?? 0;
  visitFromRandom(node, offering, (slot) => {
    if (isEligible(node, index, now, find, requiredBytes, slot))
      chosen.push(candidateAt(node, index, now, slot, find.model, true));
    else if (others.length < MAX_CANDIDATES) others.push(slot);
    return chosen.length < MAX_CANDIDATES;
  });
  for (const slot of others) {
    if (chosen.length === MAX_CANDIDATES) return chosen;
    chosen.push(candidateAt(node, index, now, slot, find.model, true));
  }
  if (chosen.length === MAX_CANDIDATES) return chosen;
  visitFromRandom(node, directory.fittingOf(find.model), (slot) => {
    chosen.push(candidateAt(node, index, now, slot, find.model, false));
    return chosen.length < MAX_CANDIDATES;
  });
  return chosen;
}

function chooseBridges(node: Node, index: IndexNode, now: Now, forwarding: Operation): Peer[] {
  const { directory } = index;
  const bridges: Peer[] = [];
  visitFromRandom(node, directory.bridgeSlots(), (slot) => {
    if (isPermitted(trustAt(node, index, now, slot), forwarding)) bridges.push(directory.peerAt(slot));
    return bridges.length < MAX_BRIDGES;
  });
  return bridges;
}

/** Visits each slot once from a random start, until `visit` returns false. */
function visitFromRandom(node: Node, slots: RankedSlots, visit: (slot: number) => boolean): void {
  const start = slots.size > 1 ? drawBelow(node.random, slots.size) : 0;
  for (let i = start; i < slots.size; i++) if (!visit(slots.at(i))) return;
  for (let i = 0; i < start; i++) if (!visit(slots.at(i))) return;
}

/** Returns true if the node would pass the caller's filters, as far as this index node knows. */
function isEligible(
  node: Node,
  index: IndexNode,
  now: Now,
  { minTrust, allowedRegions }: Find,
  requiredBytes: number,
  slot: number,
): boolean {
  const { directory } = index;
  const { manifest } = directory.at(slot);
  const load = directory.loadAt(slot);
  if (load === null || load.room === 0 || load.draining) return false;
  if ((manifest.compute?.gpuMemoryBytes ?? 0) < requiredBytes) return false;
  if (!isRegionAllowed(allowedRegions, manifest.region)) return false;
  return minTrust <= 1 || trustAt(node, index, now, slot) >= minTrust;
}

function candidateAt(
  node: Node,
  index: IndexNode,
  now: Now,
  slot: number,
  model: string,
  isOffered: boolean,
): Candidate {
  const { directory } = index;
  const { manifest } = directory.at(slot);
  const load = directory.loadAt(slot);
  return {
    peer: manifest.id,
    region: manifest.region,
    trust: trustAt(node, index, now, slot),
    gpuMemoryBytes: manifest.compute?.gpuMemoryBytes ?? 0,
    isOffered,
    isLoaded: load?.loadedModels.includes(model) ?? false,
    load: load ?? NO_LOAD,
    ageUs: now.monoUs - directory.heardAt(slot),
  };
}

/** The load assumed for a node that has not reported one yet: no free capacity. */
export const NO_LOAD: Load = {
  running: 0,
  queued: 0,
  slots: 0,
  room: 0,
  serviceUs: 0,
  freeMemoryBytes: 0,
  installedModels: [],
  loadedModels: [],
  draining: false,
};
