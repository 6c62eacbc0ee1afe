import { hexWord } from '../../../core/kernel/digest.ts';
import type { BodyFor } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import {
  POD_CONSENT,
  POD_DELETE,
  POD_READ,
  POD_RULE,
  POD_WRITE,
  type PodRequestKind,
} from '../../../core/schema/kinds.ts';
import { authorisationHash, understandingHash } from '../../../core/consent/consent.ts';
import { EMPTY_CONSENT_LOG, READING_USE, type Permission } from '../../../core/schema/consent-documents.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import { deletionHash, gatewayKeyConsentHash, policyHash } from '../../../core/schema/pod-documents.ts';
import type { PodPolicy } from '../../../core/schema/pod-terms.ts';
import {
  NO_CAPABLE_NODE,
  NOT_ADMITTED,
  TRUST_TOO_LOW,
  OK,
  NO_ELIGIBLE_NODE,
  UNKNOWN_OUTCOME,
} from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { chunkBytesOf, countChunks } from '../../base/pod-sizes.ts';
import { keyOfName } from '../../engine/seeds.ts';
import { forge } from './intruders.ts';
import { permit, signProposal } from '../consent/signed-consent.ts';
import type { OwnedPod, PodAction, PodRequest } from './owned-pod.ts';
import type { ResolvedConsent, ResolvedPods } from '../../scenario/pods/resolved-pods.ts';
import type { World } from '../../world/world.ts';

/** Chooses pod operations and builds their signed requests. */

/** Request timeout, and the lifetime of a consent. */
export const POD_TIMEOUT_US = 10_000_000;
export const CONSENT_US = 86_400_000_000;

export const KIND_OF_ACTION = {
  write: POD_WRITE,
  read: POD_READ,
  rule: POD_RULE,
  delete: POD_DELETE,
  log: POD_CONSENT,
} as const;

export const ALWAYS_CONSENT: ResolvedConsent = {
  clarifiedPpm: 0,
  rejectedPpm: 0,
  modifiedPpm: 0,
  deferredPpm: 0,
  standingPpm: 0,
  delegatedPpm: 0,
  emergencyPpm: 0,
  withdrawnPpm: 0,
  withinUs: 0,
};

/** Chooses the next operation on a pod from a uniform sample in ppm. */
export function chooseAction(
  pods: ResolvedPods,
  pod: OwnedPod,
  ppm: number,
): PodAction | 'visit' | 'intrude' {
  const hasWritten = pod.requests.some(
    ({ act, code }) => act === 'write' && (code === OK || code === UNKNOWN_OUTCOME),
  );
  if (!hasWritten) return 'write';
  let upTo = pods.deletesPpm;
  if (ppm < upTo) return 'delete';
  upTo += pods.rulesPpm;
  if (ppm < upTo && pod.deletedUs === Infinity) return pods.policies.length > 1 ? 'rule' : 'read';
  upTo += pods.visitsPpm;
  if (ppm < upTo) return 'visit';
  upTo += pods.intrusionsPpm;
  if (ppm < upTo) return 'intrude';
  upTo += pods.readsPpm;
  return ppm < upTo ? 'read' : 'write';
}

/**
 * Returns the next step to bring the latest policy into force. Hosts never encrypt existing data, so if the policy
 * requires encryption, the owner first reads and rewrites the pod. A failed step restarts the sequence.
 */
export function nextPolicyStep({ policies, requests }: OwnedPod): 'read' | 'write' | 'rule' {
  const isSealing = ({ document }: OwnedPod['policies'][number]): boolean =>
    document.terms.policy.encryptionRequired;
  const mayBeOpen = requests.some(({ act }) => act === 'write') && !policies.every(isSealing);
  if (!isSealing(policies[policies.length - 1]) || !mayBeOpen) return 'rule';
  const last = requests.findLast(({ toward }) => toward === policies.length);
  // No host has the pod, so there is nothing to encrypt.
  if (last?.act === 'read' && last.code === NO_CAPABLE_NODE) return 'rule';
  if (last?.code !== OK) return 'read';
  return last.act === 'read' ? 'write' : 'rule';
}

/** Returns the gateway to try first. Each earlier failure skips a gateway, which may be in a forbidden region, unreachable, demoted or removed. */
export function firstGatewayOf({ pod: { requests }, act, toward }: PodRequest): number {
  if (toward > 0) return requests.filter((one) => one.toward === toward && one.code !== OK).length;
  if (act !== 'write' && act !== 'delete') return 0;
  const refusals = act === 'write' ? [NO_ELIGIBLE_NODE] : [NOT_ADMITTED, TRUST_TOO_LOW];
  return requests.filter((one) => one.act === act && refusals.includes(one.code)).length;
}

export function signPolicy(
  { identities }: World,
  { owner, number }: OwnedPod,
  version: number,
  homeRegion: string,
  policy: DataLocationPolicy,
  ageUs = 0,
): PodPolicy {
  const written = { ...policy, allowedRegions: [...policy.allowedRegions] };
  const terms = { owner, number, version, homeRegion, policy: written, sinceWallUs: WALL_EPOCH_US - ageUs };
  return { terms, signature: identities.mint(owner, policyHash(identities, terms)) };
}

export function deadlineOf({ nowUs }: World): { timeLeftUs: number; notAfterWallUs: number } {
  return { timeLeftUs: POD_TIMEOUT_US, notAfterWallUs: WALL_EPOCH_US + nowUs + POD_TIMEOUT_US };
}

/** Gives a write its contents, which no other write has. */
export function fillWrite(request: PodRequest, group: ResolvedPods): void {
  const hash = `pod-${hexWord(keyOfName(request.pod.id))}-${hexWord(request.index)}`;
  const length = countChunks(group) - 1;
  const sizeBytes = chunkBytesOf(group);
  request.chunks = Array.from({ length }, (_, i) => ({ hash: `${hash}-${i}`, sizeBytes, keyId: 0 }));
  request.content = { hash, sizeBytes: group.sizeBytes - length * sizeBytes, keyId: 0 };
}

/** Builds a request's body, without the gateway-specific `opening`. `region` is the region of the pod's cluster. */
export function bodyOf(
  world: World,
  request: PodRequest,
  policy: PodPolicy,
  region: string,
): BodyFor<PodRequestKind> {
  const { identities } = world;
  const { act, pod, person, content, chunks, isConsented, flow, device, n } = request;
  const { owner, number, contexts, taken } = pod;
  const time = deadlineOf(world);
  switch (act) {
    case 'write': {
      const file = chunks.length === 0 ? null : { chunks: chunks.length, details: `file ${n}` };
      return { policy, content: content!, context: contexts[device], opening: null, file, ...time };
    }
    case 'read': {
      const permission =
        person === owner
          ? null
          : isConsented
            ? (flow?.permission ?? permitVisit(world, pod, person, n, region))
            : forge(world, pod, person, n, region);
      return {
        owner,
        number,
        permission,
        use: READING_USE,
        plan: '',
        region: '',
        opening: null,
        agreement: '',
        options: { chunk: null },
        ...time,
      };
    }
    case 'log':
      return { owner, number, submitted: EMPTY_CONSENT_LOG, taken, ...time };
    case 'rule':
      return { policy, ...time };
    case 'delete': {
      const signature = identities.mint(owner, deletionHash(identities, owner, number));
      return { deletion: { owner, number, signature }, knownHosts: [], ...time };
    }
  }
}

function permitVisit(
  { identities, nowUs }: World,
  { owner, id, revokedTo }: OwnedPod,
  proposer: Peer,
  number: number,
  region: string,
): Permission {
  const wallUs = WALL_EPOCH_US + nowUs;
  const untilWallUs = wallUs + CONSENT_US;
  const proposal = signProposal(identities, {
    proposer,
    number,
    round: 1,
    use: READING_USE,
    plan: '',
    purpose: 'visit',
    pods: [id],
    writtenByWallUs: untilWallUs,
    regions: [region],
    untilWallUs,
    uses: 0,
    answer: '',
  });
  return permit(identities, owner, id, proposal, wallUs, revokedTo);
}

/** For an encrypted pod, adds the owner's signed permission for this one gateway to decrypt it. */
export function withDecryptConsent(
  { identities, nowUs }: World,
  { act, person, pod }: PodRequest,
  body: BodyFor<PodRequestKind>,
  gateway: Peer,
): BodyFor<PodRequestKind> {
  const { owner, id, policies } = pod;
  const isSealed = policies.some(({ document }) => document.terms.policy.encryptionRequired);
  if (!isSealed || person !== owner || (act !== 'write' && act !== 'read')) return body;
  const proposal = gatewayKeyConsentHash(identities, id, gateway);
  const terms = { owner, proposal, authorisation: 0, untilWallUs: WALL_EPOCH_US + nowUs + CONSENT_US };
  const opening = {
    ...terms,
    understood: identities.mint(owner, understandingHash(identities, owner, proposal)),
    authorised: identities.mint(owner, authorisationHash(identities, terms)),
  };
  return { ...body, opening };
}
