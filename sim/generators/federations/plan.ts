/** The outline of a generated federation: its features and clusters. The other files of this folder fill it in. */
import { drawOne, drawSome, type Sampler } from '../base/sampling.ts';

export type Dice = Pick<Sampler, 'draw'>;

/** A map in a scenario file. */
export type Entry = Readonly<Record<string, unknown>>;

const FEATURES = ['pods', 'agents', 'billing', 'governance', 'distribution'] as const;

export interface PlannedCluster {
  readonly name: string;
  readonly region: string;
  readonly operators: number;
  /** The number of nodes at the start, besides a model's publisher. */
  readonly size: number;
  readonly hasPods: boolean;
}

export interface Plan {
  readonly features: ReadonlySet<(typeof FEATURES)[number]>;
  readonly council: 'appointed' | 'elected' | null;
  /** The first cluster has every feature, and runs every model. */
  readonly clusters: readonly PlannedCluster[];
  readonly models: readonly string[];
}

/** The region of a cluster whose nodes are in several countries. */
export const EUROPE = 'eu';
export const COUNTRIES = ['eu/fr', 'eu/de'];
const OVERSEAS = ['americas/us-east', 'asia-pac/japan'];

/** The regions and round-trip times of `scenarios/regions.yaml`, rounded. A generated federation includes no files. */
export const GEOGRAPHY: Entry = {
  regions: {
    eu: { label: 'Europe', latitude: 51, longitude: 4 },
    'eu/fr': { label: 'France', latitude: 49, longitude: 2 },
    'eu/de': { label: 'Germany', latitude: 50, longitude: 9 },
    'americas/us-east': { label: 'East US', latitude: 37, longitude: -78 },
    'asia-pac/japan': { label: 'Japan', latitude: 36, longitude: 140 },
  },
  roundTrips: {
    eu: { 'eu/fr': '15ms', 'eu/de': '15ms', 'americas/us-east': '95ms', 'asia-pac/japan': '245ms' },
    'eu/fr': { 'eu/de': '15ms', 'americas/us-east': '90ms', 'asia-pac/japan': '240ms' },
    'eu/de': { 'americas/us-east': '95ms', 'asia-pac/japan': '245ms' },
    'americas/us-east': { 'asia-pac/japan': '165ms' },
  },
};

/** The first model is the one that the feature `distribution` releases in several versions. */
const MODELS = ['town/small-v1', 'town/large-v1'];

const NAMES = ['north', 'south', 'west'];

/** The range of each cluster's size, by the number of clusters. */
const SIZES = [
  [[3, 8]],
  [
    [2, 6],
    [1, 5],
  ],
  [
    [2, 5],
    [1, 4],
    [1, 3],
  ],
];

/** @param hasFullLives members who own pods or agents own both, and pay for them */
export function drawPlan(dice: Dice, hasFullLives: boolean): Plan {
  // Federations without features matter, because only they get the membership event scripts.
  const features = new Set(drawSome(dice, FEATURES, drawOne(dice, [0, 0, 1, 1, 1, 2, 2, 2, 3, 5])));
  if (hasFullLives && (features.has('pods') || features.has('agents')))
    features.add('pods').add('agents').add('billing');
  const sizes = drawOne(dice, SIZES);
  const councils = [null, 'appointed', 'elected'] as const;
  const council = features.has('governance') ? drawOne(dice, councils.slice(0, sizes.length)) : null;
  // An elected council needs three top-level regions with three operators each.
  const fewest = council === 'elected' ? 3 : 1;
  const clusters = sizes.map(([least, most], i) => {
    const size = drawBetween(dice, Math.max(least, fewest), most);
    const regions = i === 0 ? [EUROPE, ...COUNTRIES] : [...COUNTRIES, ...COUNTRIES, ...OVERSEAS];
    return {
      name: NAMES[i],
      region: council === 'elected' && i > 0 ? OVERSEAS[i - 1] : drawOne(dice, regions),
      // Each voting operator needs its own validator.
      operators: drawBetween(dice, fewest, Math.min(size, 4)),
      size,
      hasPods: features.has('pods') && (i === 0 || oneIn(dice, 3)),
    };
  });
  return { features, council, clusters, models: MODELS.slice(0, oneIn(dice, 3) ? 2 : 1) };
}

export function drawBetween({ draw }: Dice, least: number, most: number): number {
  return least + draw(most - least);
}

export function oneIn({ draw }: Dice, times: number): boolean {
  return draw(times - 1) === 0;
}

/** Returns the fields with a probability of one in `times`, and otherwise no fields. */
export function maybe(dice: Dice, times: number, fields: Entry): Entry {
  return oneIn(dice, times) ? fields : {};
}
