import type { PodTransfers, PodWorkload, ResolvedConsent, ResolvedPods } from './resolved-pods.ts';
import type { ResolvedWorkload, ResolvedNode } from '../resolved.ts';
import type { AgentWorkload } from '../agents/resolved-agents.ts';
import { writeDuration, writeRate, writeShare, writeSize } from '../../../formats/write-quantities.ts';
import { TRUST_LEVELS } from '../base/domain-fields.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';

/** Converts pod usage settings back to fields of a `pods` entry. This is the inverse of `resolve-pods.ts`. */
export function writePodWorkload({
  visitsPpm,
  intrusionsPpm,
  secondDevicePpm = 0,
  againPpm = 0,
  meanwhilePpm = 0,
  consent,
}: PodWorkload): object {
  return {
    visits: writeShare(visitsPpm),
    intrusions: writeShare(intrusionsPpm),
    secondDevice: writeShare(secondDevicePpm),
    again: writeShare(againPpm),
    meanwhile: writeShare(meanwhilePpm),
    ...(consent === undefined ? {} : { consent: writeConsent(consent) }),
  };
}

export function writePodTransfers({ chunkBytes, abandonedPpm }: PodTransfers): object {
  return { chunk: writeSize(chunkBytes), abandoned: writeShare(abandonedPpm) };
}

function writeConsent(consent: ResolvedConsent): object {
  const { withinUs, uses, lastsUs, vetoedPpm = 0 } = consent;
  const shares = {
    clarified: consent.clarifiedPpm,
    rejected: consent.rejectedPpm,
    modified: consent.modifiedPpm,
    deferred: consent.deferredPpm,
    standing: consent.standingPpm,
    delegated: consent.delegatedPpm,
    emergency: consent.emergencyPpm,
    withdrawn: consent.withdrawnPpm,
    vetoed: vetoedPpm,
  };
  return {
    ...Object.fromEntries(Object.entries(shares).map(([name, ppm]) => [name, writeShare(ppm)])),
    within: writeDuration(withinUs),
    ...(uses === undefined ? {} : { uses }),
    ...(lastsUs === undefined ? {} : { lasts: writeDuration(lastsUs) }),
  };
}

export function writeRequestWorkload({
  meanGapUs,
  deadlineUs,
}: Pick<ResolvedWorkload, 'meanGapUs' | 'deadlineUs'>): object {
  return { rate: writeRate(meanGapUs), deadline: writeDuration(deadlineUs) };
}

export function writeAgentWorkload({
  meanGapUs,
  stoppedPpm,
  revokedPpm,
  budgetTokens,
  budgetUs,
  encryptResults,
}: AgentWorkload): object {
  return {
    ...(meanGapUs === undefined ? {} : { rate: writeRate(meanGapUs) }),
    ...(stoppedPpm === undefined ? {} : { stopped: writeShare(stoppedPpm) }),
    ...(revokedPpm === undefined ? {} : { revoked: writeShare(revokedPpm) }),
    ...(budgetTokens === undefined ? {} : { tokens: budgetTokens }),
    ...(budgetUs === undefined ? {} : { time: writeDuration(budgetUs) }),
    ...(encryptResults === undefined ? {} : { encryptResults }),
  };
}

/** Converts a group of owners to a `pods` entry. `writePodWorkload` supplies the remaining optional fields. */
export function writeOwners(owners: ResolvedPods): object {
  const [policy, ...policies] = owners.policies.map(writePolicy);
  const { chunkBytes, abandonedPpm = 0 } = owners;
  return {
    in: owners.cluster,
    people: owners.people,
    each: owners.each,
    size: writeSize(owners.sizeBytes),
    ...(chunkBytes === undefined ? {} : writePodTransfers({ chunkBytes, abandonedPpm })),
    rate: writeRate(owners.meanGapUs),
    from: writeDuration(owners.fromUs),
    until: writeDuration(owners.untilUs),
    home: owners.homeRegion,
    policy,
    policies,
    reads: writeShare(owners.readsPpm),
    deletes: writeShare(owners.deletesPpm),
    changes: writeShare(owners.rulesPpm),
    visits: writeShare(owners.visitsPpm),
    intrusions: writeShare(owners.intrusionsPpm),
    ...(owners.ageUs === undefined ? {} : { age: writeDuration(owners.ageUs) }),
  };
}

export function writePodHost(host: ResolvedNode): object {
  const { types, region, claimedTrust, attestedTrust, podStorage, joinsUs } = host;
  const [claims, attested] = [claimedTrust, attestedTrust].map((level) => TRUST_LEVELS[level - 1]);
  const { availableBytes, maxPodBytes, encryption } = podStorage!;
  return {
    types: [...types],
    region,
    trust: claims === attested ? attested : { claims, attested },
    podStorage: writeSize(availableBytes),
    maxPod: writeSize(maxPodBytes),
    encryption,
    ...(joinsUs === undefined ? {} : { joins: writeDuration(joinsUs) }),
  };
}

export function writePolicy(policy: DataLocationPolicy): Record<string, unknown> {
  const { allowedRegions, requiredRegion, crossBorderAllowed, encryptionRequired, retention } = policy;
  return {
    ...(allowedRegions.length === 0 ? {} : { allowed: [...allowedRegions] }),
    ...(requiredRegion === null ? {} : { required: requiredRegion }),
    ...(crossBorderAllowed ? { crossing: true } : {}),
    ...(encryptionRequired ? { sealed: true } : {}),
    ...(retention.maxDays === null ? {} : { maxDays: retention.maxDays }),
    ...(retention.legalHold ? { legalHold: true } : {}),
  };
}
