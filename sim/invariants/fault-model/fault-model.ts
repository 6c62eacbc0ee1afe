/**
 * Decides from a run's true history whether it has stayed within the limits of `limits.ts`.
 *
 * Invariants ask this folder about faults. `impediments.ts` says which faults matter to which work, `settled.ts` when
 * progress is due, and `history.ts` what has happened to a single node. The conditions of the recovery phase ask
 * `recovery.ts` and `replicas.ts`.
 */
import type { Machine } from '../../world/machine.ts';
import type { OwnedPod } from '../../people/pods/owned-pod.ts';
import type { World } from '../../world/world.ts';
import { applicablePolicies } from '../support/pod-policies.ts';
import { CLOCKS_APART_US, SECOND_US } from '../support/node-conditions.ts';
import { sampleAttestations } from './attestations.ts';
import { hasLostData, hasLostSyncedWrites, hadAdversary, wasOnlyRestored } from './history.ts';
import {
  REPAIR_US,
  type Limit,
  type Keepers,
  DATA_LIMITS,
  toleratedLosses,
  keepersOf,
  NEWS_US,
} from './limits.ts';
import {
  isHandingOver,
  findLoneReplicas,
  type LoneReplicas,
  findShortHandover,
  mayLackMajority,
  mayStore,
  type ShortHandover,
} from './pod-hosts.ts';
import { sampleHealth } from './settled.ts';
import { exceedsValidatorLimit } from './validators.ts';
import { lastImpedimentUs } from './impediments.ts';
import { arePodsRepaired, arePoliciesRepaired, lacksKeeper } from './repairs.ts';
import { HostSpace } from './host-space.ts';
import { ResetHistory } from './resets.ts';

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
  /** The pods that a single unrepaired loss can destroy. It exceeds the limit if the disks show that one has no other keeper. */
  exposed: readonly LoneReplicas[];
  /** Null if a reset of the majority does not affect this kind of data. */
  readonly resets: ResetHistory | null;
}

export class FaultModel {
  readonly excesses: Excess[] = [];
  readonly space: HostSpace;
  private readonly world: World;
  private groups: readonly Group[] | null = null;
  /** When each pod host was last leaving or demoted. It has handed over its replicas, even if it returns. */
  private readonly leftUs = new Map<Machine, number>();
  private readonly shortHandovers = new Map<Machine, ShortHandover>();

  constructor(world: World) {
    this.world = world;
    this.space = new HostSpace(world);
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
  isRepairDue(kind: Limit, cluster: string): boolean {
    const group = this.groups?.find((one) => one.kind === kind && one.owner === cluster);
    return group !== undefined && group.lostUs >= 0 && hadTimeToRepair(this.world, group);
  }

  /** The checker calls this once per simulated second, before any check. */
  onTick(): void {
    const { world } = this;
    sampleHealth(world);
    sampleAttestations(world);
    if (world.scenario.pods !== undefined) {
      this.sampleHandovers();
      this.space.sample();
    }
    this.judge();
    for (const group of this.groups ?? []) {
      if (isRepairBlocked(world, group)) group.blockedUs = world.nowUs;
      if (!isRepaired(world, group)) continue;
      group.repairedUs = world.nowUs;
      group.exposed = [];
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
        this.record(group.kind, group.owner, findLostCopies(world, group), lostUs);
        if (group.kind === 'pods') this.noteExposed(group);
      }
      this.record(group.kind, group.owner, findLostLoneReplica(world, group), group.lostUs);
      this.record(group.kind, group.owner, findLostTrust(world, group), Infinity);
      const undoneUs = group.resets?.findUndoneUntil(world) ?? null;
      if (undoneUs !== null)
        this.record(group.kind, group.owner, `an operator reset the majority of ${group.owner}`, undoneUs);
    }
    if (areClocksApart(world)) this.record('clocks', null, 'clocks differ by more than 30 seconds', Infinity);
  }

  /** Records an excess, unless `cause` is null. A check calls this if only its own records show the loss. */
  record(limit: Limit, owner: string | null, cause: string | null, untilUs: number): void {
    if (cause === null) return;
    const known = this.excesses.find((one) => one.limit === limit && one.owner === owner);
    if (known !== undefined) known.untilUs = Math.max(known.untilUs, untilUs);
    else this.excesses.push({ limit, owner, atUs: Math.min(this.world.nowUs, untilUs), cause, untilUs });
  }

  private noteExposed(group: Group): void {
    const { world, shortHandovers } = this;
    const [lost] = unrepairedOf(world, group);
    this.sampleHandovers();
    const sinceUs = group.repairedUs - REPAIR_US;
    const found = findLoneReplicas(world, group.machines, lost, shortHandovers, sinceUs);
    const earlier = group.exposed.filter(({ cause }) => found.every((one) => one.cause !== cause));
    group.exposed = [...earlier, ...found];
  }
}

function unrepairedOf(world: World, group: Group): Machine[] {
  return group.machines.filter((one) => lastLossUs(world, group, one) >= group.repairedUs);
}

function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ spec }) => spec.name).join(', ');
}

/** Describes how the unrepaired losses may have destroyed the last copy of something, or returns null. */
function findLostCopies(world: World, group: Group): string | null {
  const { kind, machines, repairedUs } = group;
  if (kind === 'decisions') return null;
  const limit = DATA_LIMITS[kind];
  const lost = unrepairedOf(world, group);
  if (limit.survivesRestores && lost.every(wasOnlyRestored)) return null;
  // A node that has just joined may have no copies yet.
  const full = machines.filter(
    (one) => lost.includes(one) || (one.spec.joinsUs ?? -Infinity) < repairedUs - REPAIR_US,
  );
  if (lost.length <= toleratedLosses(limit, full.length)) return null;
  const names = namesOf(lost);
  if (lost.length > 1) return `${names} lost data before the first loss could be repaired`;
  return full.length === 1 ? `the only ${limit.noun}, ${names}, lost data` : `${names} lost data`;
}

function findLostLoneReplica(world: World, group: Group): string | null {
  const lone = group.exposed.find(({ pods }) => pods.some((pod) => lacksKeeper(world, group.machines, pod)));
  return lone === undefined ? null : `${namesOf(unrepairedOf(world, group))} lost data after ${lone.cause}`;
}

/**
 * A pod host's loss is repaired when the disks show it. For replicas, time alone is not enough, and `writes-survive`
 * reports a repair that is overdue. Other data counts as repaired once it is due, so that its rules expose a missing repair.
 */
function isRepaired(world: World, group: Group): boolean {
  const { kind, machines, lostUs, repairedUs } = group;
  const isDue = hadTimeToRepair(world, group);
  if (lostUs < repairedUs || !isOfPodHosts(kind)) return isDue;
  // Acknowledgements that a host sent before its loss may still arrive.
  if (world.nowUs < lostUs + NEWS_US) return false;
  const lost = unrepairedOf(world, group);
  return kind === 'pods'
    ? arePodsRepaired(world, machines, lost)
    : isDue || arePoliciesRepaired(world, machines, lost);
}

function isOfPodHosts(kind: Limit): boolean {
  return kind === 'pods' || kind === 'policies' || kind === 'consents';
}

function hadTimeToRepair({ nowUs }: World, { kind, blockedUs }: Group): boolean {
  return nowUs - blockedUs >= (DATA_LIMITS[kind].repairUs ?? REPAIR_US);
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
  return keepersOf(scenario).map(({ kind, owner, nodes }) => {
    const keepers = nodes.flatMap((name) => byName.get(name) ?? []);
    return {
      kind,
      owner,
      nodes,
      machines: keepers,
      blockedUs: nowUs,
      repairedUs: 0,
      lostUs: -1,
      exposed: [],
      resets: DATA_LIMITS[kind].endsAtReset ? new ResetHistory(kind, keepers) : null,
    };
  });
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
  const { noun, attacks = [], survivesLostWrites } = DATA_LIMITS[kind];
  const forgetful = survivesLostWrites ? undefined : machines.find(hasLostSyncedWrites);
  if (forgetful !== undefined) return `the disk of ${forgetful.spec.name} lost writes that it had synced`;
  const isAttacked = hadAdversary(world, (one) => machines.includes(one), attacks);
  return isAttacked ? `one ${noun} of ${owner} was Byzantine` : null;
}

function isRepairBlocked(world: World, { kind, machines }: Group): boolean {
  const clusters = [...new Set(machines.map(({ cluster }) => cluster))];
  if (clusters.some((one) => lastImpedimentUs(world, 'repair', one) > world.nowUs - SECOND_US)) return true;
  if (machines.some(({ isUp, pauses, adversary }) => !isUp || pauses > 0 || adversary !== null)) return true;
  return isOfPodHosts(kind) && machines.length > 0 && mayLackMajority(world, machines[0].cluster);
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
