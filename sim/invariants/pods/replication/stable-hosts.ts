import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { mayLackMajority } from '../../fault-model/pod-hosts.ts';
import { isSteady, isSettled, isInService, healthyForUs } from '../../fault-model/settled.ts';
import { parameterRangesOf, READY } from '../../support/node-conditions.ts';
import { isLeaving, knowsAlive, refusesRequests, viewOf } from '../../support/host-views.ts';
import { congestedUntilUs } from '../../fault-model/impediments.ts';
import { NEWS_US } from '../../fault-model/limits.ts';

/** The running pod hosts of an otherwise healthy cluster. */
export interface StableHosts {
  readonly up: readonly Machine[];
  /** True if no node of the cluster is down or has left. */
  readonly isWhole: boolean;
  readonly sinceUs: number;
}

/**
 * Returns null unless a majority of pod hosts are healthy, hold each other's leases, and know which hosts are up.
 * Call it every tick with the previous result.
 */
export function findStableHosts(
  world: World,
  cluster: number,
  before: StableHosts | null,
): StableHosts | null {
  const own = world.machines.filter((machine) => machine.cluster === cluster);
  if (!isSteady(world, cluster, world.nowUs, 'pods')) return null;
  const hosts = own.filter(({ spec }) => spec.podStorage !== null);
  const up = hosts.filter(({ isUp }) => isUp);
  if (2 * up.length <= hosts.length || mayLackMajority(world, cluster)) return null;
  if (!up.every((host) => isInTouch(world, host, hosts))) return null;
  const isSame = before?.up.length === up.length && up.every((host) => before.up.includes(host));
  const isWhole = own.every((machine) => machine.isUp && !isLeaving(machine));
  // A host warms up after it has received the policies.
  return {
    up,
    isWhole,
    sinceUs: isSame ? before.sinceUs : world.nowUs + parameterRangesOf(world)[1].podWarmUs,
  };
}

/** Returns true if the gateway is healthy and knows which pod hosts are up, or has had the time to find out. */
export function canReachHosts(world: World, gateway: Machine): boolean {
  if (!isServing(world, gateway)) return false;
  const hosts = world.machines.filter(
    (one) => one.cluster === gateway.cluster && one.spec.podStorage !== null,
  );
  if (hosts.every((host) => knowsState(gateway, host))) return true;
  return (
    !world.writtenDecisions.wasRemoved(gateway, world.nowUs) &&
    isSettled(world, gateway.cluster, world.nowUs, 'pods') &&
    congestedUntilUs(world, gateway.cluster) < world.nowUs - NEWS_US &&
    [gateway, ...hosts].every((one) => isInService(world, one) && viewOf(gateway, one.peer).doubt === null)
  );
}

function isServing(world: World, machine: Machine): boolean {
  return machine.node.phase === READY && !refusesRequests(machine) && healthyForUs(world, machine) > 0;
}

function knowsState(machine: Machine, host: Machine): boolean {
  if (host === machine) return true;
  return host.isUp ? knowsAlive(machine, host.peer) : viewOf(machine, host.peer).doubt !== null;
}

function isInTouch(world: World, machine: Machine, hosts: readonly Machine[]): boolean {
  const absence = machine.disk.records.get('pods-absence')?.podAbsence;
  if (!isServing(world, machine) || absence?.isQuarantined === true) return false;
  const sinceUs = world.stepper.clockOf(machine).monoUs - 2 * parameterRangesOf(world)[0].podRenewUs;
  return hosts.every(
    (host) =>
      knowsState(machine, host) &&
      (host === machine || !host.isUp || viewOf(machine, host.peer).grantedUs > sinceUs),
  );
}
