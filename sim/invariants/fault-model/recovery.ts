/** Says which nodes the conditions of the recovery phase apply to. `core` is the list of nodes that the phase heals. */
import type { Now } from '../../../core/kernel/time.ts';
import { readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isAlive, GONE, parameterRangesOf } from '../support/node-conditions.ts';
import { majorityOn, mayLackMajority } from './pod-hosts.ts';
import { isCounted } from '../support/host-sets.ts';
import { viewOf } from '../support/host-views.ts';
import { podHostsOf } from '../support/stored-data.ts';

/** Inbox length at which a node on a shared computer counts as overloaded. */
const SWAMPED = 64;

export function isLive({ isUp, pauses }: Machine): boolean {
  return isUp && pauses === 0;
}

/** Returns true if a node is a member and is not leaving. A join order does not cancel a departure in progress. */
export function isMember({ operators }: World, machine: Machine): boolean {
  return operators.isMember(machine) && (machine.node.affiliation?.leaving ?? null) === null;
}

export function membersOf(world: World, machines: readonly Machine[]): Machine[] {
  return machines.filter((machine) => isLive(machine) && isMember(world, machine));
}

/** Counts the jobs started before the recovery phase. They run to completion at their original, possibly slow, speed. */
export function countOldJobs({ scenario, nowUs }: World, { node, clock }: Machine): number {
  const { calm } = scenario;
  if (calm === undefined || calm.fromUs === null) return 0;
  const now: Now = { monoUs: 0, wallUs: 0 };
  readClock(clock, nowUs, now);
  const begunUs = now.monoUs - (nowUs - calm.fromUs);
  return (
    node.compute?.jobs.filter(({ isStarted, startedUs }) => isStarted && startedUs < begunUs).length ?? 0
  );
}

export function isSwamped({ computer, inbox }: Machine): boolean {
  return computer !== null && (inbox?.size ?? 0) >= SWAMPED;
}

/** A node that has left its cluster cannot finish its operations, so it is exempt. */
export function hasLeftCluster({ node }: Machine): boolean {
  return node.affiliation?.leaving?.stage === GONE;
}

/** Returns true if the node sees all running members as alive. After a partition it may not, and so cannot pull from them. */
export function seesAll(world: World, machine: Machine): boolean {
  const isMissed = (other: Machine): boolean =>
    other.cluster === machine.cluster &&
    other.isUp &&
    other.adversary === null &&
    isMember(world, other) &&
    !isAlive(world, machine, other.peer);
  return !machine.isUp || machine.node.membership === null || !world.machines.some(isMissed);
}

/** Returns false for a node whose slots old jobs fill, or whose latency depends on the other nodes of its computer. */
export function canAnswerPromptly(world: World, machine: Machine): boolean {
  return countOldJobs(world, machine) < machine.spec.slots && machine.computer?.runsModels !== true;
}

/** Returns true if a node is a running member that the recovery phase has healed. */
export function isAvailable(world: World, machine: Machine, core: readonly Machine[]): boolean {
  return isLive(machine) && isMember(world, machine) && core.includes(machine);
}

/** A quarantined pod host may wait for a host that never returns. `pods-quarantined` checks that it waits no longer. */
export function isAvailableHost(world: World, machine: Machine, core: readonly Machine[]): boolean {
  return machine.node.pods?.isQuarantined !== true && isAvailable(world, machine, core);
}

/**
 * Returns true if a pod host may have no lease, so that it repairs nothing. It may hear from too few hosts. Or its
 * majority may need a host that has not been healed and grants it no lease, e.g. one that an operator's reset
 * has included.
 */
export function mayLackLease(world: World, machine: Machine, core: readonly Machine[]): boolean {
  if (machine.node.pods === null) return false;
  if (isInMinority(world, machine)) return true;
  const isPresent = (one: Machine): boolean =>
    one.isUp && (core.includes(one) || grantsLease(world, one, machine));
  return (
    !podHostsOf(world, machine.cluster).every(isPresent) && mayLackMajority(world, machine.cluster, isPresent)
  );
}

/** Returns true if `granter` counts towards the host's majority, and has sent it all policies within the lease period. */
function grantsLease(world: World, granter: Machine, host: Machine): boolean {
  const sinceUs = world.stepper.clockOf(host).monoUs - parameterRangesOf(world)[0].podLeaseUs;
  const disks = majorityOn(host)?.set?.disks ?? [];
  return (
    viewOf(host, granter.peer).grantedUs > sinceUs &&
    disks.some((one) => one.host === granter.peer && isCounted(one))
  );
}

/** Returns true if the host cannot reach a majority. It then has no lease and does not check other hosts' replicas. */
function isInMinority({ stepper }: World, machine: Machine): boolean {
  const { pods, config } = machine.node;
  const sinceUs = stepper.clockOf(machine).monoUs - config.parameters.podLeaseUs;
  const received = [...pods!.peerHosts.values()].filter(({ heardUs }) => heardUs > sinceUs);
  return 2 * (received.length + 1) <= pods!.peerHosts.size + 1;
}
