/** Says when a pod's replicas need not be repaired, moved or dropped. */
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { OwnedPod } from '../../people/pods/owned-pod.ts';
import type { World } from '../../world/world.ts';
import { CLOCKS_APART_US, parameterRangesOf, SECOND_US } from '../support/node-conditions.ts';
import { endOf } from '../support/pod-policies.ts';
import type { Machine } from '../../world/machine.ts';
import {
  copyOn,
  isBeyondRepair,
  partsOf,
  neededLimitOf,
  bytesOf,
  storedVersionsOf,
  policiesOn,
} from '../support/stored-data.ts';
import { isAvailableHost } from './recovery.ts';
import { mayStore } from './pod-hosts.ts';
import { hadWrongClock } from './clock-jumps.ts';

/** Maximum difference between wall clocks before any clock fault. */
const SLACK_US = 1_000_000;

/** Returns true if some host may consider the pod expired under any of its policies. */
export function mayBeExpired(world: World, { policies }: Pick<OwnedPod, 'policies'>): boolean {
  const apartUs = hadWrongClock(world, undefined, world.nowUs) ? CLOCKS_APART_US : SLACK_US;
  return policies.some(({ document }) => WALL_EPOCH_US + world.nowUs + apartUs >= endOf(document));
}

export function hostsOf({ machines, podOwners }: World, { owner }: OwnedPod): Machine[] {
  const cluster = podOwners.clusterOf(owner);
  return machines.filter((machine) => machine.cluster === cluster && machine.spec.podStorage !== null);
}

function hasMixedEncryption({ policies }: OwnedPod): boolean {
  return new Set(policies.map(({ document }) => document.terms.policy.encryptionRequired)).size > 1;
}

/** Returns true if no holder has an intact record, key or chunk. It cannot be handed over, so no replica is dropped. */
function isLost(world: World, holders: readonly Machine[], pod: OwnedPod): boolean {
  const { id } = pod;
  const isCorrupt = holders.length > 0 && holders.every(({ disk }) => disk.isRotten(`pod/${id}`));
  if (isCorrupt || isBeyondRepair(world, pod, holders)) return true;
  const isKept = (keyId: number): boolean => keyId === 0 || holders.some(({ disk }) => disk.keys.has(keyId));
  return holders.some((host) => copyOn(host, id)?.versions.some(({ content }) => !isKept(content.keyId)));
}

/** Returns true if the pod's versions, e.g. under a legal hold, exceed a holder's size limit. Its replicas cannot converge. */
export function isTooLarge(world: World, holders: readonly Machine[], pod: OwnedPod): boolean {
  const bytes = neededLimitOf(world, pod);
  return holders.some(({ spec }) => spec.podStorage!.maxPodBytes < bytes);
}

/** Returns true if the host may refuse the pod's versions, because it lacks the space or the pod is too large for it. */
export function mayLackRoom(world: World, host: Machine, pod: OwnedPod): boolean {
  return world.faultModel.space.lacks(host, pod, 'replica') || isTooLarge(world, [host], pod);
}

/** Returns the longest time between two scrubs of a chunk. A host reads at most 50 chunks a second, and rests 20 times as long. */
export function scrubCycleUs(world: World): number {
  const [{ podScrubBytes }, { podScrubUs }] = parameterRangesOf(world);
  const parts = world.podOwners.pods.flatMap((pod) => partsOf(storedVersionsOf(world, pod)));
  const bytes = world.podOwners.pods.reduce((sum, pod) => sum + bytesOf(world, pod), 0);
  const passUs = Math.max(parts.length / 50, bytes / podScrubBytes) * SECOND_US;
  return Math.max(podScrubUs, 20 * passUs) + 2 * passUs;
}

/** Returns true if a pod is deleted, may have expired, or has changed between plaintext and encrypted storage. */
export function needsNoRepair(world: World, pod: OwnedPod): boolean {
  return pod.deletedUs < Infinity || hasMixedEncryption(pod) || mayBeExpired(world, pod);
}

/** Returns true if every host is available, those that the policy allows have the space, and these holders have all that they must hand over. */
export function canMoveReplicas(
  world: World,
  pod: OwnedPod,
  holders: readonly Machine[],
  core: readonly Machine[],
): boolean {
  const isFull = (host: Machine): boolean =>
    mayStore(host, pod.policies.at(-1)!) && world.faultModel.space.lacks(host, pod, 'replica');
  return (
    hostsOf(world, pod).every((host) => isAvailableHost(world, host, core) && !isFull(host)) &&
    !isLost(world, holders, pod) &&
    !isTooLarge(world, holders, pod) &&
    !holders.some((host) => hasRefusedPlaintext(host, pod))
  );
}

/** Once the policy requires encryption, no host accepts plaintext versions, so a host cannot hand them over. */
function hasRefusedPlaintext(host: Machine, { id }: OwnedPod): boolean {
  return (
    policiesOn(host, id)?.policy?.terms.policy.encryptionRequired === true &&
    (copyOn(host, id)?.versions ?? []).some(({ content }) => content.keyId === 0)
  );
}

/**
 * Omits the holders that may keep a surplus replica for an unfinished upload. They get no new versions, and drop the
 * replica when the upload expires, which `versions-whole` checks.
 */
export function withoutStandIns(
  world: World,
  pod: OwnedPod,
  holders: readonly Machine[],
): readonly Machine[] {
  if (holders.length <= parameterRangesOf(world)[0].podCopies) return holders;
  return holders.filter(({ node }) => !node.pods?.entries.get(pod.id)?.staged?.uploads.length);
}

/** Returns when the hosts must have begun to move a pod that a new policy forbids them to serve (R6.1-9). */
export function handoverDueUs(world: World, pod: OwnedPod): number {
  const { policies } = pod;
  const hosts = hostsOf(world, pod);
  const moving = policies.findLast(
    (policy, i) => i > 0 && hosts.some((host) => mayStore(host, policies[i - 1]) && !mayStore(host, policy)),
  );
  return (moving?.inForceUs ?? -Infinity) + parameterRangesOf(world)[1].podRepairUs;
}
