import type { Peer, Pure } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { createRandom } from '../kernel/rng.ts';
import { Digest } from '../kernel/digest.ts';
import type { MemberTable } from '../membership/member-table.ts';
import { membershipShape } from '../membership/membership-state.ts';
import { affiliationShape } from '../membership/affiliation.ts';
import { createPresence, presenceShape } from '../base/presence.ts';
import type { Asker } from '../base/device-calls.ts';
import { modelHostShape } from '../models/model-state.ts';
import { agentHostShape } from '../agents/agent-state.ts';
import { bridgeShape } from '../requests/bridge.ts';
import { computeShape } from '../inference/compute.ts';
import { gatewayShape } from '../requests/gateway.ts';
import { indexNodeShape } from '../directory/index-node.ts';
import { seedShape } from '../schema/admission-documents.ts';
import { podClientShape } from '../pods/client/state.ts';
import { podHostShape } from '../pods/state.ts';
import type { NodeConfig } from '../schema/config.ts';
import type { FeatureHooks, Features } from '../feature/node.ts';
import { featuresShape, NO_FEATURES } from './feature-states.ts';
import { HOOKS } from './hooks.ts';
import { cloneValue, diffValues, foldValue, type Rank } from '../kernel/snapshot.ts';
import { MAX_KNOWN } from '../schema/disk-records.ts';
import { integer, list, optional, record, text, upTo, word, type Of } from '../kernel/shape.ts';
import { NO_REFUSALS, REFUSALS } from '../base/refusals.ts';

/** A node is down until it is booted, loads what its disk kept, stores and signs what it will say, and is ready. */
export const DOWN = 0;
export const LOADING = 1;
export const STORING = 2;
export const SIGNING = 3;
export const READY = 4;

/** All that a step may change. */
export const nodeStateShape = record({
  phase: upTo(READY),
  bootCount: integer,
  /** Numbers the requests that this node opens itself. */
  nextN: integer,
  epoch: integer,
  manifestVersion: integer,
  /** This boot's incarnations as a member of its cluster begin here, and above all of earlier boots. */
  incarnation: integer,
  /** Members that its disk remembers. */
  known: list(seedShape, MAX_KNOWN),
  signature: text(256),
  random: record({ a: word, b: word, c: word, d: word }),
  /** When the driver is to call `wake`, by the steady clock of this boot. Waking early is harmless. */
  wakeAtUs: integer,
  /** While it starts: when to ask its disk again, which has failed; NEVER_US if it has not. */
  retryAtUs: integer,
  presence: presenceShape,
  /** What was not taken in since it was booted, by reason: see REFUSALS. */
  refusals: list(integer, REFUSALS.length),
  /** Null until something has happened. */
  affiliation: optional(affiliationShape),
  /** Null until the node is ready, and where the cluster only hears heartbeats. */
  membership: optional(membershipShape),
  gateway: optional(gatewayShape),
  index: optional(indexNodeShape),
  compute: optional(computeShape),
  bridge: optional(bridgeShape),
  /** Null until there is one. */
  agents: optional(agentHostShape),
  pods: optional(podHostShape),
  /** Of a gateway, null until somebody asks for a pod. */
  podClient: optional(podClientShape),
  /** Null where models do not move. */
  models: optional(modelHostShape),
  features: featuresShape,
});

export interface Node extends Of<typeof nodeStateShape> {
  features: Features;
  readonly self: Peer;
  /** What its operator has given it at boot. */
  readonly given: NodeConfig;
  /** What it goes by: the same, but for parameters that it has been told since. */
  config: NodeConfig;
  readonly pure: Pure;
  readonly hooks: FeatureHooks;
  askers: Map<number, Asker> | null;
}

/** Shared by nodes whose disks remember no members. It is replaced, never changed. */
export const NO_KNOWN: Node['known'] = [];

/** Shared by all nodes that have not been booted yet. It is never changed: a boot replaces it. */
const NOTHING = { random: createRandom([0, 0, 0, 0]), presence: createPresence() };

/** A node that is down. The one birthplace of the shape of a node. */
export function createNode(self: Peer, config: NodeConfig, pure: Pure): Node {
  return {
    // First what every step reads, side by side.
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
    known: NO_KNOWN,
    signature: '',
    random: NOTHING.random,
    retryAtUs: NEVER_US,
    refusals: NO_REFUSALS,
    podClient: null,
    features: NO_FEATURES,
    hooks: HOOKS,
    askers: null,
  };
}

/**
 * Reads from a node, here and there, and returns a number of no meaning: the whole of it is then near. A driver of very many nodes calls
 * it for the next few, and then `readAhead`, for what nearly every step begins with: what is read together is waited for together.
 */
export function touch({ phase, epoch, wakeAtUs, nextN }: Node): number {
  return phase + epoch + wakeAtUs + nextN;
}

/** See `touch`. */
export function readAhead({ config, presence, compute }: Node): number {
  const { nextBeatUs, said } = presence;
  const beats = nextBeatUs + config.indexNodes.length + (said?.load.running ?? 0);
  return compute === null ? beats : beats + compute.nextWorkingUs + compute.jobs.length;
}

/** Reads where a node finds what it knows of others, for `readAheadFrom`. */
export function touchTables({ index, membership }: Node): number {
  const members = membership === null ? 0 : membership.table.count + membership.nextGossipUs;
  return index === null ? members : members + index.directory.size;
}

/** The same for an envelope that is about to come from a peer. */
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

/** A node that shares nothing that can change with the original: the ground of checkpoints and forks. */
export function cloneNode(node: Node): Node {
  const { self, given, config, pure } = node;
  const askers = node.askers === null ? null : new Map(node.askers);
  return Object.assign(createNode(self, given, pure), { config, askers }, cloneValue(nodeStateShape, node));
}

/** The state of a node in a canonical digest. `rank` is that of the node's driver. */
export function foldNode(node: Node, rank: Rank = (peer) => node.pure.rank(peer)): Digest {
  const digest = new Digest();
  foldValue(nodeStateShape, node, digest, rank);
  return digest;
}

/** Where the states of two nodes differ, a line each. */
export function diffNodes(left: Node, right: Node): string[] {
  return diffValues(nodeStateShape, left, right);
}
