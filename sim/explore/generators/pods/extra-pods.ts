import { findPolicyFault, type DataLocationPolicy } from '../../../../core/schema/location-policy.ts';
import type { Beginning } from '../run-length.ts';
import { diceFor } from '../random-streams.ts';
import { NODE_DEFAULTS } from '../../../scenario/places/resolve-nodes.ts';
import type { ResolvedPods } from '../../../scenario/pods/resolved-pods.ts';
import type { ResolvedNode, ResolvedScenario } from '../../../scenario/resolved.ts';

/** Who else has to do with pods under a storm, in the first cluster that has some. */
export interface MorePods {
  readonly owners?: ResolvedPods;
  readonly host?: ResolvedNode;
}

/** The name of the host among the nodes of its cluster. */
export const ODD_HOST = 'odd-host';

type Dice = (most: number) => number;

const SECOND_US = 1_000_000;
const DAY_US = 86_400 * SECOND_US;
const PERCENT_PPM = 10_000;
/** By then pod hosts take requests: those that begin settled, and those that have to find one another. */
const [SETTLED_US, FOUND_US] = [4 * SECOND_US, 8 * SECOND_US];
/** For so long at most they are busy: by then the calm has come, but in the longest runs. */
const BUSY_US = 60 * SECOND_US;
const SIZE_BYTES = 10_000;
const [PEER, COMMUNITY, VERIFIED] = [2, 3, 4];
const LEVELS = [PEER, COMMUNITY, VERIFIED, VERIFIED];

/**
 * A story shows some policies, on hosts that are much alike, and what goes wrong where they meet others it does not. So under two of three
 * seeds a few more people come, who do much with few pods under policies that are drawn; and under two of five a host unlike the others.
 */
export function drawMorePods(scenario: ResolvedScenario, beginning: Beginning, seed: number): MorePods {
  const { pods = [], nodes, clusters, swarm } = scenario;
  // A story that was written from a storm has them already.
  const hasOdd = nodes.some((node) => node.name.includes(`/${ODD_HOST}-`));
  if (pods.length === 0 || swarm !== undefined || hasOdd) return {};
  const [{ cluster: name }] = pods;
  const { region } = clusters.find((one) => one.name === name)!;
  const hosts = nodes.filter(({ cluster, podStorage }) => cluster === name && podStorage !== null);
  const regions = [...new Set(hosts.map((host) => host.region))];
  const [ofOwners, ofHost] = [diceFor(seed, 'moreOwners'), diceFor(seed, 'oddHost')];
  return {
    ...(ofOwners(2) > 0 ? { owners: drawOwners(name, region, regions, beginning, ofOwners) } : {}),
    ...(ofHost(4) < 2 ? { host: drawHost(pods[0], hosts, beginning, ofHost) } : {}),
  };
}

/**
 * @param wide the region of their cluster
 * @param regions those of its pod hosts
 */
function drawOwners(
  cluster: string,
  wide: string,
  regions: readonly string[],
  { start, durationUs }: Beginning,
  draw: Dice,
): ResolvedPods {
  const fromUs = start === 'settled' ? SETTLED_US : FOUND_US;
  const untilUs = Math.max(fromUs + 1, Math.min(durationUs, fromUs + BUSY_US));
  const homeRegion = draw(1) === 0 ? wide : regions[draw(regions.length - 1)];
  const isSealed = draw(1) === 0;
  const maxDays = draw(4) === 0 ? 1 : null;
  const policies = Array.from({ length: 1 + draw(2) }, () => ({
    ...drawPlaces(homeRegion, wide, regions, draw),
    // Now and then what lies open is to be sealed, or the other way round.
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
    // Their day is over while they are at it.
    ...(maxDays === null ? {} : { ageUs: DAY_US - 2 * fromUs - draw(untilUs - fromUs) }),
  };
}

/** One of the four ways to say where data may be (R6.1-1). */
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
  return findPolicyFault(home, policy) === null ? policy : { ...policy, requiredRegion: null };
}

/** It may be worth less, keep no keys, have room for a few pods only, and come when the others have all pods. */
function drawHost(
  { cluster, sizeBytes }: ResolvedPods,
  others: readonly ResolvedNode[],
  { durationUs }: Beginning,
  draw: Dice,
): ResolvedNode {
  const trust = LEVELS[draw(LEVELS.length - 1)];
  const availableBytes = (trust === VERIFIED && draw(2) > 0 ? 1 + draw(2) : 1_000_000) * sizeBytes;
  // Who is worth less is given copies only where there are too few others.
  const countIn = ({ region }: ResolvedNode): number => others.filter((one) => one.region === region).length;
  const [{ region }] = others.toSorted((left, right) => countIn(left) - countIn(right));
  const joinsUs = FOUND_US + draw(Math.floor(Math.min(durationUs, BUSY_US) / 4));
  return {
    name: `${cluster}/${ODD_HOST}-1`,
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
    bandwidthBytesPerSecond: NODE_DEFAULTS.bandwidthBytesPerSecond,
    speedPpm: NODE_DEFAULTS.speedPpm,
    ...(draw(2) === 0 && joinsUs < durationUs ? { joinsUs } : {}),
  };
}

/** The scenario with them: the host is the last node of its cluster, and the pods come after all others. */
export function withMorePods(scenario: ResolvedScenario, { owners, host }: MorePods = {}): ResolvedScenario {
  const { pods = [], nodes } = scenario;
  const last = nodes.findLastIndex(({ cluster }) => cluster === host?.cluster);
  return {
    ...scenario,
    ...(owners === undefined ? {} : { pods: [...pods, owners] }),
    ...(host === undefined ? {} : { nodes: nodes.toSpliced(last + 1, 0, host) }),
  };
}
