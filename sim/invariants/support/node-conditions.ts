import type { Directory } from '../../../core/directory/directory.ts';
import type { Payload } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Node } from '../../../core/node/node-state.ts';
import type { Member } from '../../../core/membership/member.ts';
import { FIND_MEMBERS, MEMBERS, type PING, type ACK, type GOSSIP } from '../../../core/schema/kinds.ts';
import type { Certificate } from '../../../core/schema/admission-documents.ts';
import type { ManifestVersion } from '../../../core/schema/manifest.ts';
import type { ParameterName, Parameters } from '../../../core/schema/parameters.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { RoutingPure } from '../../../core/requests/router.ts';

/** The phase of a running node, followed by the member states, as numbered in the core. */
export const READY = 4;
export const ALIVE = 0;
export const SUSPECT = 1;
export const DEAD = 2;
export const LEFT = 3;
/** The last stage of leaving. */
export const GONE = 2;

export const SECOND_US = 1_000_000;
/** The longest delay allowed for a healthy node. */
export const LATE_US = 2 * SECOND_US;

/** Maximum difference between wall clocks under clock faults. */
export const CLOCKS_APART_US = 31_000_000;

const ranges = new WeakMap<ResolvedScenario, readonly [least: Parameters, most: Parameters]>();

/**
 * Returns the minimum and maximum of each parameter over all nodes and the whole run, since operators may change them.
 * Use these for properties that span time or nodes, and a node's own configuration for a single step.
 */
export function parameterRangesOf({ scenario }: World): readonly [least: Parameters, most: Parameters] {
  let range = ranges.get(scenario);
  if (range === undefined) {
    const { parameters, orders = [] } = scenario;
    const parts = [
      ...orders.flatMap((order) => (order.kind === 'set' ? [order.parameters] : [])),
      ...proposedIn(scenario),
    ];
    const choose = (among: (one: number, other: number) => number): Parameters => {
      if (parts.length === 0) return parameters;
      const chosen = { ...parameters };
      for (const others of parts)
        for (const [name, value] of Object.entries(others) as [ParameterName, number | null][])
          if (name in chosen) chosen[name] = among(chosen[name], value ?? chosen[name]);
      return chosen;
    };
    ranges.set(scenario, (range = [choose(Math.min), choose(Math.max)]));
  }
  return range;
}

/** Returns the values proposed for parameters or for their limits, such as `retries.most`. */
function proposedIn({ clusters, assemblies = [] }: ResolvedScenario): Partial<Parameters>[] {
  return [...clusters.map(({ governance }) => governance), ...assemblies]
    .flatMap((governance) => governance?.proposals ?? [])
    .flatMap(({ changes }) => changes)
    .filter(({ what, value }) => (what === 'parameter' || what === 'limit') && value !== null)
    .map(({ name, value }) => ({ [name.split('.')[0]]: value }));
}

/** Returns a node's request routers: one for its gateway role, and an outbound and an inbound router for its bridge role. */
export function searchersOf({ gateway, bridge }: Machine['node']): readonly Searcher[] {
  if (bridge === null) return gateway === null ? NO_SEARCHERS : [gateway.searcher];
  return gateway === null
    ? [bridge.outward, bridge.inward]
    : [gateway.searcher, bridge.outward, bridge.inward];
}
const NO_SEARCHERS: readonly Searcher[] = [];

/** Converts a node's peer number to the simulator's. They differ only with `isChecking`. */
export function worldPeerOf({ identities }: World, machine: Machine, peer: Peer): Peer {
  return machine.wire === null ? peer : identities.peerOf(machine.node.pure.idOf(peer));
}

/** Converts the simulator's peer number to a node's. */
export function ownPeerOf({ identities }: World, machine: Machine, peer: Peer): Peer {
  return machine.wire === null ? peer : machine.node.pure.peerOf(identities.idOf(peer));
}

/** Returns the manifest version that a directory lists for a peer, given in the directory's own numbering. */
export function versionListed(directory: Directory, peer: Peer): ManifestVersion | undefined {
  const slot = directory.slotOf(peer);
  return slot < 0 ? undefined : directory.at(slot).version;
}

/** Returns true if the node considers the peer a member, and so accepts member-only messages from it. */
export function acceptsFrom(world: World, machine: Machine, peer: Peer): boolean {
  const { membership, config, phase } = machine.node;
  if (membership === null) return config.detector === 'heartbeat' && phase === READY;
  const { table } = membership;
  const row = table.find(ownPeerOf(world, machine, peer));
  if (row < 0 || table.stateAt(row) === LEFT) return false;
  // A node removes members with expired admissions before it does anything else.
  if (WALL_EPOCH_US + world.nowUs + machine.wallOffsetUs + SECOND_US < table.nextExpiryWallUs) return true;
  return world.stepper.clockOf(machine).wallUs < Math.min(table.untilWallUsAt(0), table.untilWallUsAt(row));
}

export function isAlive(world: World, machine: Machine, peer: Peer): boolean {
  const table = machine.node.membership?.table;
  const row = table?.find(ownPeerOf(world, machine, peer)) ?? -1;
  return row >= 0 && table!.stateAt(row) === ALIVE;
}

/** Returns true if the node refuses new requests, because it is leaving its cluster or about to shut down. */
export function isDraining({ affiliation }: Node): boolean {
  return affiliation !== null && (affiliation.leaving !== null || affiliation.isStopping === true);
}

/** Returns true if the node is up, ready and not Byzantine, so that its state can be checked. */
export function isHonest(machine: Machine): boolean {
  return machine.isUp && machine.node.phase === READY && machine.adversary === null;
}

/** Returns the member updates in a probe, acknowledgement, gossip message or table. */
export function updatesOf({
  kind,
  body,
}: Payload<
  typeof MEMBERS | typeof FIND_MEMBERS | typeof PING | typeof ACK | typeof GOSSIP
>): readonly Member[] {
  if (kind === MEMBERS) return body.rows;
  return kind === FIND_MEMBERS ? [body.own] : body.items;
}

/**
 * Returns true if the node has been obliged to accept the admission for at least `forUs`. Under governance it need not
 * accept an admission whose signers it does not know yet, or whose subject it knows to be removed.
 */
export function isAdmissionValidAt(
  world: World,
  machine: Machine,
  certificate: Certificate,
  forUs = 0,
): boolean {
  const { fromWallUs, untilWallUs, subject } = certificate;
  const { wallUs } = world.stepper.clockOf(machine);
  if (wallUs - forUs < fromWallUs || wallUs >= untilWallUs) return false;
  if (world.scenario.clusters[machine.cluster].governance === undefined) return true;
  if (fromWallUs > 0 || machine.wire !== null) return false;
  // After a change of operators, the node must assume backdating unless its owner has recorded the admission.
  const { admitted } = machine.node.features.documents ?? {};
  const isRecorded = admitted?.some((one) => one.subject === subject && one.untilWallUs >= untilWallUs);
  if (
    isRecorded === false &&
    (world.settlements.termAt(machine, wallUs + CLOCKS_APART_US)?.sinceWallUs ?? 0) > 0
  )
    return false;
  return !world.settlements.wasRemoved(world.machines[subject], world.nowUs + CLOCKS_APART_US);
}

/** Returns the longest deadline in a run. Pod requests and agents' steps have at most a minute (R5.3-3). */
export function longestDeadlineUs({ scenario }: World): number {
  return scenario.workloads.reduce((most, { deadlineUs }) => Math.max(most, deadlineUs), 60_000_000);
}

/** Returns true if an extension chooses the cluster for this node's requests. It may prefer a slower one. */
export function hasClusterPolicy(machine: Machine): boolean {
  return (machine.node.pure as RoutingPure).clusterRouter !== undefined;
}

export function hasSignedDeparture({ boards }: World, { index }: Machine): boolean {
  return boards?.replicas[index].hasEverLeft === true;
}
