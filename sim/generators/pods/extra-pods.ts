import { findPolicyError, type DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type { RunSetup } from '../run-length.ts';
import { randomStream } from '../base/random-streams.ts';
import { groupOf } from '../../scenario/places/node-group.ts';
import { NODE_DEFAULTS } from '../../scenario/places/resolve-nodes.ts';
import type { PodTransfers, ResolvedPods } from '../../scenario/pods/resolved-pods.ts';
import type { ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';

/** Additional pod owners and an additional pod host, in the first cluster that has pods. */
export interface ExtraPods {
  readonly owners?: ResolvedPods;
  readonly host?: ResolvedNode;
  /** The node group that `host` was copied from, if any, without the name of the cluster. */
  readonly hostGroup?: string;
  /** Parameters for the schedule, so that a short run fills the tables of pods or of their requests. */
  readonly limits?: Partial<Parameters>;
}

export const EXTRA_HOST = 'odd-host';

type Dice = (most: number) => number;

const SECOND_US = 1_000_000;
const DAY_US = 86_400 * SECOND_US;
const PERCENT_PPM = 10_000;
/** The time by which pod hosts accept requests, if the run starts with a converged cluster and if it starts cold. */
const SETTLED_US = 4 * SECOND_US;
const FOUND_US = 8 * SECOND_US;
/** Maximum time for which the owners are active. Except in the longest runs, recovery has started by then. */
const BUSY_US = 60 * SECOND_US;
const SIZE_BYTES = 10_000;
const PEER = 2;
const COMMUNITY = 3;
const VERIFIED = 4;
const LEVELS = [PEER, COMMUNITY, VERIFIED, VERIFIED];

/**
 * Adds variety to a scenario's few policies and similar hosts. Two thirds of the seeds add three busy owners with
 * random policies, and two fifths add a host that differs from the others. A quarter of the rest add an ordinary
 * host in the middle of the run.
 */
export function drawExtraPods(scenario: ResolvedScenario, beginning: RunSetup, seed: number): ExtraPods {
  const { pods = [], nodes, clusters } = scenario;
  // A scenario that `shrink` wrote already has these additions.
  const hasOdd = nodes.some((node) => node.name.includes(`/${EXTRA_HOST}-`));
  if (pods.length === 0 || hasOdd) return {};
  const [{ cluster: name }] = pods;
  const { region } = clusters.find((one) => one.name === name)!;
  const hosts = nodes.filter(({ cluster, podStorage }) => cluster === name && podStorage !== null);
  const regions = [...new Set(hosts.map((host) => host.region))];
  const ofOwners = randomStream(seed, 'moreOwners');
  const ofHost = randomStream(seed, 'oddHost');
  const extra = {
    ...(ofOwners(2) > 0
      ? { owners: { ...drawOwners(name, region, regions, beginning, ofOwners), ...drawUploads(seed) } }
      : {}),
    ...(ofHost(4) < 2
      ? { host: drawHost(pods[0], hosts, beginning, ofHost) }
      : drawLateHost(hosts, beginning, seed)),
  };
  const { owners, host } = extra;
  if (owners === undefined) return extra;
  if (host !== undefined && ofOwners(2) === 0) return { ...extra, ...withGreedyOwner(owners, host) };
  return { ...extra, ...drawPodLimits(pods, owners, seed) };
}

/** In a quarter of the seeds, the extra owners create and delete more pods than the cluster's limits allow. */
function drawPodLimits(groups: readonly ResolvedPods[], owners: ResolvedPods, seed: number): ExtraPods {
  const draw = randomStream(seed, 'podLimits');
  if (draw(3) > 0) return {};
  const local = groups.filter(({ cluster }) => cluster === owners.cluster);
  const maxPods = local.reduce((sum, { people, each }) => sum + people * each, 1 + draw(3));
  return {
    owners: { ...owners, each: 10, deletesPpm: (5 + draw(20)) * PERCENT_PPM },
    limits: { maxPods, maxTombstones: maxPods + draw(10) },
  };
}

/** Two thirds of the extra owners upload in chunks, and abandon many uploads. Models can still read the other pods. */
function drawUploads(seed: number): Partial<PodTransfers> {
  const draw = randomStream(seed, 'extraChunks');
  if (draw(2) === 0) return {};
  return { chunkBytes: Math.ceil(SIZE_BYTES / (2 + draw(2))), abandonedPpm: (10 + draw(20)) * PERCENT_PPM };
}

/** Samples a host like one of the others, which joins late enough for host-changes.ts to prepare a partition. */
function drawLateHost(
  hosts: readonly ResolvedNode[],
  beginning: RunSetup,
  seed: number,
): Pick<ExtraPods, 'host' | 'hostGroup'> {
  const draw = randomStream(seed, 'lateHosts');
  const plain = hosts.filter(({ types }) => types.length === 1);
  const joinsUs = 2 * FOUND_US + draw(FOUND_US);
  if (plain.length === 0 || joinsUs >= beginning.durationUs || draw(3) > 0) return {};
  const like = plain[draw(plain.length - 1)];
  return {
    host: { ...like, name: `${like.cluster}/${EXTRA_HOST}-1`, joinsUs },
    hostGroup: groupOf(like.name).slice(like.cluster.length + 1),
  };
}

/** Replaces the extra owners by one whose pods would fill the extra host, and whose requests would fill every table. */
function withGreedyOwner(owners: ResolvedPods, host: ResolvedNode): ExtraPods {
  const podStorage = { availableBytes: 3 * SIZE_BYTES, maxPodBytes: 2 * SIZE_BYTES, encryption: true };
  return {
    owners: { ...owners, people: 1, each: 12, meanGapUs: SECOND_US / 4, visitsPpm: 0, intrusionsPpm: 0 },
    host: { ...host, claimedTrust: VERIFIED, attestedTrust: VERIFIED, podStorage },
    limits: { maxPodRequests: 4 },
  };
}

/**
 * @param wide the region of the owners' cluster
 * @param regions the regions of its pod hosts
 */
function drawOwners(
  cluster: string,
  wide: string,
  regions: readonly string[],
  { start, durationUs }: RunSetup,
  draw: Dice,
): ResolvedPods {
  const fromUs = start === 'settled' ? SETTLED_US : FOUND_US;
  const untilUs = Math.max(fromUs + 1, Math.min(durationUs, fromUs + BUSY_US));
  const homeRegion = draw(1) === 0 ? wide : regions[draw(regions.length - 1)];
  const isSealed = draw(1) === 0;
  const maxDays = draw(4) === 0 ? 1 : null;
  const policies = Array.from({ length: 1 + draw(2) }, () => ({
    ...drawPlaces(homeRegion, wide, regions, draw),
    // Sometimes a policy switches between plaintext and encrypted storage.
    encryptionRequired: draw(3) === 0 ? !isSealed : isSealed,
    retention: { maxDays, legalHold: draw(3) === 0 },
  }));
  return {
    cluster,
    people: 3,
    each: 1 + draw(1),
    sizeBytes: SIZE_BYTES,
    fromUs,
    untilUs,
    meanGapUs: SECOND_US / 2,
    homeRegion,
    policies,
    readsPpm: 15 * PERCENT_PPM,
    deletesPpm: draw(1) * draw(4) * PERCENT_PPM,
    rulesPpm: policies.length > 1 ? (5 + draw(10)) * PERCENT_PPM : 0,
    visitsPpm: 25 * PERCENT_PPM,
    intrusionsPpm: 5 * PERCENT_PPM,
    // The pods' one-day retention period ends while the owners are active.
    ...(maxDays === null ? {} : { ageUs: DAY_US - 2 * fromUs - draw(untilUs - fromUs) }),
  };
}

/** Samples one of the four forms of data residency policy (R6.1-1). */
function drawPlaces(home: string, wide: string, regions: readonly string[], draw: Dice): DataLocationPolicy {
  const crossBorderAllowed = draw(1) === 0;
  const one = (): string => regions[draw(regions.length - 1)];
  const plain = { encryptionRequired: false, retention: { maxDays: null, legalHold: false } };
  const policy = {
    allowedRegions: crossBorderAllowed ? [draw(2) === 0 ? one() : wide] : [],
    requiredRegion: draw(1) === 0 ? one() : null,
    crossBorderAllowed,
    ...plain,
  };
  return findPolicyError(home, policy) === null ? policy : { ...policy, requiredRegion: null };
}

/** Samples a host that may have low trust, no encryption or little space, and may join late. */
function drawHost(
  { cluster, sizeBytes }: ResolvedPods,
  others: readonly ResolvedNode[],
  { durationUs }: RunSetup,
  draw: Dice,
): ResolvedNode {
  const trust = LEVELS[draw(LEVELS.length - 1)];
  const availableBytes = (trust === VERIFIED && draw(2) > 0 ? 1 + draw(2) : 1_000_000) * sizeBytes;
  // A host with low trust gets replicas only if its region lacks other hosts, so choose the smallest region.
  const countIn = ({ region }: ResolvedNode): number => others.filter((one) => one.region === region).length;
  const [{ region }] = others.toSorted((left, right) => countIn(left) - countIn(right));
  const joinsUs = FOUND_US + draw(Math.floor(Math.min(durationUs, BUSY_US) / 4));
  return {
    name: `${cluster}/${EXTRA_HOST}-1`,
    cluster,
    region,
    types: ['pod-host'],
    claimedTrust: trust,
    attestedTrust: trust,
    podStorage: { availableBytes, maxPodBytes: availableBytes, encryption: draw(3) > 0 },
    compute: null,
    installedModels: [],
    slots: NODE_DEFAULTS.slots,
    queueLimit: NODE_DEFAULTS.queue,
    isQueueElastic: true,
    bandwidthBytesPerSecond: NODE_DEFAULTS.bandwidthBytesPerSecond,
    speedPpm: NODE_DEFAULTS.speedPpm,
    ...(draw(2) === 0 && joinsUs < durationUs ? { joinsUs } : {}),
  };
}

/** Adds the host as the last node of its cluster, and the owners as the last pod group. */
export function withExtraPods(
  scenario: ResolvedScenario,
  { owners, host }: ExtraPods = {},
): ResolvedScenario {
  const { pods = [], nodes } = scenario;
  const last = nodes.findLastIndex(({ cluster }) => cluster === host?.cluster);
  return {
    ...scenario,
    ...(owners === undefined ? {} : { pods: [...pods, owners] }),
    ...(host === undefined ? {} : { nodes: nodes.toSpliced(last + 1, 0, host) }),
  };
}
