import type { Directory } from '../../../core/directory/directory.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { FindMembers, GossipUpdates, Members } from '../../../core/membership/member-messages.ts';
import type { Member } from '../../../core/membership/member.ts';
import { FIND_MEMBERS, MEMBERS } from '../../../core/schema/kinds.ts';
import type { Certificate } from '../../../core/schema/admission-documents.ts';
import type { ManifestVersion } from '../../../core/schema/manifest.ts';
import type { ParameterName, Parameters } from '../../../core/schema/parameters.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** The phase of a node that has started and does its work, and what is thought of a member: as the core numbers them. */
export const READY = 4;
export const ALIVE = 0;
export const SUSPECT = 1;
export const DEAD = 2;
export const LEFT = 3;
/** The last stage of leaving. */
export const GONE = 2;

export const SECOND_US = 1_000_000;
/** A node that nothing happens to may be so late. */
export const LATE_US = 2 * SECOND_US;

/** Wall clocks differ by so much at most, where some are wrong. */
export const CLOCKS_APART_US = 31_000_000;

const ranges = new WeakMap<ResolvedScenario, readonly [least: Parameters, most: Parameters]>();

/**
 * The least and the greatest value of each parameter that any node goes by at any time: operators may tell some another while they
 * run, or decide on one. What a node does at the moment follows from its own configuration; what has come about over time, or at several nodes, from these.
 */
export function rangesOf({ scenario }: World): readonly [least: Parameters, most: Parameters] {
  let range = ranges.get(scenario);
  if (range === undefined) {
    const { parameters, orders = [] } = scenario;
    const told = [
      ...orders.flatMap((order) => (order.kind === 'set' ? [order.parameters] : [])),
      ...proposedIn(scenario),
    ];
    const choose = (among: (one: number, other: number) => number): Parameters => {
      if (told.length === 0) return parameters;
      const chosen = { ...parameters };
      for (const others of told)
        for (const [name, value] of Object.entries(others) as [ParameterName, number | null][])
          if (name in chosen) chosen[name] = among(chosen[name], value ?? chosen[name]);
      return chosen;
    };
    ranges.set(scenario, (range = [choose(Math.min), choose(Math.max)]));
  }
  return range;
}

/** Values that are proposed for parameters, or as their limits (`retries.most`). */
function proposedIn({ clusters, assemblies = [] }: ResolvedScenario): Partial<Parameters>[] {
  return [...clusters.map(({ governance }) => governance), ...assemblies]
    .flatMap((governance) => governance?.proposals ?? [])
    .flatMap(({ changes }) => changes)
    .filter(({ what, value }) => (what === 'parameter' || what === 'limit') && value !== null)
    .map(({ name, value }) => ({ [name.split('.')[0]]: value }));
}

/** Where a node holds requests: as a gateway, on their way out of its cluster, and on their way in. */
export function searchersOf({ gateway, bridge }: Machine['node']): readonly Searcher[] {
  if (bridge === null) return gateway === null ? NO_SEARCHERS : [gateway.searcher];
  return gateway === null
    ? [bridge.outward, bridge.inward]
    : [gateway.searcher, bridge.outward, bridge.inward];
}
const NO_SEARCHERS: readonly Searcher[] = [];

/** By world: when it was last looked at, and since when nothing keeps each of its nodes from doing what is due. */
const eased = new WeakMap<World, { atUs: number; readonly sinceUs: Float64Array }>();

/**
 * For how long nothing has kept a node from doing what is due: it runs, unharmed and honest, and nothing waits for it. To be asked at
 * each tick: but for a start, what is over within a second goes unseen.
 */
export function easeUs(world: World, machine: Machine): number {
  const { machines, nowUs } = world;
  let ease = eased.get(world);
  if (ease === undefined) eased.set(world, (ease = { atUs: -1, sinceUs: new Float64Array(machines.length) }));
  if (ease.atUs !== nowUs) {
    ease.atUs = nowUs;
    for (let i = 0; i < machines.length; i++) if (!isAtEase(machines[i], nowUs)) ease.sinceUs[i] = nowUs;
  }
  return nowUs - ease.sinceUs[machine.index];
}

function isAtEase(
  { isUp, pauses, isHarmed, adversary, inbox, busyUntilUs, anchorUs }: Machine,
  nowUs: number,
): boolean {
  if (!isUp || pauses > 0 || isHarmed || adversary !== null) return false;
  return (inbox?.size ?? 0) === 0 && busyUntilUs <= nowUs && anchorUs <= nowUs - SECOND_US;
}

/** When a fault last acted, anywhere. */
export function lastHarmUs({ faults, nowUs }: World): number {
  return faults.counts.reduce(
    (lastUs, { isActing, endedUs }) => Math.max(lastUs, isActing ? nowUs : endedUs),
    0,
  );
}

/** The world's number of a peer that a node names: in runs that check, each has numbers of its own. */
export function worldPeerOf({ identities }: World, { node, wire }: Machine, peer: Peer): Peer {
  return wire === null ? peer : identities.peerOf(node.pure.idOf(peer));
}

/** The number by which a node knows a peer of the world. */
export function ownPeerOf({ identities }: World, { node, wire }: Machine, peer: Peer): Peer {
  return wire === null ? peer : node.pure.peerOf(identities.idOf(peer));
}

/** In which version a directory lists a node that its own node knows by this number; undefined: it does not. */
export function versionListed(directory: Directory, peer: Peer): ManifestVersion | undefined {
  const slot = directory.slotOf(peer);
  return slot < 0 ? undefined : directory.at(slot).version;
}

/** Whether a node takes another for a member of its cluster, and so hears what only members say. */
export function listensTo(world: World, machine: Machine, peer: Peer): boolean {
  const { membership, config, phase } = machine.node;
  if (membership === null) return config.detector === 'heartbeat' && phase === READY;
  const { table } = membership;
  const row = table.find(ownPeerOf(world, machine, peer));
  if (row < 0 || table.stateAt(row) === LEFT) return false;
  // Whose admission has run out is taken out of the table before the node does anything else.
  if (WALL_EPOCH_US + world.nowUs + machine.wallOffsetUs + SECOND_US < table.nextExpiryWallUs) return true;
  return world.stepper.clockOf(machine).wallUs < Math.min(table.untilWallUsAt(0), table.untilWallUsAt(row));
}

/** Whether a node takes another to be there. */
export function isAlive(world: World, machine: Machine, peer: Peer): boolean {
  const table = machine.node.membership?.table;
  const row = table?.find(ownPeerOf(world, machine, peer)) ?? -1;
  return row >= 0 && table!.stateAt(row) === ALIVE;
}

/** Whether what a node holds says anything: it runs, and nobody has put words into its mouth. */
export function isHonest({ isUp, node, adversary }: Machine): boolean {
  return isUp && node.phase === READY && adversary === null;
}

/** What a probe, its answer, gossip or a table says of members. */
export function updatesOf(kind: number, body: unknown): readonly Member[] {
  if (kind === MEMBERS) return (body as Members).rows;
  return kind === FIND_MEMBERS ? [(body as FindMembers).own] : (body as GossipUpdates).items;
}

/**
 * Whether an admission that operators have signed surely holds for a node, and has for so long. Where they decide together it may not have
 * heard of those who have signed a later one, or have heard that somebody is removed.
 */
export function holdsAt(world: World, machine: Machine, certificate: Certificate, forUs = 0): boolean {
  const { fromWallUs, untilWallUs, subject } = certificate;
  const { wallUs } = world.stepper.clockOf(machine);
  if (wallUs - forUs < fromWallUs || wallUs >= untilWallUs) return false;
  if (world.scenario.clusters[machine.cluster].governance === undefined) return true;
  if (fromWallUs > 0 || machine.wire !== null) return false;
  return !world.settlements.wasRemoved(world.machines[subject], world.nowUs + CLOCKS_APART_US);
}
