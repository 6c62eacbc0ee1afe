import type { Agents } from './agents-schema.ts';
import { resolvePlaces } from '../places/resolve-places.ts';
import { trustOf } from '../places/resolve-nodes.ts';
import { checkGateway, resolveRegions, type WorkloadContext } from '../places/workload-context.ts';
import type { ResolvedAgents } from './resolved-agents.ts';
import type { Item } from '../sections.ts';
import { NEVER_US, formatDuration } from '../../../formats/units.ts';

const FROM_US = 10_000_000;
const TIME_US = 60_000_000;
const CONTEXT_TOKENS = 500;
const GENERATED_TOKENS = 200;
/** Time allowed beyond an agent's budget, for starting it and fetching its result. */
const REST_US = 60_000_000;

/** Returns the default time after which owners start no more agents. */
export function agentsStopUs(durationUs: number, budgetUs = TIME_US): number {
  return Math.max(0, durationUs - budgetUs - REST_US);
}

export function resolveAgents({ place, value }: Item<Agents>, town: WorkloadContext): ResolvedAgents[] {
  if (value === null || value.people === 0 || value.rate === NEVER_US) return [];
  const { problems, clusters, durationUs, models } = town;
  const names = resolvePlaces(value.in, place.at('in'), clusters, problems);
  names.forEach((name) => checkGateway(name, place.at('in'), value.in, town));
  value.steps.forEach((model, i) => {
    if (!models.has(model)) problems.addUnknown(place.at('steps', i), 'model', model, models.keys());
  });
  const budgetUs = value.time ?? TIME_US;
  const fromUs = value.from ?? FROM_US;
  const untilUs = value.until ?? agentsStopUs(durationUs, budgetUs);
  if (fromUs >= untilUs)
    problems.add(
      place,
      `agents would start from ${formatDuration(fromUs)} until ${formatDuration(untilUs)}`,
      '"from" before "until"',
      'by default, "until" is the end of the run minus the time budget and one minute',
    );
  const { stopped = 0, revoked = 0, unasked = 0, pods = 0 } = value;
  if (stopped + revoked + unasked > 1_000_000)
    problems.add(place, 'stopped, revoked and unasked add up to more than 100%', 'at most 100% in total');
  const contextTokens = value.contextTokens ?? CONTEXT_TOKENS;
  const maxTokens = value.generatedTokens ?? GENERATED_TOKENS;
  return names.map((cluster) => ({
    cluster,
    people: value.people,
    fromUs,
    untilUs,
    meanGapUs: value.rate,
    steps: value.steps,
    contextTokens,
    maxTokens,
    budgetTokens: value.tokens ?? value.steps.length * (contextTokens + maxTokens),
    budgetUs,
    minTrust: trustOf(value.minTrust ?? 'experimental'),
    allowedRegions: resolveRegions(value.regions, place.at('regions'), cluster, town),
    stoppedPpm: stopped,
    revokedPpm: revoked,
    unaskedPpm: unasked,
    ...(pods === 0 ? {} : { pods }),
    ...(value.encryptResults === true ? { encryptResults: true } : {}),
  }));
}
