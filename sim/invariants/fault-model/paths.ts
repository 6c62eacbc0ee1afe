/** Tells a network's lasting layout, with its missing paths and home connections, from passing faults (R3-8). */
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { hadLinkFault, isOnLink, lastFaultUs } from './history.ts';
import { HOME_LINK, NEWS_US, RECOVERY_US } from './limits.ts';
import { isSettled } from './settled.ts';

/** Like `isSettled`, but accepts missing paths and slow links that every node has had the time to probe. */
export function isLayoutSettled(world: World, cluster: number, sinceUs: number): boolean {
  const { clusters, network } = world.scenario;
  // Only probes reveal a missing path, and with a single useful index node, one lost lookup fails a request.
  if (clusters[cluster].detector === 'heartbeat' || network.lossPpm > 0) return false;
  const [, { probeUs }] = parameterRangesOf(world);
  const roundUs = world.machines.filter((one) => one.cluster === cluster).length * probeUs;
  const knownUs = sinceUs - NEWS_US - 2 * roundUs;
  return isSettled(world, cluster, sinceUs, (armed) => isLayout(armed) && armed.beganUs < knownUs);
}

function isLayout({ fault, isActing, fired }: ArmedFault): boolean {
  if (!isActing || fired > 1 || !('bothWays' in fault)) return false;
  if (fault.flap !== undefined || fault.only !== undefined) return false;
  if (fault.kind === 'delay') return typeof fault.addUs === 'number' && fault.addUs <= HOME_LINK.mostDelayUs;
  if (fault.kind === 'bandwidth') return fault.bytesPerSecond >= HOME_LINK.leastBytesPerSecond;
  return fault.kind === 'cut' && fault.bothWays;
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
