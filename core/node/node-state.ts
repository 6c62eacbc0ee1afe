import type { Peer, Pure } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { createRandom } from '../kernel/rng.ts';
import { Digest } from '../kernel/digest.ts';
import type { MemberTable } from '../membership/member-table.ts';
import { membershipShape } from '../membership/membership-state.ts';
import { affiliationShape } from '../membership/affiliation.ts';
import { createPresence, presenceShape } from '../base/presence.ts';
import type { DeviceCaller } from '../base/device-calls.ts';
import { modelHostShape } from '../models/model-state.ts';
import { agentHostShape } from '../agents/agent-state.ts';
import { bridgeShape } from '../requests/bridge.ts';
import { computeShape } from '../inference/compute.ts';
import { gatewayShape } from '../requests/gateway.ts';
import { indexNodeShape } from '../directory/index-node.ts';
import { seedShape } from '../schema/admission-documents.ts';
import { podClientShape } from '../pods/client/state.ts';
import { podHostShape } from '../pods/base/state.ts';
import type { NodeConfig } from '../schema/config.ts';
import { EMPTY_ARCHIVE, type Archive } from '../feature/archive.ts';
import type { FeatureHooks, Features } from '../feature/node.ts';
import { featuresShape, NO_FEATURES } from './feature-states.ts';
import { HOOKS } from './hooks.ts';
import { cloneValue, diffValues, foldValue, type Rank } from '../kernel/snapshot.ts';
import { MAX_KNOWN_MEMBERS } from '../schema/disk-records.ts';
import { integer, list, optional, record, table, text, upTo, word, type Of } from '../kernel/shape.ts';
import { NO_REFUSALS, REFUSALS } from '../base/refusals.ts';
import type { StepContext } from '../kernel/step.ts';

/** The startup phases: down, loading from disk, storing the new version numbers, signing the manifest, ready. */
export const DOWN = 0;
export const LOADING = 1;
export const STORING = 2;
export const SIGNING = 3;
export const READY = 4;

/** All the mutable state of a node. */
export const nodeStateShape = record({
  phase: upTo(READY),
  bootCount: integer,
  nextN: integer,
  epoch: integer,
  manifestVersion: integer,
  /** The first membership incarnation of this boot. It exceeds all incarnations of earlier boots. */
  incarnation: integer,
  /** The members that are remembered on disk as contacts for the next boot. */
  known: list(seedShape, MAX_KNOWN_MEMBERS),
  signature: text(256),
  random: record({ a: word, b: word, c: word, d: word }),
  /** The monotonic time at which the driver must call `wake`. Waking early is harmless. */
  wakeAtUs: integer,
  /** The time to retry a failed disk operation during startup, or NEVER_US. */
  retryAtUs: integer,
  presence: presenceShape,
  /** The counts of rejected input since boot, indexed like REFUSALS. */
  refusals: list(integer, REFUSALS.length),
  storingSinceUs: optional(table(integer, integer)),
  /** Created on first use. */
  affiliation: optional(affiliationShape),
  /** Null until the node is ready, and always null with the heartbeat detector. */
  membership: optional(membershipShape),
  gateway: optional(gatewayShape),
  index: optional(indexNodeShape),
  compute: optional(computeShape),
  bridge: optional(bridgeShape),
  /** Null until the node hosts an agent. */
  agents: optional(agentHostShape),
  pods: optional(podHostShape),
  /** Created on the first pod request. */
  podClient: optional(podClientShape),
  /** Null if the node keeps no model registry. */
  models: optional(modelHostShape),
  features: featuresShape,
});

export interface Node extends Of<typeof nodeStateShape> {
  features: Features;
  readonly self: Peer;
  readonly given: NodeConfig;
  config: NodeConfig;
  readonly pure: Pure;
  /** Set by the driver. It belongs to the disk, so a clone of the node shares it. */
  archive: Archive;
  readonly hooks: FeatureHooks;
  askers: Map<number, DeviceCaller> | null;
}

export type Step = StepContext<Node>;

/** An immutable empty list, shared by all nodes that remember no members. */
export const NO_KNOWN_MEMBERS: Node['known'] = [];

/** Immutable placeholders, shared by all nodes that have not booted yet. */
const NOTHING = { random: createRandom([0, 0, 0, 0]), presence: createPresence() };

/** Creates a node in the DOWN phase. All nodes are created here, so that they have the same object layout. */
export function createNode(self: Peer, config: NodeConfig, pure: Pure): Node {
  return {
    // The fields that every step reads come first, for cache locality.
    self,
    config,
    given: config,
    phase: DOWN,
    wakeAtUs: NEVER_US,
    presence: NOTHING.presence,
    membership: null,
    affiliation: null,
    gateway: null,
    index: null,
    compute: null,
    bridge: null,
    agents: null,
    pods: null,
    models: null,
    epoch: 0,
    manifestVersion: 0,
    bootCount: 0,
    nextN: 1,
    pure,
    incarnation: 0,
    known: NO_KNOWN_MEMBERS,
    signature: '',
    random: NOTHING.random,
    retryAtUs: NEVER_US,
    refusals: NO_REFUSALS,
    podClient: null,
    features: NO_FEATURES,
    hooks: HOOKS,
    askers: null,
    storingSinceUs: null,
    archive: EMPTY_ARCHIVE,
  };
}

/** Prefetches a node into the CPU cache, to overlap cache misses across nodes. Call before `readAhead`; ignore the result. */
export function prefetchNode({ phase, epoch, wakeAtUs, nextN }: Node): number {
  return phase + epoch + wakeAtUs + nextN;
}

/** Prefetches the objects that most steps read first; see `prefetchNode`. */
export function readAhead({ config, presence, compute }: Node): number {
  const { nextBeatUs, lastBeat: sent } = presence;
  const beats = nextBeatUs + config.indexNodes.length + (sent?.load.running ?? 0);
  return compute === null ? beats : beats + compute.nextWorkingUs + compute.jobs.length;
}

/** Prefetches the member table and the directory, before `readAheadFrom`. */
export function prefetchTables({ index, membership }: Node): number {
  const members = membership === null ? 0 : membership.table.count + membership.nextGossipUs;
  return index === null ? members : members + index.directory.size;
}

/** Prefetches the table rows for the sender of an upcoming envelope. */
export function readAheadFrom({ index, membership }: Node, from: Peer): number {
  const seenUs = membership === null ? 0 : readMember(membership.table, from);
  if (index === null) return seenUs;
  const { directory } = index;
  const slot = directory.slotOf(from);
  return slot < 0 ? seenUs : seenUs + directory.heardAt(slot) + (directory.loadAt(slot)?.room ?? 0);
}

function readMember(table: MemberTable, peer: Peer): number {
  const row = table.find(peer);
  return row < 0 ? 0 : table.seenUsAt(row);
}

/** Returns a deep copy of a node, for checkpoints and forks. */
export function cloneNode(node: Node): Node {
  const { self, given, config, pure, archive } = node;
  const askers = node.askers === null ? null : new Map(node.askers);
  return Object.assign(
    createNode(self, given, pure),
    { config, askers, archive },
    cloneValue(nodeStateShape, node),
  );
}

/** Returns the canonical digest of a node's state. `rank` must come from the node's own driver. */
export function foldNode(node: Node, rank: Rank = (peer) => node.pure.rank(peer)): Digest {
  const digest = new Digest();
  foldValue(nodeStateShape, node, digest, rank);
  return digest;
}

/** Returns the differences between two nodes' states, one per line. */
export function diffNodes(left: Node, right: Node): string[] {
  return diffValues(nodeStateShape, left, right);
}
