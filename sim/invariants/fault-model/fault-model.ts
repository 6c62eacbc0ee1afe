/**
 * Decides from a run's true history whether it has stayed within the limits of `limits.ts`.
 *
 * Invariants ask this folder about faults. `settled.ts` says when progress is due, and `history.ts`
 * says what has happened to a single node.
 */
import type { Machine } from '../../world/machine.ts';
import type { OwnedPod } from '../../people/pods/owned-pod.ts';
import type { World } from '../../world/world.ts';
import { applicablePolicies } from '../support/pod-policies.ts';
import { CLOCKS_APART_US, SECOND_US } from '../support/node-conditions.ts';
import { sampleAttestations } from './attestations.ts';
import { hasLostData, hasLostSyncedWrites, hadAdversary, lastFaultUs } from './history.ts';
import { REPAIR_US, type Limit, type Keepers, DATA_LIMITS, toleratedLosses, keepersOf } from './limits.ts';
import {
  isHandingOver,
  findLoneReplica,
  findShortHandover,
  mayLackMajority,
  mayStore,
  type ShortHandover,
} from './pod-hosts.ts';
import { sampleHealth } from './settled.ts';
import { exceedsValidatorLimit } from './validators.ts';

/** A limit that the run has exceeded. */
export interface Excess {
  readonly limit: Limit;
  /** The name of the cluster or assembly, or null for the whole federation. */
  readonly owner: string | null;
  /** When the limit was first seen to be exceeded, and why. */
  readonly atUs: number;
  readonly cause: string;
  /** The excess does not affect writes or changes from after this time. */
  untilUs: number;
}

/** Narrows a question to one promise. By default it covers everything that the run has promised. */
export interface Promised {
  /** The name of the cluster or assembly that made the promise. */
  readonly by?: string;
  readonly atUs?: number;
}

interface Group extends Keepers {
  readonly machines: readonly Machine[];
  /** When repair was last impossible or had new work. */
  blockedUs: number;
  /** The last time at which all earlier losses had been repaired. */
  repairedUs: number;
  /** The latest loss that has been judged, or −1. */
  lostUs: number;
}

export class FaultModel {
  readonly excesses: Excess[] = [];
  private readonly world: World;
  private groups: readonly Group[] | null = null;
  /** When each pod host was last leaving or demoted. It has handed over its replicas, even if it returns. */
  private readonly leftUs = new Map<Machine, number>();
  private readonly shortHandovers = new Map<Machine, ShortHandover>();

  constructor(world: World) {
    this.world = world;
  }

  /** Returns true if the run has exceeded one of the limits since the promise was made. */
  isExceeded(limits: readonly Limit[], { by, atUs = -Infinity }: Promised = {}): boolean {
    this.judge();
    return this.excesses.some(
      ({ limit, owner, untilUs }) =>
        limits.includes(limit) && untilUs >= atUs && (by === undefined || owner === null || owner === by),
    );
  }

  /** Returns true if nothing has taken a pod host's replica since `sinceUs`. One such replica must be enough. */
  hasSpared(host: Machine, pod: OwnedPod, sinceUs: number): boolean {
    // A policy takes the replica even if a later one allows the host again.
    const first = pod.policies.findLastIndex(({ inForceUs }) => inForceUs < sinceUs);
    const recent = pod.policies.slice(Math.max(0, first));
    return (
      Math.max(host.diskLostUs, host.disk.damagedUs.get(pod.id) ?? -1, this.leftUs.get(host) ?? -1) <
        sinceUs &&
      !hasLostSyncedWrites(host) &&
      host.adversary === null &&
      [...recent, ...applicablePolicies(this.world, pod)].every((policy) => mayStore(host, policy))
    );
  }

  /** Returns true if a cluster has lost data of this kind, and has had the time to repair every loss. */
  isRepaired(kind: Limit, cluster: string): boolean {
    const group = this.groups?.find((one) => one.kind === kind && one.owner === cluster);
    return group !== undefined && group.lostUs >= 0 && group.repairedUs > group.blockedUs;
  }

  /** The checker calls this once per simulated second, before any check. */
  onTick(): void {
    const { world } = this;
    sampleHealth(world);
    sampleAttestations(world);
    if (world.scenario.pods !== undefined) this.sampleHandovers();
    this.judge();
    for (const group of this.groups ?? []) {
      if (isRepairBlocked(world, group)) group.blockedUs = world.nowUs;
      const { repairUs = REPAIR_US } = DATA_LIMITS[group.kind];
      if (world.nowUs - group.blockedUs >= repairUs) group.repairedUs = world.nowUs;
    }
  }

  private sampleHandovers(): void {
    const { world } = this;
    for (const host of world.machines) {
      if (!isHandingOver(world, host)) continue;
      this.leftUs.set(host, world.nowUs);
      const cause = findShortHandover(world, host);
      if (cause !== null) this.shortHandovers.set(host, { cause, atUs: world.nowUs });
    }
  }

  private judge(): void {
    const { world } = this;
    if (this.groups === null && !mayExceedLimits(world)) return;
    this.groups ??= createGroups(world);
    for (const group of this.groups) {
      const lostUs = group.machines.reduce((last, one) => Math.max(last, lastLossUs(world, group, one)), -1);
      if (lostUs > group.lostUs || lostUs === world.nowUs) {
        group.lostUs = lostUs;
        group.blockedUs = world.nowUs;
        this.record(group.kind, group.owner, this.findLostCopies(group), lostUs);
      }
      this.record(group.kind, group.owner, findLostTrust(world, group), Infinity);
    }
    if (areClocksApart(world)) this.record('clocks', null, 'clocks differ by more than 30 seconds', Infinity);
  }

  private record(limit: Limit, owner: string | null, cause: string | null, untilUs: number): void {
    if (cause === null) return;
    const known = this.excesses.find((one) => one.limit === limit && one.owner === owner);
    if (known !== undefined) known.untilUs = Math.max(known.untilUs, untilUs);
    else this.excesses.push({ limit, owner, atUs: Math.min(this.world.nowUs, untilUs), cause, untilUs });
  }

  /** Describes how the unrepaired losses may have destroyed the last copy of something, or returns null. */
  private findLostCopies(group: Group): string | null {
    const { world } = this;
    const { kind, machines, repairedUs } = group;
    if (kind === 'decisions') return null;
    const limit = DATA_LIMITS[kind];
    const lost = machines.filter((one) => lastLossUs(world, group, one) >= repairedUs);
    // A node that has just joined may have no copies yet.
    const full = machines.filter(
      (one) => lost.includes(one) || (one.spec.joinsUs ?? -Infinity) < repairedUs - REPAIR_US,
    );
    const names = lost.map(({ spec }) => spec.name).join(', ');
    if (lost.length > toleratedLosses(limit, full.length)) {
      if (lost.length > 1) return `${names} lost data before the first loss could be repaired`;
      return full.length === 1 ? `the only ${limit.noun}, ${names}, lost data` : `${names} lost data`;
    }
    if (kind !== 'pods') return null;
    this.sampleHandovers();
    const lone = findLoneReplica(world, machines, lost[0], this.shortHandovers, repairedUs - REPAIR_US);
    return lone === null ? null : `${names} lost data after ${lone}`;
  }
}

/** Most runs have no fault that counts towards a limit, and need no groups. */
function mayExceedLimits({ machines, adversaries, orders }: World): boolean {
  return (
    adversaries.length > 0 ||
    orders.majorityResets.clusters.size > 0 ||
    machines.some(
      (one) =>
        hasLostData(one) ||
        one.wallOffsetUs !== 0 ||
        (one.spec.podStorage !== null && one.disk.damagedUs.size > 0),
    )
  );
}

function createGroups({ scenario, machines, nowUs }: World): Group[] {
  const byName = new Map(machines.map((one) => [one.spec.name, one]));
  return keepersOf(scenario).map(({ kind, owner, nodes }) => ({
    kind,
    owner,
    nodes,
    machines: nodes.flatMap((name) => byName.get(name) ?? []),
    blockedUs: nowUs,
    repairedUs: 0,
    lostUs: -1,
  }));
}

/** Returns −1 if the node has lost nothing. Corrupt records keep causing losses, because they show only when read. */
function lastLossUs({ nowUs }: World, { kind }: Keepers, machine: Machine): number {
  const lostUs = hasLostData(machine) && machine.disk.hasRotten ? nowUs : machine.diskLostUs;
  return kind === 'pods' ? Math.max(lostUs, ...machine.disk.damagedUs.values()) : lostUs;
}

/** Describes an event after which the keepers cannot be relied on for the rest of the run, or returns null. */
function findLostTrust(world: World, { kind, owner, machines, repairedUs }: Group): string | null {
  if (kind === 'decisions')
    return exceedsValidatorLimit(world, owner, repairedUs)
      ? `too many validators of ${owner} lost data or were Byzantine`
      : null;
  const { noun, attacks = [], endsAtReset, survivesLostWrites } = DATA_LIMITS[kind];
  const forgetful = survivesLostWrites ? undefined : machines.find(hasLostSyncedWrites);
  if (forgetful !== undefined) return `the disk of ${forgetful.spec.name} lost writes that it had synced`;
  if (endsAtReset && machines.some(({ cluster }) => world.orders.majorityResets.clusters.has(cluster)))
    return `an operator reset the majority of ${owner}`;
  const isAttacked = hadAdversary(world, (one) => machines.includes(one), attacks);
  return isAttacked ? `one ${noun} of ${owner} was Byzantine` : null;
}

function isRepairBlocked(world: World, { kind, machines }: Group): boolean {
  if (lastFaultUs(world) > world.nowUs - SECOND_US) return true;
  if (machines.some(({ isUp, pauses, adversary }) => !isUp || pauses > 0 || adversary !== null)) return true;
  return (
    (kind === 'pods' || kind === 'policies') &&
    machines.length > 0 &&
    mayLackMajority(world, machines[0].cluster)
  );
}

function areClocksApart({ machines }: World): boolean {
  // People have true clocks.
  let earliestUs = 0;
  let latestUs = 0;
  for (const { wallOffsetUs } of machines) {
    earliestUs = Math.min(earliestUs, wallOffsetUs);
    latestUs = Math.max(latestUs, wallOffsetUs);
  }
  return latestUs - earliestUs > CLOCKS_APART_US;
}
