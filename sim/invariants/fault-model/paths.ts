/** Says which requests must succeed in a network with missing paths and home connections (R3-8). */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { hadLinkFault, isOnLink, lastFaultUs } from './history.ts';
import { RECOVERY_US, NEWS_US } from './limits.ts';
import { isSettled } from './settled.ts';
import { losesMessages } from './impediments.ts';
import type { ArmedFault } from '../../faults/fault-handler.ts';

/** Like `isSettled`, but accepts missing paths and slow links that every node has had the time to probe. */
export function isLayoutSettled(world: World, cluster: number, sinceUs: number): boolean {
  // Only probes reveal a missing path, and with a single useful index node, one lost lookup fails a request.
  if (world.scenario.clusters[cluster].detector === 'heartbeat' || losesMessages(world)) return false;
  return isSettled(world, cluster, sinceUs, 'inference');
}

/** Returns true if the links between the nodes have had no recent fault, and are well within the timeout of a lookup. */
export function areConnected(world: World, machines: readonly Machine[], sinceUs: number): boolean {
  const [{ findTimeoutUs }] = parameterRangesOf(world);
  const isSound = (from: Machine, to: Machine): boolean =>
    3 * world.scenario.network.oneWayP95Us[from.region][to.region] < findTimeoutUs &&
    !hadLinkFault(world, from, to, sinceUs - RECOVERY_US);
  return machines.every((from) => machines.every((to) => from === to || isSound(from, to)));
}

/** Returns true if a path inside a cluster is cut now. */
export function lacksPath(world: World, from: Machine, to: Machine | undefined): boolean {
  if (to?.cluster !== from.cluster) return false;
  return lastFaultUs(world, ({ fault }) => fault.kind === 'cut' && isOnLink(fault, from, to)) === world.nowUs;
}

/** Returns true if a recent cut may have kept two nodes apart. Others relay their probes, so neither suspects the other. */
export function wereApart(world: World, left: Machine, right: Machine): boolean {
  const isCut = ({ fault }: ArmedFault): boolean =>
    fault.kind === 'cut' && (isOnLink(fault, left, right) || isOnLink(fault, right, left));
  return lastFaultUs(world, isCut) >= world.nowUs - NEWS_US;
}
