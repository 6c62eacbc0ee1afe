import { NO_CONSENT_LOG } from '../../core/pods/metadata/metadata.ts';
import type { Now } from '../../core/kernel/time.ts';
import { NO_ELIGIBLE_NODE } from '../../core/schema/outcomes.ts';
import { readClock, WALL_EPOCH_US } from '../base/clocks.ts';
import { RECOVERY_DEADLINE_US } from '../base/run-limits.ts';
import { hasLostData } from '../invariants/fault-model/history.ts';
import { mayBeRemoved } from '../invariants/pods/support/removed-hosts.ts';
import { parameterRangesOf, CLOCKS_APART_US } from '../invariants/support/node-conditions.ts';
import { findLostFromPolicies, findLostFromCopy } from '../invariants/pods/support/record-order.ts';
import { allows, applicablePolicies } from '../invariants/support/pod-policies.ts';
import { isMemberOnDisk } from '../invariants/support/written-membership.ts';
import type { Machine } from '../world/machine.ts';
import type { OwnedPod } from '../people/pods/owned-pod.ts';
import type { World } from '../world/world.ts';
import { isDurable, mayBePrimary, isKnown } from '../invariants/pods/support/replica-counts.ts';
import { ceilingKnownTo, trustOf } from '../invariants/trust/attested-trust.ts';
import { MAX_OPEN_WITHDRAWALS } from '../../core/schema/consent-documents.ts';
import { mayExceedPodLimit, mayLackPolicies } from '../invariants/fault-model/pod-hosts.ts';
import {
  copyOn,
  policiesOn,
  hasKey,
  isBeyondRepair,
  partsOf,
  storesIntact,
} from '../invariants/support/stored-data.ts';
import {
  mayBeExpired,
  hostsOf,
  isTooLarge,
  scrubCycleUs,
  needsNoRepair,
  canMoveReplicas,
  withoutStandIns,
} from '../invariants/fault-model/replicas.ts';
import { isLive, isAvailableHost } from '../invariants/fault-model/recovery.ts';

/** The minimum trust level for holding keys (R8.1-2). */
const COMMUNITY = 3;

/** Checks that deletions are certified if all pod hosts of the cluster are available (R6.2-2). */
export function uncertifiedDeletions(world: World, machines: readonly Machine[]): string[] {
  return world.podOwners.pods
    .filter(({ deletedUs, certifiedUs }) => deletedUs < Infinity && certifiedUs === Infinity)
    // A legal hold blocks the deletion (R6.1-5).
    .filter(({ policies }) => !policies.some(({ document }) => document.terms.policy.retention.legalHold))
    .filter((pod) => gatewaysOf(world, pod, machines).length > 0)
    .filter((pod) => hostsOf(world, pod).every((host) => isAvailableHost(world, host, machines)))
    .filter((pod) => !mayExceedPodLimit(world, pod, hostsOf(world, pod)))
    .filter((pod) => !namesOnlyRemovedNodes(world, pod))
    .map((pod) => `the deletion of pod ${pod.name} has not been certified`);
}

/** Returns true if the owner was told that only nodes which have been removed or have left did not confirm the deletion. */
function namesOnlyRemovedNodes(world: World, { unconfirmed }: OwnedPod): boolean {
  const isGone = (one: Machine): boolean => mayBeRemoved(world, one) && !isMemberOnDisk(world, one);
  return (
    unconfirmed.length > 0 &&
    unconfirmed.every((peer) => world.machines.some((one) => one.peer === peer && isGone(one)))
  );
}

/** Checks that an owner's latest policy takes effect if a majority of pod hosts is available (R6.1-3). */
export function pendingPolicies(world: World, machines: readonly Machine[]): string[] {
  return world.podOwners.pods.flatMap((pod) => {
    const { document, inForceUs } = pod.policies[pod.policies.length - 1];
    const last = pod.requests.findLast(({ act, toward }) => toward > 0 && act !== 'read');
    // Skip policies that no host can satisfy. The owner has received an error for those.
    if (inForceUs < Infinity || pod.deletedUs < Infinity || last?.code === NO_ELIGIBLE_NODE) return [];
    if (mayBeExpired(world, pod) || isOutOfReach(world, pod, machines)) return [];
    const hosts = hostsOf(world, pod);
    const there = hosts.filter((host) => isAvailableHost(world, host, machines));
    if (mayExceedPodLimit(world, pod, there)) return [];
    // To encrypt a pod, its owner must read it. `writes-survive` judges whether the loss of its replicas was acceptable.
    const isGone = there.every((host) => copyOn(host, pod.id) === null) || isBeyondRepair(world, pod, there);
    if (isGone && document.terms.policy.encryptionRequired) return [];
    // A legal hold preserves plaintext versions, so a policy cannot have both. The refusal's code may be UNKNOWN_OUTCOME.
    const { encryptionRequired, retention } = document.terms.policy;
    const versions = hosts.flatMap((host) => copyOn(host, pod.id)?.versions ?? []);
    if (encryptionRequired && retention.legalHold && versions.some(({ content }) => content.keyId === 0))
      return [];
    if (2 * there.length <= hosts.length || !hosts.some((host) => mayHold(host, pod))) return [];
    // A host that lost its disk may still be waiting for the policies from an unavailable host.
    const knowing = there.filter((host) => !hasLostData(host));
    if (2 * knowing.length <= hosts.length && mayLackPolicies(world, hosts[0].cluster, there)) return [];
    const isPrimary = (host: Machine): boolean =>
      mayHold(host, pod) && mayBePrimary(world, pod.policies.at(-1)!, host) && !lacksRoom(world, host, pod);
    if (last?.act === 'write' && !there.some(isPrimary)) return [];
    if (last?.act === 'write' && !mayBeSafe(world, hosts, there, pod)) return [];
    return [`policy ${document.terms.version} of pod ${pod.name} has not taken effect`];
  });
}

/** Returns true if the owner has no usable gateway. To encrypt a pod, the owner must read it through one in an allowed region. */
function isOutOfReach(world: World, pod: OwnedPod, core: readonly Machine[]): boolean {
  const { policies, requests } = pod;
  const isToRead = requests.findLast(({ toward }) => toward === policies.length)?.act === 'read';
  return !gatewaysOf(world, pod, core).some(
    ({ spec }) => !isToRead || applicablePolicies(world, pod).every((policy) => allows(policy, spec.region)),
  );
}

/** Returns the gateways that an owner can use. Pod hosts refuse what a demoted one forwards. */
function gatewaysOf(world: World, { owner }: OwnedPod, core: readonly Machine[]): Machine[] {
  const cluster = world.podOwners.clusterOf(owner);
  return core.filter(
    (one) =>
      one.cluster === cluster &&
      one.spec.types.includes('gateway') &&
      isAvailableHost(world, one, core) &&
      ceilingKnownTo(world, one, one.peer) >= COMMUNITY,
  );
}

/** A demotion outlasts the recovery phase if no node was running when the operator lifted it. */
function mayHaveKeys(world: World, host: Machine): boolean {
  return Math.min(trustOf(world, host.peer), ceilingKnownTo(world, host, host.peer)) >= COMMUNITY;
}

function mayHold({ spec, adversary }: Machine, { policies }: OwnedPod): boolean {
  const policy = policies[policies.length - 1];
  const isFit = spec.podStorage?.encryption === true || !policy.document.terms.policy.encryptionRequired;
  return adversary === null && isFit && allows(policy, spec.region);
}

function lacksRoom(world: World, host: Machine, pod: OwnedPod): boolean {
  return world.faultModel.space.lacks(host, pod, 'write') || isTooLarge(world, [host], pod);
}

/**
 * Returns true if the write that encrypts a pod can complete. The write needs two usable holders, or only one if there
 * is no other live host to wait for. If the policy requires replicas in a region, it always needs two holders there.
 */
function mayBeSafe(
  world: World,
  hosts: readonly Machine[],
  there: readonly Machine[],
  pod: OwnedPod,
): boolean {
  const policy = pod.policies[pod.policies.length - 1];
  const isAwaited = (host: Machine): boolean =>
    isLive(host) && !there.includes(host) && allows(policy, host.spec.region);
  const able = there.filter(
    (host) =>
      mayHold(host, pod) &&
      isDurable(policy, host) &&
      mayHaveKeys(world, host) &&
      !lacksRoom(world, host, pod),
  );
  const { crossBorderAllowed, requiredRegion } = policy.document.terms.policy;
  if (crossBorderAllowed && requiredRegion !== null) return able.length > 1;
  return able.length > 1 || !hosts.some(isAwaited);
}

/** Checks that the available pod hosts hold leases from each other (R6.1-3). */
export function missingLeases(world: World, machines: readonly Machine[]): string[] {
  const there = machines.filter((machine) => isAvailableHost(world, machine, machines));
  const hosts = there.filter(
    ({ node, cluster }) =>
      node.pods !== null && node.membership !== null && !mayLackPolicies(world, cluster, there),
  );
  const now: Now = { monoUs: 0, wallUs: 0 };
  return hosts.flatMap(({ node, cluster, clock, spec }) => {
    readClock(clock, world.nowUs, now);
    const { podLeaseUs } = node.config.parameters;
    return hosts
      .filter((other) => other.cluster === cluster && other.node !== node)
      .filter((other) => {
        const peerHost = node.pods!.peerHosts.get(node.pure.peerOf(world.identities.idOf(other.peer)));
        return (
          peerHost === undefined || peerHost.grantedUs < 0 || now.monoUs >= peerHost.grantedUs + podLeaseUs
        );
      })
      .map((other) => `${spec.name} has no lease from ${other.spec.name}`);
  });
}

/** Checks that a pod has no surplus replicas once all hosts are available (R6.1-6). */
export function excessReplicas(world: World, machines: readonly Machine[]): string[] {
  return world.podOwners.pods.flatMap((pod) => {
    const holders = hostsOf(world, pod).filter(({ node }) => node.pods?.entries.get(pod.id)?.copy);
    const [, { podCopies: most }] = parameterRangesOf(world);
    const isSurplus = withoutStandIns(world, pod, holders).length > most;
    return isSurplus && canMoveReplicas(world, pod, holders, machines)
      ? [`pod ${pod.name} has ${holders.length} replicas, expected at most ${most}`]
      : [];
  });
}

/** Checks that replicas and keys have left forbidden regions, and that eligible holders have the keys (R6.1-4, R6.1-6). */
export function misplacedReplicas(world: World, machines: readonly Machine[]): string[] {
  return world.podOwners.pods.flatMap((pod) => {
    const { policies, id, name } = pod;
    const policy = policies[policies.length - 1];
    if (policy.inForceUs === Infinity || needsNoRepair(world, pod)) return [];
    const hosts = hostsOf(world, pod);
    const holders = hosts.filter((host) => copyOn(host, id) !== null);

    const isAstray = (host: Machine): boolean =>
      !allows(policy, host.spec.region) && (holders.includes(host) || hasKey(host, pod));
    const lacksKey = (host: Machine): boolean =>
      allows(policy, host.spec.region) &&
      mayHaveKeys(world, host) &&
      copyOn(host, id)!.versions.some(({ content: { keyId } }) => keyId !== 0 && !host.disk.keys.has(keyId));
    const wrong = [
      ...hosts
        .filter(isAstray)
        .map(({ spec }) => `pod ${name} is still stored on ${spec.name}, which its policy forbids`),
      ...holders
        .filter(lacksKey)
        .map(({ spec }) => `${spec.name} holds pod ${name} but lacks some of its keys`),
    ];
    if (wrong.length === 0 || !canMoveReplicas(world, pod, holders, machines)) return [];

    const places = hosts.filter((host) => mayHold(host, pod) && mayHaveKeys(world, host));
    const fit = places.filter((host) => !isTooLarge(world, [host], pod));
    return fit.length > 0 ? wrong : [];
  });
}

/** Checks that the available hosts agree on each pod's policy, consent log and deletion (R6.1-3, R6.2-4). */
export function divergentMetadata(world: World, machines: readonly Machine[]): string[] {
  const latestWallUs = WALL_EPOCH_US + world.nowUs + CLOCKS_APART_US;
  return world.podOwners.pods.flatMap((pod) => {
    const hosts = hostsOf(world, pod).filter(
      (host) => isAvailableHost(world, host, machines) && !host.disk.hasRotten,
    );
    return compareHosts(hosts, pod, policiesOn, (known, own) => {
      // A restored host may have only a pod's key, and an empty record for it.
      const empty = { ...known, policy: null, deletion: null, consentLog: NO_CONSENT_LOG };
      const lost = findLostFromPolicies(world, known, own ?? empty, latestWallUs);
      return lost && own === null ? 'the metadata' : lost;
    });
  });
}

/** Checks that a pod's replicas agree on its versions, receipts and use counts once all hosts are available (R6.1-6). */
export function divergentReplicas(world: World, machines: readonly Machine[]): string[] {
  return world.podOwners.pods.flatMap((pod) => {
    const hosts = hostsOf(world, pod);
    if (needsNoRepair(world, pod)) return [];
    if (applicablePolicies(world, pod).length > 1) return [];
    const stored = hosts.filter((host) => copyOn(host, pod.id) !== null);
    const holders = withoutStandIns(world, pod, stored).filter(
      (host) => mayHold(host, pod) && isKnown(world, host) && !host.disk.hasRotten,
    );
    if (!canMoveReplicas(world, pod, holders, machines) || isTooLarge(world, hosts, pod)) return [];
    return compareHosts(holders, pod, copyOn, (known, own) => findLostFromCopy(known, own!));
  });
}

/** Checks that damage is found and repaired if another available host has the part intact (R6.1-9). */
export function unrepairedDamage(world: World, machines: readonly Machine[]): string[] {
  if (!machines.some(({ disk }) => disk.hasDamage) || scrubCycleUs(world) > RECOVERY_DEADLINE_US / 2)
    return [];
  return world.podOwners.pods.flatMap((pod) => {
    const hosts = hostsOf(world, pod);
    if (needsNoRepair(world, pod)) return [];
    const there = hosts.filter((host) => isAvailableHost(world, host, machines));
    if (2 * there.length <= hosts.length) return [];
    const holders = there.filter(
      (host) => mayHold(host, pod) && isKnown(world, host) && !host.disk.hasRotten,
    );
    if (isBeyondRepair(world, pod, holders)) return [];
    const isRepairable = (host: Machine, part: string | number): boolean =>
      host.disk.isDamaged(part) && holders.some((other) => storesIntact(other, part));
    return holders
      .filter((host) =>
        partsOf(copyOn(host, pod.id)?.versions ?? []).some((part) => isRepairable(host, part)),
      )
      .map(({ spec }) => `pod ${pod.name} is still damaged on ${spec.name}`);
  });
}

/** Compares each host's record with that of the next host in a ring, which suffices to find any difference. */
function compareHosts<T>(
  hosts: readonly Machine[],
  { id, name }: OwnedPod,
  recordOn: (host: Machine, id: string) => T | null,
  findMissing: (known: T, own: T | null) => string | null,
): string[] {
  return hosts.flatMap((host, i) => {
    const next = hosts[(i + 1) % hosts.length];
    const known = recordOn(next, id);
    const missing = known === null ? null : findMissing(known, recordOn(host, id));
    return missing === null
      ? []
      : [`pod ${name}: ${host.spec.name} lacks ${missing}, which ${next.spec.name} has`];
  });
}

/** Checks that withdrawals of consent are confirmed if all pod hosts and gateways are available (R6.2-4). */
export function unconfirmedWithdrawals(world: World, machines: readonly Machine[]): string[] {
  return world.consentFlows.all.flatMap(({ pod, index, withdrawAskedUs, withdrawnUs }) => {
    if (withdrawAskedUs === Infinity || withdrawnUs < Infinity) return [];
    if (pod.deletedUs < Infinity || mayBeExpired(world, pod)) return [];
    const hosts = hostsOf(world, pod);
    const gateways = world.client.countGateways(world.podOwners.clusterOf(pod.owner));
    const isDue =
      gatewaysOf(world, pod, machines).length === gateways &&
      hosts.every((host) => isAvailableHost(world, host, machines)) &&
      hosts.some((host) => copyOn(host, pod.id) !== null) &&
      hosts.every(
        (host) => (policiesOn(host, pod.id)?.consentLog.withdrawals.length ?? 0) < MAX_OPEN_WITHDRAWALS,
      );
    return isDue ? [`the withdrawal of consent ${index + 1} for pod ${pod.name} has not been confirmed`] : [];
  });
}
