import { findPolicyError, type DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import { CHUNK_BYTES, MAX_CHUNKS } from '../../../core/schema/pod-version.ts';
import { leastChunkBytesOf } from '../../base/pod-sizes.ts';
import type { PodPolicyWritten, Pods } from './pods-schema.ts';
import { resolvePlaces } from '../places/resolve-places.ts';
import { checkGateway, type WorkloadContext } from '../places/workload-context.ts';
import type { ResolvedConsent, ResolvedPods } from './resolved-pods.ts';
import type { Item } from '../sections.ts';
import { NEVER_US, formatDuration } from '../../../formats/units.ts';
import { explain } from '../../../core/wording/reason.ts';

const FROM_US = 10_000_000;
const REST_US = 60_000_000;
const SIZE_BYTES = 1_000_000;
const WITHIN_US = 20_000_000;
const READS_PPM = 400_000;

/** Returns the default time at which owners stop using their pods. */
export function podsStopUs(durationUs: number): number {
  return Math.max(0, durationUs - REST_US);
}

export function resolvePods({ place, value }: Item<Pods>, town: WorkloadContext): ResolvedPods[] {
  if (value === null || value.people === 0 || value.each === 0 || value.rate === NEVER_US) return [];
  const { problems, clusters, nodes, durationUs } = town;
  const names = resolvePlaces(value.in, place.at('in'), clusters, problems);
  names.forEach((name) => checkGateway(name, place.at('in'), value.in, town));
  const fromUs = value.from ?? FROM_US;
  const untilUs = value.until ?? podsStopUs(durationUs);
  if (fromUs >= untilUs)
    problems.add(
      place,
      `pods would be used from ${formatDuration(fromUs)} until ${formatDuration(untilUs)}`,
      '"from" before "until"',
      'by default, "until" is one minute before the end of the run',
    );
  const { reads = READS_PPM, deletes = 0, changes = 0, visits = 0, intrusions = 0 } = value;
  if (reads + deletes + changes + visits + intrusions > 1_000_000)
    problems.add(
      place,
      'reads, deletes, changes, visits and intrusions add up to more than 100%',
      'at most 100% in total',
    );
  checkConsent({ place, value }, town);
  const sizeBytes = value.size ?? SIZE_BYTES;
  if (value.chunk !== undefined && value.chunk < leastChunkBytesOf(sizeBytes))
    problems.add(
      place.at('chunk'),
      `a pod would have more than ${MAX_CHUNKS + 1} chunks`,
      `at least ${leastChunkBytesOf(sizeBytes)}B`,
    );
  if (value.abandoned && value.chunk === undefined && sizeBytes <= CHUNK_BYTES)
    problems.add(
      place.at('abandoned'),
      'these pods fit in one chunk, so no upload can be abandoned',
      'a "chunk" that is smaller than "size"',
    );
  const policies = [value.policy ?? {}, ...(value.policies ?? [])].map(policyOf);
  return names.map((cluster) => {
    const homeRegion = value.home ?? clusters.get(cluster)?.value?.region ?? '';
    policies.forEach((policy, i) => {
      const error = homeRegion === '' ? null : findPolicyError(homeRegion, policy);
      const at = i === 0 ? place.at('policy') : place.at('policies', i - 1);
      if (error !== null) problems.add(at, explain(error), 'a policy that allows at least one region');
    });
    const hosts = nodes.get(cluster) ?? null;
    if (hosts !== null && !hosts.some(({ types }) => types.includes('pod-host')))
      problems.add(place.at('in'), `${cluster} has no pod host`, 'a node of type pod-host in it');
    return {
      cluster,
      people: value.people,
      each: value.each ?? 1,
      sizeBytes,
      ...(value.chunk === undefined ? {} : { chunkBytes: value.chunk }),
      ...(value.abandoned === undefined ? {} : { abandonedPpm: value.abandoned }),
      fromUs,
      untilUs,
      meanGapUs: value.rate,
      homeRegion,
      policies,
      readsPpm: reads,
      deletesPpm: deletes,
      rulesPpm: changes,
      visitsPpm: visits,
      intrusionsPpm: intrusions,
      ...(value.consent === undefined ? {} : { consent: consentOf(value.consent) }),
      ...(value.clockAhead === undefined ? {} : { clockAheadUs: value.clockAhead }),
      ...(value.secondDevice === undefined ? {} : { secondDevicePpm: value.secondDevice }),
      ...(value.again === undefined ? {} : { againPpm: value.again }),
      ...(value.meanwhile === undefined ? {} : { meanwhilePpm: value.meanwhile }),
      ...(value.age === undefined ? {} : { ageUs: value.age }),
    };
  });
}

/** Delegated consent needs three people: the owner, the requester and the delegate. */
export const MIN_CONSENT_PEOPLE = 3;

function checkConsent(
  { place, value }: { readonly place: Item<Pods>['place']; readonly value: Pods },
  { problems }: WorkloadContext,
): void {
  const { clarified = 0, rejected = 0, modified = 0, deferred = 0 } = value.consent ?? {};
  const { standing = 0, delegated = 0, emergency = 0 } = value.consent ?? {};
  if (clarified + rejected + modified + deferred + standing + delegated + emergency > 1_000_000)
    problems.add(
      place.at('consent'),
      'the shares of first responses and advance consents add up to more than 100%',
      'at most 100% in total',
    );
  if (delegated + emergency > 0 && value.people < MIN_CONSENT_PEOPLE)
    problems.add(
      place.at('people'),
      `${value.people} people are too few for an owner, a requester and a delegate`,
      `at least ${MIN_CONSENT_PEOPLE} if "delegated" or "emergency" is used`,
    );
}

function consentOf({
  clarified = 0,
  rejected = 0,
  modified = 0,
  deferred = 0,
  standing = 0,
  delegated = 0,
  emergency = 0,
  withdrawn = 0,
  within = WITHIN_US,
  vetoed,
  uses,
  lasts,
}: NonNullable<Pods['consent']>): ResolvedConsent {
  return {
    clarifiedPpm: clarified,
    rejectedPpm: rejected,
    modifiedPpm: modified,
    deferredPpm: deferred,
    standingPpm: standing,
    delegatedPpm: delegated,
    emergencyPpm: emergency,
    withdrawnPpm: withdrawn,
    withinUs: within,
    ...(vetoed === undefined ? {} : { vetoedPpm: vetoed }),
    ...(uses === undefined ? {} : { uses }),
    ...(lasts === undefined ? {} : { lastsUs: lasts }),
  };
}

export function policyOf(written: PodPolicyWritten): DataLocationPolicy {
  const { allowed = [], required = null, crossing = false, sealed = false, maxDays = null } = written;
  return {
    allowedRegions: allowed,
    requiredRegion: required,
    crossBorderAllowed: crossing,
    encryptionRequired: sealed,
    retention: { maxDays, legalHold: written.legalHold ?? false },
  };
}
