import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { healthyForUs, isAlive, ownPeerOf, READY } from '../../support/node-conditions.ts';
import { hadAdversary } from '../../support/exemptions.ts';

/** Faults that do not affect pod service. */
const HARMLESS: readonly string[] = [
  'outOfMemory',
  'slowAccelerator',
  'failingAccelerator',
  'wrongAccelerator',
];

/** The running pod hosts of an otherwise healthy cluster. */
export interface StableHosts {
  readonly up: readonly Machine[];
  /** True if no node of the cluster is down or has left. */
  readonly isWhole: boolean;
  readonly sinceUs: number;
}

/**
 * Returns null unless a majority of pod hosts are healthy, hold each other's leases, and agree with the gateways on
 * which hosts are up. Call it every tick with the previous result.
 */
export function findStableHosts(
  world: World,
  cluster: number,
  before: StableHosts | null,
): StableHosts | null {
  const own = world.machines.filter((machine) => machine.cluster === cluster);
  if (hadAdversary(world, (machine) => machine.cluster === cluster)) return null;
  let sinceUs = before?.sinceUs ?? world.nowUs;
  for (const { kind, fault, isActing, beganUs, endedUs } of world.faults.counts) {
    if (HARMLESS.includes(kind)) continue;
    if ('nodes' in fault && !own.some(({ spec }) => fault.nodes.includes(spec.name))) continue;
    const isDown = kind === 'crash' && !('flap' in fault) && !('point' in fault);
    if (isActing && !isDown) return null;
    // The last write to a stalled disk completes after the fault ends.
    const lagUs = fault.kind === 'stalledDisk' && beganUs >= 0 ? (fault.byUs ?? 0) : 0;
    sinceUs = Math.max(sinceUs, beganUs, endedUs + lagUs);
  }
  const hosts = own.filter(({ spec }) => spec.podStorage !== null);
  const up = hosts.filter(({ isUp }) => isUp);
  if (2 * up.length <= hosts.length) return null;
  for (const machine of own) {
    const { podStorage, types } = machine.spec;
    const hasPart = podStorage !== null || types.includes('gateway') || types.includes('compute');
    if (machine.isUp && hasPart && !isInTouch(world, machine, hosts)) return null;
  }
  const isSame = before?.up.length === up.length && up.every((host) => before.up.includes(host));
  return { up, isWhole: own.every(isThere), sinceUs: isSame ? sinceUs : world.nowUs };
}

function isThere({ isUp, node }: Machine): boolean {
  return isUp && (node.affiliation?.leaving ?? null) === null;
}

function isInTouch(world: World, machine: Machine, hosts: readonly Machine[]): boolean {
  const { phase, affiliation, pods, config } = machine.node;
  if (phase !== READY || (affiliation?.leaving ?? null) !== null || healthyForUs(world, machine) === 0)
    return false;
  const { monoUs } = world.stepper.clockOf(machine);
  if (pods !== null && (monoUs < pods.readyUs || pods.isQuarantined)) return false;
  return hosts.every((host) => {
    if (host === machine) return true;
    if (isAlive(world, machine, host.peer) !== host.isUp) return false;
    if (!host.isUp) return true;
    if (!isAlive(world, host, machine.peer)) return false;
    const grantedUs = pods?.peerHosts.get(ownPeerOf(world, machine, host.peer))?.grantedUs ?? -1;
    return pods === null || (grantedUs >= 0 && monoUs < grantedUs + 2 * config.parameters.podRenewUs);
  });
}
