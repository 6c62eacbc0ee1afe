/**
 * Says when progress is due. A rule about one node's work asks `healthyForUs`, a rule about an exchange between nodes
 * asks `quietForUs`, and a rule about a cluster's service asks `isSettled`.
 */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { mayLackAttestations } from './attestations.ts';
import { lastFaultUs, isOnLink, hadAdversary, hadNodeFault, hadInnerLinkFault } from './history.ts';
import { NEWS_US, RECOVERY_US, SLOW_REPAIR_US } from './limits.ts';
import { lastDecisionUs } from './votes.ts';
import { hadOrder } from './orders.ts';
import { lastImpedimentUs, type Work } from './impediments.ts';

const MEMBERSHIP_ORDERS = ['join', 'leave', 'drain', 'demote'] as const;
/** A node that is busy for no longer than this is only handling its current message. */
const STEP_US = 10_000;
/** The highest packet loss of a network that counts as sound. */
const MOST_LOSS_PPM = 20_000;

/** When each node was last seen unhealthy. */
const unhealthyUs = new WeakMap<Machine, number>();

/** Returns how long a node has been up, honest, free of faults and without a backlog. */
export function healthyForUs({ nowUs }: World, machine: Machine): number {
  if (!isHealthy(machine, nowUs)) unhealthyUs.set(machine, nowUs);
  return nowUs - (unhealthyUs.get(machine) ?? 0);
}

/** A backlog that starts and ends between two samples goes unnoticed. */
export function sampleHealth({ machines, nowUs }: World): void {
  for (const machine of machines) if (!isHealthy(machine, nowUs)) unhealthyUs.set(machine, nowUs);
}

function isHealthy(
  { isUp, pauses, isHarmed, adversary, inbox, busyUntilUs, anchorUs }: Machine,
  nowUs: number,
): boolean {
  if (!isUp || pauses > 0 || isHarmed || adversary !== null) return false;
  return (inbox?.size ?? 0) === 0 && busyUntilUs <= nowUs + STEP_US && anchorUs <= nowUs - SECOND_US;
}

/** Returns how long the nodes have been healthy, with no fault on them, on their computers or on the links between them. */
export function quietForUs(world: World, machines: readonly Machine[]): number {
  const faultUs = lastFaultUs(world, ({ fault }) =>
    'nodes' in fault
      ? machines.some((one) => sharesComputer(world, one, fault.nodes))
      : machines.some((from) => machines.some((to) => isOnLink(fault, from, to))),
  );
  return machines.reduce((least, one) => Math.min(least, healthyForUs(world, one)), world.nowUs - faultUs);
}

/** Returns true if a node has never had a fault, and every suspicion from faults on its cluster's links has cleared. */
export function isUntouched(world: World, { isUp, startCount, adversary, spec }: Machine): boolean {
  if (!isUp || startCount > 1 || adversary !== null || world.scenario.network.lossPpm > MOST_LOSS_PPM)
    return false;
  return (
    !hadNodeFault(world, spec.name) && !hadInnerLinkFault(world, spec.cluster, world.nowUs - SLOW_REPAIR_US)
  );
}

function sharesComputer({ machines }: World, { spec, computer }: Machine, names: readonly string[]): boolean {
  if (computer === null) return names.includes(spec.name);
  return machines.some((one) => one.computer === computer && names.includes(one.spec.name));
}

/** Returns true if all of a cluster's nodes are up, and it has been steady since well before `sinceUs`. */
export function isSettled(world: World, cluster: number, sinceUs: number, work: Work = 'any'): boolean {
  return (
    world.machines.every((one) => one.cluster !== cluster || one.isUp) &&
    isSteady(world, cluster, sinceUs, work)
  );
}

/**
 * Returns true if a cluster has been free of faults, attacks, boots, orders, decisions and late renewals since well
 * before `sinceUs`. Only the faults that can impede this work count.
 */
export function isSteady(world: World, cluster: number, sinceUs: number, work: Work = 'any'): boolean {
  const { machines, nowUs } = world;
  const isNews = (atUs = Infinity): boolean => atUs <= nowUs && atUs > sinceUs - NEWS_US;
  const isUnsteady = (machine: Machine): boolean => {
    const { anchorUs, wallOffsetUs, busyUntilUs, spec } = machine;
    return (
      Math.max(Math.abs(wallOffsetUs), busyUntilUs - nowUs) > SECOND_US ||
      [anchorUs, spec.joinsUs, spec.leavesUs].some(isNews) ||
      hadOrder(world, machine, MEMBERSHIP_ORDERS, sinceUs - NEWS_US + 1) ||
      isNews(lastDecisionUs(world, machine)) ||
      (machine.isUp && mayLackAttestations(world, machine))
    );
  };
  return (
    lastImpedimentUs(world, work, cluster, sinceUs) < sinceUs - RECOVERY_US &&
    !hadAdversary(world, (one) => one.cluster === cluster) &&
    !machines.some((one) => one.cluster === cluster && isUnsteady(one))
  );
}

/** Returns true for a founding member that has a valid admission and has never been taken out of service. */
export function isInService(world: World, machine: Machine): boolean {
  const { joinsUs, leavesUs = Infinity, isUnreachable } = machine.spec;
  if (joinsUs !== undefined || leavesUs <= world.nowUs || isUnreachable === true) return false;
  return !hadOrder(world, machine, MEMBERSHIP_ORDERS) && world.operators.isAdmitted(machine, -NEWS_US);
}
