/** Decides which pod requests must succeed in a healthy cluster, from the true policies, consents and disks. */
import { POD_CONSENT, POD_DELETE, POD_READ, POD_RULE, POD_WRITE } from '../../../../core/schema/kinds.ts';
import { expectBody } from '../../../../core/kernel/payload.ts';
import type { OwnedPod, OwnedPolicy } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { trustOf } from '../../trust/attested-trust.ts';
import { CLOCKS_APART_US, parameterRangesOf } from '../../support/node-conditions.ts';
import { OK } from '../../support/invariant.ts';
import { isDurable, isKnown, mayBePrimary } from '../support/replica-counts.ts';
import { isSeenBy, latestOf } from '../support/record-order.ts';
import { allows, isHold, applicablePolicies } from '../../support/pod-policies.ts';
import type { StableHosts } from './stable-hosts.ts';
import { COMMUNITY } from '../../support/constants.ts';
import { mayBeLocked, mayBeSuspended } from '../../fault-model/restrictions.ts';
import { mayExceedPodLimit } from '../../fault-model/pod-hosts.ts';
import {
  copyOn,
  policiesOn,
  hasLostChunk,
  isBeyondRepair,
  storesIntact,
  bytesOf,
  isSameDot,
} from '../../support/stored-data.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';
import { hadPodImpediment } from '../../fault-model/impediments.ts';
import { hadOrder } from '../../fault-model/orders.ts';

const AGENT_USE = 1;
/** A limit on open requests at or below this number may really be reached, which excuses a rejection. */
export const FEW_REQUESTS = 64;
/** Below these counts, a host has room for one more concurrent version, version or receipt. */
const MOST_SIBLINGS = 7;
const MOST_VERSIONS = 250;
const MOST_RECEIPTS = 100;
/** Below these counts, a host has room for another consent record: proposals, proposals per proposer, and withdrawals. */
const MOST_MATTERS = 15;
const MOST_OF_ONE = 3;
const MOST_WITHDRAWALS = 30;
/** An expired consent record takes up space for this long. */
const KEPT_US = 2 * CLOCKS_APART_US + 30_000_000;

/** A pod request accepted by a gateway or a compute node. */
export interface PodOperation {
  readonly gateway: Machine;
  readonly pod: OwnedPod;
  readonly kind: number;
  readonly origin: number;
  readonly body: unknown;
  readonly atUs: number;
}

/** Returns true if the request must succeed unless the hosts have a bug. */
export function isDue(world: World, operation: PodOperation, stable: Omit<StableHosts, 'sinceUs'>): boolean {
  const { pod, kind, atUs } = operation;
  const { policies } = pod;
  if (mayBeLocked(world, userOf(operation), atUs)) return false;
  if (mayExceedPodLimit(world, pod, stable.up)) return false;
  const isRestrictable = kind === POD_RULE || (kind === POD_READ && operation.origin !== pod.owner);
  if (isRestrictable && mayBeSuspended(world, pod, atUs)) return false;
  if (kind === POD_DELETE) return stable.isWhole && !policies.some(isHold);
  const policy = policies[policies.length - 1];
  const isDamaged = kind === POD_READ ? hasLostChunk : isBeyondRepair;
  if (pod.deletedUs < Infinity || mayBeExpired(world, pod) || isDamaged(world, pod, stable.up)) return false;
  // An owner encrypts a plaintext pod in several steps, during which it is not replicated.
  if (policies.some((one) => isSealed(one) !== isSealed(policy))) return false;
  if (!stable.up.every((host) => isKnown(world, host))) return false;
  const able = stable.up.filter((host) => mayCount(world, policy, host));
  if (kind === POD_RULE) return able.length > 0;
  if (policy.inForceUs > atUs || applicablePolicies(world, pod).length > 1) return false;
  if (kind === POD_WRITE)
    return hasRoom(world, operation, stable.up) && isWriteDue(world, operation, policy, stable.up, able);
  const isWritten = pod.requests.some(
    ({ act, code, endedUs }) => act === 'write' && code === OK && endedUs < atUs,
  );
  // Data that was only on a lost disk reappears only with the next write.
  const mayBeNew = stable.up.some((one) => hasLostData(one)) && isWrittenSince(pod, atUs);
  if (!isWritten || mayBeNew || !stable.up.some((host) => canGive(host, operation))) return false;
  if (kind === POD_CONSENT) return isConsentDue(world, operation, stable.up);
  return kind === POD_READ && isReadDue(world, operation, policy, stable.up);
}

/** Returns the person whom an operation serves. A compute node reads for the user who obtained the owner's consent. */
function userOf(operation: PodOperation): number {
  const { kind, origin, gateway } = operation;
  if (kind !== POD_READ || origin !== gateway.peer) return origin;
  return expectBody(operation, POD_READ).permission?.proposal.terms.proposer ?? origin;
}

function isWrittenSince({ requests }: OwnedPod, sinceUs: number): boolean {
  return requests.some(({ act, code, endedUs }) => act === 'write' && (code < 0 || endedUs >= sinceUs));
}

function isSealed({ document }: OwnedPolicy): boolean {
  return document.terms.policy.encryptionRequired;
}

/** Returns true if a replica on this host counts towards acknowledging a write. */
function mayCount(world: World, policy: OwnedPolicy, host: Machine): boolean {
  const isFit = host.spec.podStorage!.encryption || !isSealed(policy);
  return isFit && isDurable(policy, host) && trustOf(world, host.peer) >= COMMUNITY;
}

/** Returns true if the host has the replica, its policy and the key of a requested version. */
function canGive(host: Machine, operation: PodOperation): boolean {
  const { id } = operation.pod;
  const copy = copyOn(host, id);
  if (copy === null || policiesOn(host, id) === null || host.disk.hasRotten) return false;
  const chunk = operation.kind === POD_READ ? expectBody(operation, POD_READ).options?.chunk : null;
  const wanted = chunk
    ? copy.versions.filter(({ dot }) => isSameDot(dot, chunk.dot))
    : latestOf(copy.versions);
  return wanted.some(({ content: { keyId } }) => keyId === 0 || storesIntact(host, keyId));
}

/** Returns true if every host has room for the whole pod plus one more write or receipt. */
export function hasRoom(world: World, { pod, kind, atUs }: PodOperation, hosts: readonly Machine[]): boolean {
  const bytes = bytesOf(world, pod) + 2 * world.scenario.pods![pod.group].sizeBytes;
  return hosts.every((host) => {
    const isFull = world.faultModel.space.lacks(host, pod, kind === POD_WRITE ? 'write' : 'replica', atUs);
    return hasFewRecords(host, pod) && !isFull && bytes <= host.spec.podStorage!.maxPodBytes;
  });
}

/** Returns true if the host's replica is well below the limits on a pod's versions and receipts. */
export function hasFewRecords(host: Machine, pod: OwnedPod): boolean {
  const { versions = [], receipts = [] } = copyOn(host, pod.id) ?? {};
  const last = pod.policies.some(isHold)
    ? versions.filter(({ dot }) => !versions.some(({ context }) => isSeenBy(context, dot)))
    : versions;
  return last.length < MOST_SIBLINGS && versions.length < MOST_VERSIONS && receipts.length < MOST_RECEIPTS;
}

function isWriteDue(
  world: World,
  { gateway }: PodOperation,
  policy: OwnedPolicy,
  up: readonly Machine[],
  able: readonly Machine[],
): boolean {
  const { crossBorderAllowed, requiredRegion } = policy.document.terms.policy;
  if (isSealed(policy) && !allows(policy, gateway.spec.region)) return false;
  const least = crossBorderAllowed && requiredRegion !== null ? 2 : 1;
  return able.length >= least && up.some((host) => mayBePrimary(world, policy, host));
}

function isReadDue(
  world: World,
  operation: PodOperation,
  policy: OwnedPolicy,
  up: readonly Machine[],
): boolean {
  const { gateway, pod, origin, atUs } = operation;
  const { permission, use, isResultEncrypted, options } = expectBody(operation, POD_READ);
  const isExposed = use === AGENT_USE && isResultEncrypted !== true;
  if (!allows(policy, gateway.spec.region)) return false;
  if (origin === pod.owner) return true;
  // Models read only versions of one chunk.
  if (!options && pod.requests.some(({ chunks }) => chunks.length > 0)) return false;
  if (permission === null || (isExposed && isSealed(policy)) || !hasRoom(world, operation, up)) return false;
  // The version named in a receipt may be overwritten before the receipt is durable.
  if (isWrittenSince(pod, atUs)) return false;
  const { proposal, pattern, decided } = permission;
  const isAfter =
    pattern === null
      ? (decided?.version ?? 0) > pod.revokedTo
      : pod.revokedTo === 0 || pattern.terms.number === pod.revokedTo;
  const flow = world.consentFlows.flowOf(proposal.signature);
  if (flow === undefined)
    return (
      isAfter &&
      pod.requests.some(
        (one) =>
          one.isConsented &&
          one.kind === POD_READ &&
          expectBody(one, POD_READ).permission?.proposal.signature === proposal.signature,
      )
    );
  const endsWallUs = Math.min(
    proposal.terms.untilWallUs,
    pattern?.terms.untilWallUs ?? Infinity,
    decided?.untilWallUs ?? Infinity,
  );
  const isTakenBack = flow.withdrawAskedUs < Infinity || flow.rounds.some(({ veto }) => veto !== null);
  if (!isAfter || isTakenBack || WALL_EPOCH_US + world.nowUs + CLOCKS_APART_US / 2 >= endsWallUs)
    return false;
  return flow.wanted.uses === 0 || isFirstUse(world, pod, proposal.terms.proposer, up);
}

/**
 * Returns true if this is the reader's first use and all hosts are up. A grant's limited uses are divided among the
 * hosts, so otherwise no reachable host may have a use left.
 */
function isFirstUse(world: World, pod: OwnedPod, reader: number, up: readonly Machine[]): boolean {
  const hosts = world.machines.filter(
    ({ cluster, spec }) => cluster === up[0].cluster && spec.podStorage !== null,
  );
  if (pod.policies.length > 1 || up.length < hosts.length) return false;
  if (hadPodImpediment(world, up[0].cluster, 0) || hosts.some((host) => hadOrder(world, host, ['leave'])))
    return false;
  const receipts = [...pod.log, ...hosts.flatMap((host) => copyOn(host, pod.id)?.receipts ?? [])];
  return receipts.every((receipt) => receipt.reader !== reader);
}

/** Only owners and proposers are guaranteed service. A host may not yet know another requester as a delegate. */
function isConsentDue(world: World, operation: PodOperation, up: readonly Machine[]): boolean {
  const { pod, origin } = operation;
  const { matters } = expectBody(operation, POD_CONSENT).submitted;
  const isProposing =
    matters.length > 0 && matters.every(({ proposal }) => proposal.terms.proposer === origin);
  if (origin !== pod.owner && !isProposing) return false;
  const proposers = matters.map(({ proposal }) => proposal.terms.proposer);
  return up.every((host) => policiesOn(host, pod.id) !== null) && hasConsentRoom(world, pod, proposers);
}

/** Returns true if a pod's consent log has room for a withdrawal, and for a proposal from each of these people. */
export function hasConsentRoom(world: World, pod: OwnedPod, proposers: readonly number[]): boolean {
  const flows = world.consentFlows.all.filter((flow) => flow.pod === pod);
  const open = flows.filter(({ wanted }) => wanted.untilWallUs + KEPT_US > WALL_EPOCH_US + world.nowUs);
  const isMany = proposers.some(
    (one) => open.filter(({ proposer }) => proposer === one).length > MOST_OF_ONE,
  );
  return !isMany && open.length <= MOST_MATTERS && flows.length <= MOST_WITHDRAWALS;
}

/** Returns true if a change may have to wait for the leases of hosts that are down, or of models that were served the pod. */
export function mayWaitForLeases(
  world: World,
  { pod, kind, atUs }: PodOperation,
  { isWhole, up }: StableHosts,
): boolean {
  if (kind === POD_WRITE || kind === POD_READ) return false;
  // A host that has restarted does not know what it served before.
  const [, { podLeaseUs }] = parameterRangesOf(world);
  if (up.some(({ startCount, anchorUs }) => startCount > 1 && atUs < anchorUs + podLeaseUs)) return true;
  return !isWhole || world.consentFlows.all.some((flow) => flow.pod === pod && flow.wanted.use !== 0);
}
