/** The states in which pod hosts have fewer copies or votes than their number suggests. */
import type { OwnedPod, OwnedPolicy } from '../../people/pods/owned-pod.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isCounted, isRetired } from '../support/host-sets.ts';
import { isLeaving, knowsGone, viewOf } from '../support/host-views.ts';
import { allows } from '../support/pod-policies.ts';
import { ceilingKnownTo } from './written-rulings.ts';
import { COMMUNITY } from '../support/constants.ts';
import { parameterRangesOf, SECOND_US } from '../support/node-conditions.ts';
import { affiliationOnDisk, isMemberOnDisk } from '../support/written-membership.ts';
import { hadAdversary, hasLostData } from './history.ts';
import { podHostsOf } from '../support/stored-data.ts';
import { hadOrder } from './orders.ts';
import type { StoredHostSet } from '../../../core/schema/host-sets.ts';
import { REPLICA_ATTACKS } from './limits.ts';

/** Returns true if a pod host is leaving, or knows that it has been demoted below the level that a replica needs. */
export function isHandingOver(world: World, machine: Machine): boolean {
  const { spec, peer } = machine;
  if (spec.podStorage === null) return false;
  // A host may leave and rejoin between two ticks.
  const hasJustLeft = hadOrder(world, machine, ['leave'], world.nowUs - SECOND_US + 1);
  return hasJustLeft || isLeaving(machine) || ceilingKnownTo(world, machine, peer) < COMMUNITY;
}

/** Returns the policies that a host may be applying: the one on its disk, and all later ones. */
export function policiesKnownTo({ disk }: Machine, { id, policies }: OwnedPod): OwnedPolicy[] {
  return policies.slice((disk.records.get(`pod-law/${id}`)?.podMetadata?.policy?.terms.version ?? 1) - 1);
}

/** Returns true if a pod should have two replicas, and two other hosts remain eligible for it. They may be down or full. */
export function hasTwoHeirs(world: World, host: Machine, pod: OwnedPod): boolean {
  if (parameterRangesOf(world)[0].podCopies < 2) return false;
  const policies = policiesKnownTo(host, pod);
  const mayNeedKey = pod.policies.some(({ document }) => document.terms.policy.encryptionRequired);
  const heirs = world.machines.filter(
    (other) =>
      isKnownToStay(world, host, other) &&
      policies.every((policy) => allows(policy, other.spec.region)) &&
      (other.spec.podStorage!.encryption || !mayNeedKey),
  );
  return heirs.length >= 2;
}

/** Returns true if `other` is an honest, trusted pod host that stays, and `host` has heard of it and nothing to the contrary. */
function isKnownToStay(world: World, host: Machine, other: Machine): boolean {
  const { spec, peer, cluster, adversary } = other;
  if (other === host || cluster !== host.cluster || spec.podStorage === null || adversary !== null)
    return false;
  if (!isMemberOnDisk(world, other) || isHandingOver(world, other) || knowsGone(host, peer)) return false;
  const { isKnown, reply } = viewOf(host, peer);
  const disks = host.disk.records.get('pods')?.knownHosts?.majority?.set?.disks ?? [];
  if (!isKnown && !disks.some((one) => one.host === peer && isCounted(one))) return false;
  const level = Math.min(
    reply?.trust ?? spec.claimedTrust,
    spec.attestedTrust,
    ceilingKnownTo(world, host, peer),
  );
  return level >= COMMUNITY && reply?.isLeaving !== true;
}

/** Describes why a host's handover may leave a pod with one replica in the cluster, or returns null (R6.1-9). */
export function findShortHandover(world: World, host: Machine): string | null {
  const { podOwners } = world;
  const { disk, spec, cluster } = host;
  const hasLeft = affiliationOnDisk(host)?.hasLeft === true;
  for (const pod of podOwners.pods) {
    if (podOwners.clusterOf(pod.owner) !== cluster || pod.certifiedUs < Infinity) continue;
    if (hasLeft && disk.records.has(`pod/${pod.id}`))
      return `${spec.name} had left without handing over pod ${pod.name}`;
    // An erased replica leaves its counters behind.
    const wasHeld = disk.records.has(`pod/${pod.id}`) || disk.records.has(`pod-past/${pod.id}`);
    if (wasHeld && !hasTwoHeirs(world, host, pod))
      return `${spec.name} had no second host to hand pod ${pod.name} to`;
  }
  return null;
}

/** A result of `findShortHandover`, and when it last applied. */
export interface ShortHandover {
  readonly cause: string;
  readonly atUs: number;
}

/** A reason why these pods may have had their only lasting replica on a host that lost data. */
export interface LoneReplicas {
  readonly cause: string;
  readonly pods: readonly OwnedPod[];
}

/**
 * Lists why writes that were on two disks may have been only on `lost`. A host in a forbidden region erases its
 * replica as soon as one other host has it. Events before `sinceUs` count only if too few hosts remain.
 */
export function findLoneReplicas(
  world: World,
  hosts: readonly Machine[],
  lost: Machine,
  handovers: ReadonlyMap<Machine, ShortHandover>,
  sinceUs: number,
): LoneReplicas[] {
  const { podOwners } = world;
  const pods = podOwners.pods.filter(({ owner }) => podOwners.clusterOf(owner) === lost.cluster);
  const found: LoneReplicas[] = [];
  for (const host of hosts.filter((one) => one !== lost)) {
    if (hadAdversary(world, (one) => one === host, REPLICA_ATTACKS))
      found.push({ cause: `${host.spec.name} had become Byzantine`, pods });
    const handover = handovers.get(host);
    if (handover !== undefined && handover.atUs >= sinceUs) found.push({ cause: handover.cause, pods });
  }
  const moved = pods.filter(({ policies }) =>
    policies.slice(1).some((policy, i) => {
      const staying = hosts.filter((host) => mayStore(host, policy));
      const excluded = hosts.filter((host) => mayStore(host, policies[i]) && !staying.includes(host));
      if (excluded.length === 0 || !staying.includes(lost)) return false;
      if (staying.filter((host) => !isHandingOver(world, host)).length < 2) return true;
      return policy.inForceUs >= sinceUs && excluded.some(({ spec }) => !allows(policy, spec.region));
    }),
  );
  for (const pod of moved)
    found.push({ cause: `a new policy had moved pod ${pod.name} off another host`, pods: [pod] });
  return found;
}

export function mayStore({ spec }: Machine, policy: OwnedPolicy): boolean {
  return (
    allows(policy, spec.region) &&
    (spec.podStorage!.encryption || !policy.document.terms.policy.encryptionRequired)
  );
}

/** Returns true if a cluster's pod hosts may lack a majority, because half of the disks that count are lost or absent. */
export function mayLackMajority(
  { machines }: World,
  cluster: number,
  isPresent = ({ isUp }: Machine): boolean => isUp,
): boolean {
  return machines.some((machine) => {
    const disks =
      machine.cluster === cluster && isPresent(machine) ? (majorityOn(machine)?.set?.disks ?? []) : [];
    const missing = disks.filter((one) => {
      const host = machines[one.host];
      return (
        !isRetired(one) && (host === undefined || !isPresent(host) || majorityOn(host)?.disk !== one.disk)
      );
    });
    const intact = disks.filter((one) => isCounted(one) && !missing.includes(one));
    return missing.length > 0 && missing.length >= intact.length;
  });
}

/**
 * Returns true if a pod may be refused as a new one: one of these hosts lacks its record, and the cluster's owners have more
 * pods than the smallest share of the limit. `pod-limits` judges each such refusal.
 */
export function mayExceedPodLimit(world: World, { id }: OwnedPod, hosts: readonly Machine[]): boolean {
  const [{ maxPods, strangerStoragePpm }] = parameterRangesOf(world);
  const share = Math.min(1 / 2, strangerStoragePpm / 1_000_000);
  return (
    world.podOwners.pods.length > share * maxPods &&
    hosts.some(({ disk }) => !disk.records.under('pod-law', id))
  );
}

/** After this time, every node rejects requests from before a disk loss as expired. */
export const OLD_REQUESTS_US = 91_000_000;

/** Returns true if hosts with wiped or new disks may be waiting for policies, and so accept no data and grant no leases. */
export function mayLackPolicies(world: World, cluster: number, there: readonly Machine[]): boolean {
  const hosts = podHostsOf(world, cluster);
  const present = hosts.filter((host) => there.includes(host));
  const isAnyAbsent = present.length < hosts.length;
  if (isAnyAbsent && hosts.some((host) => hasLostData(host, world.nowUs - OLD_REQUESTS_US))) return true;
  // A new disk looks like a wiped one, and a seed that is not a member could be a pod host with tombstones.
  const waiting = present.filter(
    (host) => hasNewDisk(world, host) && (isAnyAbsent || lacksSeed(world, host)),
  );
  return waiting.length > 0 && 2 * waiting.length >= present.length;
}

/** Returns true if a host has stored no metadata yet, and requests from before its last boot may still arrive. */
function hasNewDisk({ stepper }: World, host: Machine): boolean {
  return (
    !host.disk.records.get('pods')?.knownHosts?.seenWallUs && stepper.clockOf(host).monoUs < OLD_REQUESTS_US
  );
}

function lacksSeed(world: World, { node }: Machine): boolean {
  // In checking mode, each node has its own numbers for its peers.
  const machineOf = (peer: number): Machine => world.machines[world.identities.peerOf(node.pure.idOf(peer))];
  return node.given.seeds.some(({ peer }) => peer !== null && !isMemberOnDisk(world, machineOf(peer)));
}

export function majorityOn({ disk }: Machine): StoredHostSet | null {
  return disk.records.get('pods')?.knownHosts?.majority ?? null;
}
