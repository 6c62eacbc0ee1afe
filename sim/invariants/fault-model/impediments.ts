/** Decides which faults can impede which work, and how much time a home connection may cost (R3-8, R5.2-5). */
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { FaultKind } from '../../scenario/faults/resolved-faults.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf, SECOND_US } from '../support/node-conditions.ts';
import { isInCluster, isInnerLinkFault } from './history.ts';
import { HOME_LINK, NEWS_US, RECOVERY_US } from './limits.ts';

/** The work that a rule demands. A rule that does not name its work asks for `any`. */
export type Work = 'inference' | 'pods' | 'writes' | 'repair' | 'any';

const ACCELERATOR_FAULTS: readonly FaultKind[] = ['slowAccelerator', 'outOfMemory', 'failingAccelerator'];

/** The most messages that follow each other in one pod call, and the most of them that carry the pod's data. */
const HOPS = 12;
const DATA_HOPS = 4;
/** With this timeout, a pod call can skip a stalled host well before its deadline. */
const MOST_SILENCE_US = 3 * SECOND_US;

/** Returns when a fault could last impede a cluster's work, or −Infinity. The work in question began at `sinceUs`. */
export function lastImpedimentUs(world: World, work: Work, cluster: number, sinceUs = world.nowUs): number {
  let lastUs = -Infinity;
  for (const armed of world.faults.disruptions) {
    if (armed.fired === 0) continue;
    if (canImpede(world, armed, work, cluster, sinceUs))
      lastUs = Math.max(lastUs, armed.isActing ? world.nowUs : armed.endedUs);
    else if (work !== 'inference' && armed.kind === 'bandwidth' && isInCluster(world, armed, cluster)) {
      // A full queue loses messages. A backlog only delays them, but repair has no other allowance for that.
      const troubledUs = Math.max(armed.overflowedUs, work === 'repair' ? armed.congestedUs : -1);
      if (troubledUs >= 0) lastUs = Math.max(lastUs, Math.min(troubledUs, world.nowUs));
    }
  }
  return lastUs;
}

function canImpede(world: World, armed: ArmedFault, work: Work, cluster: number, sinceUs: number): boolean {
  const { fault } = armed;
  const isHarmlessToData = ACCELERATOR_FAULTS.includes(fault.kind) || isHomeLink(armed);
  // Statements and a council's decisions are repaired across clusters.
  if (work === 'repair') return !isHarmlessToData;
  if (!isInCluster(world, armed, cluster) || isOutageSince(armed, sinceUs - RECOVERY_US)) return false;
  if (work === 'inference') return !isProbedLayout(world, armed, cluster, sinceUs);
  if (work === 'any') return true;
  // Pods never leave their cluster.
  const isInside = !('bothWays' in fault) || isInnerLinkFault(armed, world.scenario.clusters[cluster].name);
  if (work === 'writes')
    return isInside && !ACCELERATOR_FAULTS.includes(fault.kind) && !mustBeSkipped(world, armed);
  return isInside && !isHarmlessToData;
}

/**
 * Returns true for a disk fault that must not stop a write (R3-9). A gateway finds each stalled host by a timeout, so
 * only the sole stall of a run counts, and only if a call has the time. A disk that is merely slow is not skipped.
 */
function mustBeSkipped(world: World, { fault }: ArmedFault): boolean {
  if (fault.kind !== 'stalledDisk') return fault.kind === 'fullDisk';
  const stalls = world.faults.disruptions.filter(({ kind, fired }) => kind === 'stalledDisk' && fired > 0);
  const isSole = stalls.length === 1 && fault.nodes.length === 1 && fault.flap === undefined;
  return isSole && fault.byUs === null && parameterRangesOf(world)[1].podSilenceUs <= MOST_SILENCE_US;
}

/** A node that has been off for a while no longer disturbs the others. */
function isOutageSince({ fault, isActing, fired, beganUs }: ArmedFault, sinceUs: number): boolean {
  const isPlain = fault.kind === 'crash' && fault.flap === undefined && fault.point === undefined;
  return isPlain && isActing && fired === 1 && beganUs < sinceUs;
}

/** Returns true for a fault that affects all messages of its links, without interruption. */
function isConstant({ fault, fired }: ArmedFault): boolean {
  return fired === 1 && 'bothWays' in fault && fault.flap === undefined && fault.only === undefined;
}

function isHomeLink(armed: ArmedFault): boolean {
  const { fault } = armed;
  if (!isConstant(armed)) return false;
  if (fault.kind === 'delay') return typeof fault.addUs === 'number' && fault.addUs <= HOME_LINK.mostDelayUs;
  return fault.kind === 'bandwidth' && fault.bytesPerSecond >= HOME_LINK.leastBytesPerSecond;
}

/** Returns true for a missing path or a home link that every node has had the time to probe. */
function isProbedLayout(world: World, armed: ArmedFault, cluster: number, sinceUs: number): boolean {
  const { fault, isActing, beganUs } = armed;
  const isMissingPath = fault.kind === 'cut' && fault.bothWays && isConstant(armed);
  if (!isActing || !(isMissingPath || isHomeLink(armed))) return false;
  const [, { probeUs }] = parameterRangesOf(world);
  const roundUs = world.machines.filter((one) => one.cluster === cluster).length * probeUs;
  return beganUs < sinceUs - NEWS_US - 2 * roundUs;
}

/** Returns true if the network loses messages even without a fault. Each loss costs a timeout. */
export function losesMessages({ scenario }: World): boolean {
  return scenario.network.lossPpm > 0;
}

/** Returns true if the network may have duplicated a message since `sinceUs`. */
export function mayDuplicate({ scenario, faults }: World, sinceUs: number): boolean {
  return (
    scenario.network.duplicatePpm > 0 ||
    faults.counts.some(
      ({ kind, isActing, endedUs }) => kind === 'duplicate' && (isActing || endedUs >= sinceUs),
    )
  );
}

/** Returns until when bulk data has congested a cluster's links, including the timeouts that it may have caused. */
export function congestedUntilUs(world: World, cluster: number): number {
  const [, { podSilenceUs }] = parameterRangesOf(world);
  let lastUs = -Infinity;
  for (const armed of world.faults.disruptions)
    if (armed.congestedUs >= 0 && isInCluster(world, armed, cluster))
      lastUs = Math.max(lastUs, armed.congestedUs + podSilenceUs);
  return lastUs;
}

/** Returns the time that a cluster's slowest uplink and its home links may add to pod calls that began at `sinceUs`. */
export function transferAllowanceUs(
  world: World,
  cluster: number,
  { calls, bytes, sinceUs }: { readonly calls: number; readonly bytes: number; readonly sinceUs: number },
): number {
  let bytesPerSecond = Infinity;
  let delayUs = 0;
  for (const one of world.machines)
    if (one.cluster === cluster) bytesPerSecond = Math.min(bytesPerSecond, one.spec.bandwidthBytesPerSecond);
  for (const armed of world.faults.disruptions) {
    const { fault, isActing, endedUs } = armed;
    if (!(isActing || endedUs >= sinceUs) || !isHomeLink(armed) || !isInCluster(world, armed, cluster))
      continue;
    if (fault.kind === 'bandwidth') bytesPerSecond = Math.min(bytesPerSecond, fault.bytesPerSecond);
    else if (fault.kind === 'delay' && typeof fault.addUs === 'number') delayUs += fault.addUs;
  }
  return calls * HOPS * delayUs + (DATA_HOPS * bytes * SECOND_US) / bytesPerSecond;
}

/** Returns true if a fault, an outage of any length or congestion may have kept a cluster's pod hosts apart. */
export function hadPodImpediment(world: World, cluster: number, sinceUs: number): boolean {
  const faultUs = lastImpedimentUs(world, 'pods', cluster, -Infinity);
  return Math.max(faultUs, congestedUntilUs(world, cluster)) >= sinceUs;
}
