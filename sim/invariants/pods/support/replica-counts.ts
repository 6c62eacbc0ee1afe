/**
 * Computes expected and actual replica counts. A host needs trust level `peer` to hold encrypted data, `community` to
 * hold plaintext, and `verified` to be the primary (R8.1-2).
 */
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, OwnedPolicy, PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { mayLackAttestations } from '../../fault-model/attestations.ts';
import { hadDiskTrouble } from '../../fault-model/history.ts';
import { isHandingOver } from '../../fault-model/pod-hosts.ts';
import { ceilingKnownTo, wasDemoted, hasFixedTrust, trustOf } from '../../trust/attested-trust.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { isCovered, OK } from '../../support/invariant.ts';
import { allows, applicablePolicies } from '../../support/pod-policies.ts';
import { COMMUNITY, PEER, VERIFIED } from '../../support/constants.ts';
import { knowsAlive, viewOf } from '../../support/host-views.ts';
import { copyOn, canRead, isBeyondRepair, stores, neededLimitOf } from '../../support/stored-data.ts';
import { REPAIR_US } from '../../fault-model/limits.ts';
import { lacksRequiredAudit } from '../../trust/audits.ts';

/**
 * Returns the last write that was acknowledged as safe, followed by the later ones that may have replaced it: fragile,
 * unconfirmed or still open. The pod must keep one of them. Without a safe write, the list is empty.
 */
export function writesSinceSafe({ requests }: OwnedPod): PodRequest[] {
  const at = requests.findLastIndex(
    ({ act, code, isFragile }) => act === 'write' && code === OK && !isFragile,
  );
  return at < 0
    ? []
    : requests.slice(at).filter((one) => one.act === 'write' && one.content !== null && !isRefused(one));
}

/** Returns true for a definite error, i.e. any error except UNKNOWN_OUTCOME (11) and INTERNAL (12). */
export function isRefused({ code }: PodRequest): boolean {
  return code > OK && code !== 11 && code !== 12;
}

interface Copies {
  readonly holders: number;
  readonly least: number;
  /** Eligible hosts that may have no room for the pod. */
  readonly unfit: number;
}

/** Counts the hosts that have one of `writes`, and those that must. Null during a policy change, or if only hosts outside `asked` have one. */
export function countCopies(
  world: World,
  asked: readonly Machine[],
  pod: OwnedPod,
  writes: readonly PodRequest[],
): Copies | null {
  const cluster = world.podOwners.clusterOf(pod.owner);
  const [policy, ...others] = applicablePolicies(world, pod);
  if (others.length > 0) return null;
  const { encryptionRequired } = policy.document.terms.policy;
  const sizeBytes = neededLimitOf(world, pod);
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
  // A host outside `asked` may still hold a replica, which counts towards the total.
  // So does a damaged replica, whose repair `unrepairedDamage` checks.
  const holders = allowed.filter((host) => writes.some((write) => canRead(world, [host], write, stores)));
  if (
    isBeyondRepair(
      world,
      pod,
      allowed.filter((host) => asked.includes(host)),
    )
  )
    return null;
  if (holders.length > 0 && !holders.some((host) => asked.includes(host))) return null;
  const versions = holders.flatMap((host) => copyOn(host, pod.id)?.versions ?? []);
  // No other host accepts plaintext that was written while the owner was encrypting the pod.
  if (encryptionRequired && versions.some(({ content: { keyId } }) => keyId === 0)) return null;
  // Hosts without encryption cannot use versions that were encrypted under an earlier policy.
  const hasSealed = versions.some(({ content: { keyId } }) => keyId !== 0);
  const sinceUs = world.nowUs - REPAIR_US - retryUsOf(world);
  const eligible = allowed.filter(
    (host) =>
      asked.includes(host) &&
      !world.faultModel.space.lacks(host, pod, 'replica', sinceUs) &&
      !isHandingOver(world, host) &&
      host.spec.podStorage!.maxPodBytes >= sizeBytes &&
      (host.spec.podStorage!.encryption || !hasSealed),
  ).length;
  const [{ podCopies }] = parameterRangesOf(world);
  // A `peer` host may hold encrypted data without its key, and still counts as a replica (R8.1-2).
  const keyless = world.machines.filter(
    (host) =>
      encryptionRequired &&
      trustOf(world, host.peer) === PEER &&
      copyOn(host, pod.id)?.versions.some((one) =>
        writes.some(({ person, n }) => one.writer === person && one.n === n),
      ),
  ).length;
  const unfit = allowed.filter((host) => asked.includes(host)).length - eligible;
  return { holders: holders.length, least: Math.min(podCopies - keyless, eligible), unfit };
}

/** Returns the live hosts that this host has recently heard from and that may hold a replica; none during a policy change. */
export function findEligibleHosts(
  world: World,
  machine: Machine,
  pod: OwnedPod,
  others: readonly Machine[],
): Machine[] {
  const sinceUs = world.stepper.clockOf(machine).monoUs - 2 * parameterRangesOf(world)[0].podRenewUs;
  const [policy, ...doubtful] = applicablePolicies(world, pod);
  if (doubtful.length > 0) return [];
  return others.filter((other) => {
    const { isUp, pauses, spec, peer, adversary } = other;
    const isTrusted =
      Math.min(spec.claimedTrust, spec.attestedTrust) >= COMMUNITY && !mayLackAttestations(world, other);
    const isFit = isTrusted && allows(policy, spec.region) && spec.podStorage!.encryption;
    const { reply, receivedUs } = viewOf(machine, peer);
    const isThere = isUp && pauses === 0 && knowsAlive(machine, peer);
    // An adversary may claim another region, and loses trust once it is detected.
    const isKnown =
      reply?.isLeaving === false &&
      reply.isQuarantined !== true &&
      receivedUs > sinceUs &&
      allows(policy, reply.region) &&
      ceilingKnownTo(world, machine, peer) >= COMMUNITY &&
      ((adversary === null && !wasDemoted(world, other)) || reply.trust >= COMMUNITY);
    return isThere && isFit && isKnown && !mayHaveDeclined(world, other, pod);
  });
}

/** Returns true if a host has lately had no room for the pod, or a full or stalled disk (R3-9). */
export function mayHaveDeclined(world: World, host: Machine, pod: OwnedPod): boolean {
  if (host.spec.podStorage!.maxPodBytes < neededLimitOf(world, pod)) return true;
  const sinceUs = world.nowUs - retryUsOf(world);
  return world.faultModel.space.lacks(host, pod, 'write', sinceUs) || hadDiskTrouble(world, host, sinceUs);
}

/** Returns how long a host that had no space for a replica may be skipped. */
function retryUsOf(world: World): number {
  return parameterRangesOf(world)[1].podRepairAfterUs;
}

/** Returns true if a host is honest and its trust level cannot change during the run. */
export function isKnown(world: World, { peer, adversary }: Machine): boolean {
  return adversary === null && hasFixedTrust(world, peer);
}

/** Returns true if a replica in the host's region counts towards acknowledging a write (R6.1-1). */
export function isDurable(policy: OwnedPolicy, { spec }: Machine): boolean {
  const { crossBorderAllowed, requiredRegion } = policy.document.terms.policy;
  const isRequired =
    !crossBorderAllowed || requiredRegion === null || isCovered(spec.region, [requiredRegion]);
  return isRequired && allows(policy, spec.region);
}

/** Returns true if the host's region, present trust level and encryption support allow it to be the primary (R6.1-6). */
export function mayBePrimary(world: World, policy: OwnedPolicy, host: Machine): boolean {
  const { podStorage, claimedTrust, attestedTrust } = host.spec;
  const isSealing = !policy.document.terms.policy.encryptionRequired || podStorage?.encryption === true;
  const level = Math.min(claimedTrust, attestedTrust, ceilingKnownTo(world, host, host.peer));
  return isDurable(policy, host) && isSealing && level >= VERIFIED && !lacksRequiredAudit(world, host);
}
