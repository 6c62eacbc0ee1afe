/** The inputs of the serving metrics, and an accelerator's memory. */
import { z } from 'zod';
import { countField, durationField, mapField, NAME, powerField } from '../../../formats/fields.ts';

/** The limits that an answer must meet to count as goodput. */
export interface ResolvedObjective {
  readonly firstTokenUs?: number;
  readonly perTokenUs?: number;
  readonly latencyUs?: number;
}

/** The properties of a compute node's accelerator that the scenario sets. */
export interface ResolvedAccelerator {
  /** Defaults to 1. */
  readonly gpus?: number | undefined;
  /** In watts. */
  readonly power?: { readonly idle: number; readonly busy: number } | undefined;
  /** The memory limits are in tokens, and need a profile. */
  readonly contextLimit?: number | undefined;
  readonly kvCapacity?: number | undefined;
  readonly prefixCache?: number | undefined;
}

const MAX_TOKENS = 1_000_000_000_000;

export const memoryFields = {
  contextLimit: countField(
    'Most tokens in one prompt and its answer. Default: unlimited.',
    2,
    MAX_TOKENS,
  ).optional(),
  kvCapacity: countField(
    'Most tokens in all running requests together. Default: unlimited.',
    2,
    MAX_TOKENS,
  ).optional(),
  prefixCache: countField(
    "Tokens in each model's prefix cache. Default: no cache.",
    0,
    MAX_TOKENS,
  ).optional(),
};

/** Profiles and compute nodes both have these fields. The node's value takes precedence. */
export const acceleratorFields = {
  gpus: countField('Number of GPUs, for counting GPU hours. Default 1.', 1, 100_000).optional(),
  power: mapField('The power that the whole node draws. Default: energy is not measured.', {
    idle: powerField('While no request runs.'),
    busy: powerField('While at least one request runs.'),
  })
    .refine(({ idle, busy }) => busy >= idle, { path: ['busy'], error: 'at least the idle power' })
    .optional(),
  ...memoryFields,
};

const CARBON = 'grams of CO2e per kWh from 0 to 10000, e.g. 56, or the name of a series';
export const carbonField = z
  .union([z.number().min(0, CARBON).max(10_000, CARBON), z.string().regex(NAME, CARBON)], { error: CARBON })
  .meta({ description: `The carbon intensity of the cluster's electricity: ${CARBON}.` });

export const objectiveSchema = mapField(
  'The latency objective. An answer that meets all its limits is goodput.',
  {
    firstToken: durationField('Limit on the time to first token.', 1).optional(),
    perToken: durationField("Limit on a streamed answer's mean time per output token.", 1).optional(),
    latency: durationField('Limit on the time until the whole answer has arrived.', 1).optional(),
  },
);
