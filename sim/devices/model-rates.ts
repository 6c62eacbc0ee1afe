import { assert } from '../../core/kernel/assert.ts';
import { TEST_MODEL } from '../../core/membership/testers.ts';
import type { ResolvedNode, ResolvedModel, ResolvedScenario } from '../scenario/resolved.ts';

export type ModelRates = Pick<ResolvedModel, 'requestUs' | 'readTokensPerSecond' | 'writeTokensPerSecond'>;

/** The conformance tester's model is in no scenario, but a canary runs trial jobs on it. */
const TEST_MODEL_RATES: ModelRates = { readTokensPerSecond: 1_000, writeTokensPerSecond: 1_000 };

export function ratesOf({ models }: ResolvedScenario, model: string): ModelRates {
  const rates = models.find(({ name }) => name === model);
  assert(rates !== undefined || model === TEST_MODEL, 'an accelerator runs models of the scenario');
  return rates ?? TEST_MODEL_RATES;
}

/** Returns the profile that times a model on a node, if it has one. */
export function profileOf(
  { profile, modelProfiles = {} }: ResolvedNode,
  model: string,
): ResolvedNode['profile'] {
  return Object.hasOwn(modelProfiles, model) ? modelProfiles[model] : profile;
}
