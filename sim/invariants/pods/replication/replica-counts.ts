import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, OwnedPolicy, PodRequest } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { isPlain, trustOf } from '../../trust/attested-trust.ts';
import { listensTo, ownPeerOf, rangesOf } from '../../support/node-conditions.ts';
import { isCovered } from '../../invariant.ts';
import { copyOn, isSameDot } from './record-order.ts';
import { canRead } from '../policy/stored-data.ts';
import { allows, standing } from '../policy/data-residency.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';

/** What is promised of copies of a pod, and how many there are, by the world's own account. */

const OK = 0;
/** Whoever holds open data of people is worth as much (R8.1-2). */
const COMMUNITY = 3;
/** And whoever is the first of a pod as much. */
const VERIFIED = 4;
/** And who holds what is sealed as much. */
const PEER = 2;
const FEW_VERSIONS = 4;

/** The last write that was acknowledged, if nothing was written after it that may have replaced it. */
export function lastSafeWrite({ requests }: OwnedPod): PodRequest | null {
  for (let i = requests.length - 1; i >= 0; i--) {
    if (requests[i].act !== 'write' || isRefused(requests[i])) continue;
    return requests[i].code === OK && !requests[i].isFragile ? requests[i] : null;
  }
  return null;
}

/** It surely had no effect: an error that is definite. Those of which nobody knows are numbers 11 and 12 on the wire. */
export function isRefused({ code }: PodRequest): boolean {
  return code > OK && code !== 11 && code !== 12;
}

/** What a host has of a pod that takes in all that lies on disks, with what a legal hold keeps, and writes that came at the same time. */
export function bytesOf({ machines }: World, { id }: OwnedPod): number {
  const all: Version[] = [];
  // Two hosts that were apart may each have made a version of one write: both take room.
  for (const host of machines)
    for (const version of copyOn(host, id)?.versions ?? [])
      if (
        !all.some(({ dot, content }) => isSameDot(dot, version.dot) && content.hash === version.content.hash)
      )
        all.push(version);
  return all.reduce((sum, { content }) => sum + content.sizeBytes, 0);
}

interface Copies {
  readonly holders: number;
  readonly least: number;
  /** Hosts that may be given it, and may have no room for it. */
  readonly unfit: number;
}

/** On how many disks of hosts that run a write lies, and on how many it is to lie if only these are asked; null while its policy changes, or where none of them has it to give. */
export function countCopies(
  world: World,
  asked: readonly Machine[],
  pod: OwnedPod,
  { content, person, n }: PodRequest,
): Copies | null {
  const cluster = world.podOwners.clusterOf(pod.owner);
  const [policy, ...others] = standing(world, pod);
  if (others.length > 0) return null;
  const { encryptionRequired } = policy.document.terms.policy;
  const sizeBytes = bytesOf(world, pod);
  const allowed = world.machines.filter(
    ({ cluster: own, spec, isUp, pauses }) =>
      own === cluster &&
      spec.podStorage !== null &&
      isUp &&
      pauses === 0 &&
      Math.min(spec.claimedTrust, spec.attestedTrust) >= COMMUNITY &&
      allows(policy, spec.region) &&
      (spec.podStorage.encryption || !encryptionRequired),
  );
  // Who is not asked for anything may have a copy all the same, and then nobody else is to have it.
  const holders = allowed.filter((host) => canRead(world, host, content!.hash));
  if (holders.length > 0 && !holders.some((host) => asked.includes(host))) return null;
  const versions = holders.flatMap((host) => copyOn(host, pod.id)?.versions ?? []);
  // What was written open while its owner was sealing the pod nobody else takes.
  if (encryptionRequired && versions.some(({ content: { keyId } }) => keyId === 0)) return null;
  // What was sealed under an earlier policy is of no use to who keeps no keys.
  const hasSealed = versions.some(({ content: { keyId } }) => keyId !== 0);
  const eligible = allowed.filter(
    (host) =>
      asked.includes(host) &&
      !isTight(world, host) &&
      host.spec.podStorage!.maxPodBytes >= sizeBytes &&
      (host.spec.podStorage!.encryption || !hasSealed),
  ).length;
  const [{ podCopies }] = rangesOf(world);
  // A peer may hold what is sealed, and never the key to it: it has one of the places all the same (R8.1-2).
  const keyless = world.machines.filter(
    (host) =>
      encryptionRequired &&
      trustOf(world, host.peer) === PEER &&
      copyOn(host, pod.id)?.versions.some((one) => one.writer === person && one.n === n),
  ).length;
  const unfit = allowed.filter((host) => asked.includes(host)).length - eligible;
  return { holders: holders.length, least: Math.min(podCopies - keyless, eligible), unfit };
}

/** Those that are there, as a host has lately heard, and that may have a copy; none, while its policy changes. */
export function findAble(
  world: World,
  machine: Machine,
  pod: OwnedPod,
  others: readonly Machine[],
): Machine[] {
  const { node } = machine;
  const sinceUs = world.stepper.clockOf(machine).monoUs - 2 * node.config.parameters.podRenewUs;
  const [policy, ...doubtful] = standing(world, pod);
  if (doubtful.length > 0) return [];
  const sizeBytes = bytesOf(world, pod);
  return others.filter((other) => {
    const { isUp, pauses, spec, peer, adversary } = other;
    const isTrusted = Math.min(spec.claimedTrust, spec.attestedTrust) >= COMMUNITY;
    const { encryption, maxPodBytes } = spec.podStorage!;
    const isFit = isTrusted && allows(policy, spec.region) && encryption && maxPodBytes >= sizeBytes;
    const peerHost = node.pods?.peerHosts.get(ownPeerOf(world, machine, peer));
    const isThere = isUp && pauses === 0 && listensTo(world, machine, peer);
    // Who lies about its region says that it lies elsewhere, and who is found out that it is worth less.
    const isKnown =
      peerHost?.isLeaving === false &&
      peerHost.isQuarantined !== true &&
      peerHost.heardUs > sinceUs &&
      allows(policy, peerHost.region) &&
      (adversary === null || peerHost.trust >= COMMUNITY);
    return isThere && isFit && isKnown && !isTight(world, other);
  });
}

/** Whether a host is what others take it for: it does not lie, and nobody speaks for or against it. */
export function isKnown(world: World, { peer, adversary }: Machine): boolean {
  return adversary === null && isPlain(world, peer);
}

/** Whether a copy there counts before a write is acknowledged, by where a host lies (R6.1-1). */
export function isDurable(policy: OwnedPolicy, { spec }: Machine): boolean {
  const { crossBorderAllowed, requiredRegion } = policy.document.terms.policy;
  const isRequired =
    !crossBorderAllowed || requiredRegion === null || isCovered(spec.region, [requiredRegion]);
  return isRequired && allows(policy, spec.region);
}

/** Whether a host may be the first of a pod, by where it lies, what it is worth and what it declares (R6.1-6). */
export function mayLead(policy: OwnedPolicy, host: Machine): boolean {
  const { podStorage, claimedTrust, attestedTrust } = host.spec;
  const isSealing = !policy.document.terms.policy.encryptionRequired || podStorage?.encryption === true;
  return isDurable(policy, host) && isSealing && Math.min(claimedTrust, attestedTrust) >= VERIFIED;
}

/** Whether a host offers so little that it may be full at any time: less than a few versions of every pod take. */
export function isTight({ scenario }: World, { spec }: Machine): boolean {
  let bytes = 0;
  for (const { cluster, people, each, sizeBytes } of scenario.pods ?? [])
    if (cluster === spec.cluster) bytes += people * each * sizeBytes;
  return spec.podStorage!.availableBytes < FEW_VERSIONS * bytes;
}
