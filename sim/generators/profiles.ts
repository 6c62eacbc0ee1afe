import { createRoots, drawKeyed } from '../engine/seeds.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { hasOnlyRequests } from './membership/event-scripts.ts';

/** The groups of generators that a seed can concentrate on. `pods` includes agents. */
export type FuzzFeature = 'requests' | 'membership' | 'governance' | 'billing' | 'pods' | 'models';

/**
 * The character of a seed. If every seed used every generator, few operations would finish undisturbed, and the
 * guarantees about such operations would rarely be evaluated.
 */
export interface Profile {
  /** At most two faults, and no adversary, processing cost or tight parameter. Queues may be short. */
  readonly isQuiet: boolean;
  readonly isLong: boolean;
  /** If set, this feature is used intensively, and the generators of the other features are off. */
  readonly feature: FuzzFeature | null;
  readonly hasAdversaries: boolean;
}

/** Seeds take these profiles in turn, so that even a short campaign has all of them. */
const CYCLE = [
  'long',
  'mixed',
  'focused',
  'quiet',
  'focused',
  'mixed',
  'focused',
  'mixed',
  'quiet',
  'focused',
  'long and quiet',
  'mixed',
  'focused',
  'quiet',
  'focused',
  'mixed',
  'focused',
  'mixed',
  'focused',
  'mixed',
];

/**
 * Returns true for the mixed seeds of each cycle that may freely exceed the fault model. With pods nearly all of them
 * do, so there is one instead of four.
 */
export function isUnbounded({ pods }: ResolvedScenario, seed: number): boolean {
  return (pods === undefined ? [1, 5, 11, 17] : [1]).includes(seed % CYCLE.length);
}

/** Returns true for the one focused seed of each cycle in which several pod hosts may lose data together. */
export function mayLosePods({ feature }: Profile, seed: number): boolean {
  return feature === 'pods' && seed % CYCLE.length === 4;
}

/** Returns true for the one focused seed of each cycle that replaces a pod host's disk with little else going on. */
export function replacesPodHost({ feature }: Profile, seed: number): boolean {
  return feature === 'pods' && seed % CYCLE.length === 12;
}

/** Returns true for the two seeds of each cycle whose only fault is a full or stalled pod host, if the scenario has pods. */
export function degradesPodHosts({ pods }: ResolvedScenario, seed: number): boolean {
  return pods !== undefined && [8, 19].includes(seed % CYCLE.length);
}

/** Keys of the random streams. */
const PROFILE = 303;
const RETRIES = 304;
const MAX_TRIES = 24;

export function profileOf(scenario: ResolvedScenario, seed: number): Profile {
  const name = CYCLE[seed % CYCLE.length];
  const isQuiet = name.includes('quiet') || degradesPodHosts(scenario, seed);
  const isLong = name.includes('long');
  if (name !== 'focused') return { isQuiet, isLong, feature: null, hasAdversaries: !isQuiet };
  const draw = (key: number, count: number): number =>
    drawKeyed(createRoots(seed).nemesis, PROFILE, key) % count;
  const features = draw(0, 8) === 0 ? addableFeatures(scenario) : ownFeatures(scenario);
  return { isQuiet, isLong, feature: features[draw(1, features.length)], hasAdversaries: draw(2, 4) === 0 };
}

function ownFeatures(scenario: ResolvedScenario): FuzzFeature[] {
  const { clusters, peerings, pods, agents, models, workloads } = scenario;
  const isPlain = hasOnlyRequests(scenario);
  return presentAmong({
    requests: workloads.some(({ streaming }) => isPlain || streaming !== undefined),
    membership: isPlain,
    governance: clusters.some(({ governance }) => governance !== undefined),
    billing:
      clusters.some(({ economy }) => economy !== undefined) ||
      peerings.some(({ price }) => price !== undefined),
    pods: (pods ?? agents) !== undefined,
    models: models.some(({ moves }) => moves !== undefined),
  });
}

/** Returns the features that the generators can add to the scenario. */
function addableFeatures({ clusters, workloads }: ResolvedScenario): FuzzFeature[] {
  return presentAmong({
    requests: workloads.length > 0,
    membership: true,
    governance: clusters.some(({ operators }) => operators !== undefined),
    billing: workloads.length > 0,
  });
}

function presentAmong(features: Partial<Record<FuzzFeature, boolean>>): FuzzFeature[] {
  return (Object.keys(features) as FuzzFeature[]).filter((name) => features[name]);
}

/** Returns true if the generators of any of these features are on. */
export function uses({ feature }: Profile, ...features: FuzzFeature[]): boolean {
  return feature === null || features.includes(feature);
}

/** Calls a generator with the seed, and then with derived seeds, until its result is accepted or the tries run out. */
export function drawUntil<T>(
  seed: number,
  generate: (seed: number) => T,
  accepts: (result: T) => boolean,
): T {
  let result = generate(seed);
  for (let i = 0; i < MAX_TRIES && !accepts(result); i++)
    result = generate(drawKeyed(createRoots(seed).nemesis, RETRIES, i));
  return result;
}
