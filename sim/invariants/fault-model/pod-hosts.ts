/** The states in which pod hosts have fewer copies or votes than their number suggests. */
import type { OwnedPolicy } from '../../people/pods/owned-pod.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isCounted, isRetired } from '../support/host-sets.ts';
import { isLeaving } from '../support/host-views.ts';
import { allows } from '../support/pod-policies.ts';
import { ceilingKnownTo } from './written-rulings.ts';
import { COMMUNITY } from '../support/constants.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { hadAdversary } from './history.ts';

/** Returns true if a pod host is leaving, or knows that it has been demoted below the level that a replica needs. */
export function isHandingOver(world: World, machine: Machine): boolean {
  const { spec, peer } = machine;
  if (spec.podStorage === null) return false;
  // A host may leave and rejoin between two ticks.
  const hasJustLeft = world.scenario.orders?.some(
    (one) =>
      one.kind === 'leave' &&
      one.atUs <= world.nowUs &&
      one.atUs > world.nowUs - SECOND_US &&
      one.nodes.includes(spec.name),
  );
  return hasJustLeft === true || isLeaving(machine) || ceilingKnownTo(world, machine, peer) < COMMUNITY;
}

/**
 * Describes why a write that was on two disks may have been only on `lost`, or returns null. A host that must give up a replica
 * erases it as soon as one other host has it. Events before `sinceUs` count only if too few hosts remain.
 */
export function findLoneReplica(
  world: World,
  hosts: readonly Machine[],
  lost: Machine,
  leftUs: ReadonlyMap<Machine, number>,
  sinceUs: number,
): string | null {
  for (const host of hosts.filter((one) => one !== lost)) {
    if (hadAdversary(world, (one) => one === host, ['document-forger', 'region-lying-host']))
      return `${host.spec.name} had become Byzantine`;
    if ((leftUs.get(host) ?? -Infinity) >= sinceUs || isHandingOver(world, host))
      return `${host.spec.name} had handed over its replicas`;
  }
  const { podOwners } = world;
  const moved = podOwners.pods.find(({ owner, policies }) => {
    if (podOwners.clusterOf(owner) !== hosts[0].cluster) return false;
    return policies.slice(1).some((policy, i) => {
      const staying = hosts.filter((host) => mayStore(host, policy));
      const excludes = hosts.some((host) => mayStore(host, policies[i]) && !staying.includes(host));
      return excludes && staying.includes(lost) && (staying.length < 2 || policy.inForceUs >= sinceUs);
    });
  });
  return moved === undefined ? null : `a new policy had moved pod ${moved.name} off another host`;
}

export function mayStore({ spec }: Machine, policy: OwnedPolicy): boolean {
  return (
    allows(policy, spec.region) &&
    (spec.podStorage!.encryption || !policy.document.terms.policy.encryptionRequired)
  );
}

/** Returns true if a cluster's pod hosts may lack a majority, because half of the disks that count are lost or down. */
export function mayLackMajority({ machines }: World, cluster: number): boolean {
  const storedOn = ({ platter }: Machine) => platter.records.get('pods')?.circle?.majority;
  return machines.some((machine) => {
    const disks = machine.cluster === cluster && machine.isUp ? (storedOn(machine)?.set?.disks ?? []) : [];
    const missing = disks.filter((one) => {
      const host = machines[one.host];
      return !isRetired(one) && (host?.isUp !== true || storedOn(host)?.disk !== one.disk);
    });
    const intact = disks.filter((one) => isCounted(one) && !missing.includes(one));
    return missing.length > 0 && missing.length >= intact.length;
  });
}
