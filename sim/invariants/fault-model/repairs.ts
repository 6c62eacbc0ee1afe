/** Reads from the disks whether the pod hosts have repaired their losses. */
import type { OwnedPod, PodRequest } from '../../people/pods/owned-pod.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { OK } from '../support/invariant.ts';
import { isCounted, isRetired } from '../support/host-sets.ts';
import { applicablePolicies, isHold } from '../support/pod-policies.ts';
import { canRead, copyOn, partsOf, policiesOn } from '../support/stored-data.ts';
import { hasLostData } from './history.ts';
import { isHandingOver, majorityOn, mayStore } from './pod-hosts.ts';

/** Returns the pods of these hosts' cluster that are not deleted. */
function livingPodsOf({ podOwners }: World, hosts: readonly Machine[]): OwnedPod[] {
  return podOwners.pods.filter(
    ({ owner, certifiedUs }) => certifiedUs === Infinity && podOwners.clusterOf(owner) === hosts[0].cluster,
  );
}

/** Returns the acknowledged writes that a pod must keep: the last safe one, or all safe ones under a legal hold. */
function keptWritesOf({ requests, policies, deletedUs }: OwnedPod): PodRequest[] {
  const safe = requests.filter(({ act, code, isFragile }) => act === 'write' && code === OK && !isFragile);
  if (policies.some(isHold)) return safe;
  return deletedUs < Infinity ? [] : safe.slice(-1);
}

/** Returns the honest hosts that have a write intact, and are not leaving. */
function keepersOf(world: World, hosts: readonly Machine[], write: PodRequest): Machine[] {
  return hosts.filter(
    (host) =>
      host.adversary === null &&
      canRead(world, [host], write) &&
      !host.disk.isRotten(`pod/${write.pod.id}`) &&
      !isHandingOver(world, host),
  );
}

/**
 * Returns true if no keeper has the pod's last safe write, or one that its legal hold preserves. A host in a forbidden
 * region counts, because it must keep its replica until an allowed host has verified one (R6.1-9).
 */
export function lacksKeeper(world: World, hosts: readonly Machine[], pod: OwnedPod): boolean {
  const isKept = (write: PodRequest): boolean => keepersOf(world, hosts, write).length > 0;
  const isReplaced = ({ index }: PodRequest): boolean =>
    !pod.policies.some(isHold) &&
    pod.requests.some((later) => later.act === 'write' && later.index > index && isKept(later));
  return keptWritesOf(pod).some((write) => !isKept(write) && !isReplaced(write));
}

/** Returns true if the running hosts count each replaced disk again. They then no longer rely on what it has lost. */
function areCountedAgain(hosts: readonly Machine[], lost: readonly Machine[]): boolean {
  const running = hosts.filter(({ isUp }) => isUp);
  return lost.every((host) => {
    if (!hasLostData(host)) return true;
    // A restored backup has no node record until the host has booted.
    const own = majorityOn(host);
    if (!host.isUp || own === null || own.epoch !== host.disk.records.get('node')?.node?.epoch) return false;
    return running.every((other) => {
      const listed = majorityOn(other)?.set?.disks.filter((one) => one.host === host.peer && !isRetired(one));
      return listed?.length === 1 && listed[0].disk === own.disk && isCounted(listed[0]);
    });
  });
}

/** Returns true if the `lost` hosts have every policy and deletion that another host has. */
export function arePoliciesRepaired(
  world: World,
  hosts: readonly Machine[],
  lost: readonly Machine[],
): boolean {
  const versionOn = (host: Machine, { id }: OwnedPod): number => {
    const metadata = policiesOn(host, id);
    return metadata?.deletion ? Infinity : (metadata?.policy?.terms.version ?? 0);
  };
  return (
    areCountedAgain(hosts, lost) &&
    world.podOwners.pods.every((pod) =>
      lost.every((host) => hosts.every((other) => versionOn(host, pod) >= versionOn(other, pod))),
    )
  );
}

/** Returns true if no replica is damaged, and every safe write that still exists is on two hosts that will keep it. */
export function arePodsRepaired(world: World, hosts: readonly Machine[], lost: readonly Machine[]): boolean {
  const isDamaged = (host: Machine, { id }: OwnedPod): boolean =>
    host.disk.hasDamage &&
    partsOf(copyOn(host, id)?.versions ?? []).some((part) => host.disk.isDamaged(part));
  const isShort = (write: PodRequest): boolean => {
    const policies = applicablePolicies(world, write.pod);
    const mayKeep = (host: Machine): boolean => policies.every((policy) => mayStore(host, policy));
    return keepersOf(world, hosts, write).filter(mayKeep).length < 2 && canRead(world, hosts, write);
  };
  return (
    areCountedAgain(hosts, lost) &&
    !livingPodsOf(world, hosts).some(
      (pod) => hosts.some((host) => isDamaged(host, pod)) || keptWritesOf(pod).some(isShort),
    )
  );
}
