/** The `profiles` section: measured accelerator times that depend on the batch. */
import { z } from 'zod';
import { countField, durationField, mapField, textField } from '../../../formats/fields.ts';
import { acceleratorFields } from './serving-schema.ts';

/** Points in ascending order of size. The times never decrease. */
export type Curve = readonly (readonly [size: number, us: number])[];

/** A group of layers whose KV cache grows in the same way. */
export interface CacheLayers {
  /** The size of one token in these layers, in the unit of `kvCapacity`. */
  readonly share: number;
  /** The most tokens that the layers hold for one request. A fixed state is a window of 1. */
  readonly window?: number | undefined;
}

export interface Timings {
  /** The time to the first token on an idle server, by the total number of prompt tokens. */
  readonly prefill: Curve;
  /** The time of one decode step, by the number of requests in the batch. */
  readonly decode: Curve;
  /** The microseconds that a decode step takes in addition, per 1,000 tokens of context in the whole batch. */
  readonly decodePer1000Tokens?: number | undefined;
  /** The microseconds that a prefill takes in addition, per million pairs of a prompt token and a token that it attends to. */
  readonly prefillPerMillionPairs?: number | undefined;
  /** By default, every layer holds every token. */
  readonly cacheLayers?: readonly CacheLayers[] | undefined;
}

export interface ResolvedProfile extends Timings {
  readonly name: string;
  /** Set if the times were not measured. It describes their accuracy. */
  readonly estimate?: string;
}

export const MAX_POINTS = 1_000;
export const MAX_POINT_SIZE = 999_999_999;
export const MAX_POINT_US = 3_600_000_000;

function curveField(about: string, unit: string, example: string) {
  const expected = `a map from ${unit} to times, e.g. ${example}`;
  const time = durationField('The measured time.', 1, MAX_POINT_US, 'a time from 1us to 1h');
  return z
    .record(z.string().regex(/^[1-9]\d{0,8}$/), time, { error: expected })
    .meta({ description: about })
    .transform((points, { issues }): Curve => {
      // JavaScript lists integer keys in ascending order.
      const curve = Object.entries(points).map(([size, us]) => [Number(size), us] as const);
      if (curve.length === 0 || curve.length > MAX_POINTS)
        issues.push({ code: 'custom', input: points, message: `1 to ${MAX_POINTS} points in ${expected}` });
      const fall = curve.findIndex(([, us], i) => i > 0 && us < curve[i - 1][1]);
      if (fall > 0) {
        const message = `a time no shorter than the time for ${curve[fall - 1][0]}`;
        issues.push({ code: 'custom', input: points, path: [String(curve[fall][0])], message });
      }
      return curve;
    });
}

const SHARE = 'a number above 0 and up to 1000000, e.g. 0.25';
const LAYERS = 'a list of 1 to 100 groups, e.g. [{ share: 0.25 }, { share: 0.75, window: 1024 }]';
const cacheLayersField = z
  .array(
    mapField('A group of layers whose KV cache grows in the same way.', {
      share: z
        .number({ error: SHARE })
        .positive(SHARE)
        .max(1_000_000, SHARE)
        .meta({ description: 'The part of kvCapacity that one token takes in these layers.' }),
      window: countField(
        'Most tokens that these layers hold for one request; 1 for a fixed state. Default: all.',
        1,
        MAX_POINT_SIZE,
      ).optional(),
    }),
    { error: LAYERS },
  )
  .min(1, LAYERS)
  .max(100, LAYERS)
  .meta({ description: 'How the KV cache of a request grows. Default: every layer holds every token.' });

export const profileSchema = mapField('The times of one model on one kind of machine, by batch.', {
  about: textField('The source of the measurements.').optional(),
  model: textField('The model that these times belong to. A node cannot use them for another.').optional(),
  estimate: textField(
    'Marks the times as estimated, and describes their accuracy. Results repeat it.',
  ).optional(),
  prefill: curveField(
    'Time to the first token on an idle server, by the total number of prompt tokens.',
    'prompt tokens',
    '{ 512: 90ms, 4096: 700ms }',
  ),
  decode: curveField(
    'Time of one decode step, by the number of requests in the batch.',
    'batch sizes',
    '{ 1: 45ms, 64: 72ms }',
  ),
  decodePer1000Tokens: durationField(
    'Extra time of a decode step per 1,000 tokens of context in the whole batch. Default 0.',
    0,
    MAX_POINT_US,
    'a time from 0us to 1h',
  ).optional(),
  prefillPerMillionPairs: durationField(
    'Extra time of a prefill per million pairs of a prompt token and a token that it attends to. Default 0.',
    0,
    MAX_POINT_US,
    'a time from 0us to 1h',
  ).optional(),
  cacheLayers: cacheLayersField.optional(),
  ...acceleratorFields,
});
export type Profile = z.output<typeof profileSchema>;
