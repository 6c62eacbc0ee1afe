/** The assumptions under which guarantees demand progress. They follow from the scenario and the machines alone. */
import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import type { ParameterName } from '../../../core/schema/parameters.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US } from './node-conditions.ts';

/** The time that a cluster gets to recover from a fault, and to spread the news of a boot or an order. */
const RECOVERY_US = 45 * SECOND_US;
export const NEWS_US = 12 * SECOND_US;
const MEMBERSHIP_ORDERS: readonly string[] = ['join', 'leave', 'drain', 'demote'];

/** Returns true if a fault has acted on a cluster's nodes or links since `sinceUs`. */
export function hadClusterFault({ faults, scenario }: World, cluster: number, sinceUs: number): boolean {
  const isOwn = (name: string): boolean => name.split('/')[0] === scenario.clusters[cluster].name;
  return faults.disruptions.some(({ fault, fired, isActing, endedUs }) => {
    // A slow accelerator is merely a smaller one.
    if (fired === 0 || fault.kind === 'slowAccelerator') return false;
    if (!isActing && endedUs < sinceUs) return false;
    if (!('bothWays' in fault)) return !('nodes' in fault) || fault.nodes.some(isOwn);
    return [fault, ...(fault.more ?? [])].some(({ from, to }) => from.some(isOwn) || to.some(isOwn));
  });
}

/** Returns true if a cluster has been free of faults, attacks and membership changes since well before `sinceUs`. */
export function isUndisturbed(world: World, cluster: number, sinceUs: number): boolean {
  const { adversaries, machines, scenario, nowUs } = world;
  const isOwn = (name: string): boolean => name.split('/')[0] === scenario.clusters[cluster].name;
  const isNews = (atUs = Infinity): boolean => atUs <= nowUs && atUs > sinceUs - NEWS_US;
  const isUnsettled = ({ isUp, anchorUs, wallOffsetUs, busyUntilUs, spec }: Machine): boolean =>
    !isUp ||
    Math.max(Math.abs(wallOffsetUs), busyUntilUs - nowUs) > SECOND_US ||
    [anchorUs, spec.joinsUs, spec.leavesUs].some(isNews);
  return (
    !hadClusterFault(world, cluster, sinceUs - RECOVERY_US) &&
    !machines.some((one) => one.cluster === cluster && isUnsettled(one)) &&
    !adversaries.some(({ role, self }) => machines[self].cluster === cluster && role.fromUs <= nowUs) &&
    !scenario.orders?.some(
      (one) =>
        MEMBERSHIP_ORDERS.includes(one.kind) && isNews(one.atUs) && 'nodes' in one && one.nodes.some(isOwn),
    )
  );
}

/** Returns true for a founding member that has a valid admission and has never been taken out of service. */
export function isInService({ scenario, operators, nowUs }: World, machine: Machine): boolean {
  const { name, joinsUs, leavesUs = Infinity, isUnreachable } = machine.spec;
  if (joinsUs !== undefined || leavesUs <= nowUs || isUnreachable === true) return false;
  const wasOrdered = scenario.orders?.some(
    (one) =>
      MEMBERSHIP_ORDERS.includes(one.kind) && one.atUs <= nowUs && 'nodes' in one && one.nodes.includes(name),
  );
  return wasOrdered !== true && operators.isAdmitted(machine, -NEWS_US);
}

/** Returns true once a cluster or an assembly has a proposal with one of these changes, or for one of these parameters. */
export function hasProposed(
  { scenario, nowUs }: World,
  cluster: number,
  topics: readonly (ChangeName | ParameterName)[],
): boolean {
  return [scenario.clusters[cluster].governance, ...(scenario.assemblies ?? [])].some((body) =>
    body?.proposals.some(
      ({ atUs, changes }) =>
        atUs <= nowUs && changes.some(({ what, name }) => topics.some((one) => one === what || one === name)),
    ),
  );
}

/** The changes after which admissions and attestations may be void. */
export const AUTHORITY_CHANGES = [
  'admit-operator',
  'remove-operator',
  'threshold',
  'node',
  'attestor',
] as const;
