import type { Problems } from './problems.ts';
import { trustOf } from './places/resolve-nodes.ts';
import { resolvePlaces } from './places/resolve-places.ts';
import type { QuantileTable, ResolvedAsk, ResolvedWorkload } from './resolved.ts';
import { resolveGroup } from './places/resolve-group.ts';
import { MAX_DURATION_US } from './schema.ts';
import type { Users } from './users-schema.ts';
import type { Item } from './sections.ts';
import type { SourcePath } from '../../formats/source.ts';
import { formatDuration, NEVER_US } from '../../formats/units.ts';
import { POISSON_GAPS } from './data/member-demand.ts';
import { resolveExtensionUse, resolveRetry } from './base/extension-use.ts';
import {
  checkDeadline,
  checkGateway,
  resolveRegions,
  usersStopUs,
  type WorkloadContext,
  DEADLINE_US,
} from './places/workload-context.ts';

export const FROM_US = 10_000_000;
const BYTES_PER_TOKEN = 4;
const CANCEL_WITHIN_US = 5_000_000;

export function resolveUsers(
  { place, value }: Item<Users>,
  town: WorkloadContext,
  defaultUntilUs?: number,
): ResolvedWorkload[] {
  if (value === null) return [];
  const { problems, clusters, demands, durationUs } = town;
  const names = resolvePlaces(value.in, place.at('in'), clusters, problems);
  names.forEach((name) => checkGateway(name, place.at('in'), value.in, town));
  const demand = demands.get(value.demand);
  if (demand === undefined) problems.addUnknown(place.at('demand'), 'demand', value.demand, demands.keys());
  const deadlineUs = value.deadline ?? DEADLINE_US;
  checkDeadline(deadlineUs, place, town);
  const fromUs = value.from ?? FROM_US;
  const untilUs = value.until ?? defaultUntilUs ?? usersStopUs(durationUs, deadlineUs);
  checkTimes(place, value, fromUs, untilUs, durationUs, problems);
  const group = resolveGroup(value, place, town);
  if (value.rate === undefined && value.think === undefined)
    problems.addOfKey(
      place.at('rate'),
      'rate is missing',
      'a rate, e.g. 40/min, or "think" for people who wait for each answer',
    );
  if (value.rate !== undefined && value.think !== undefined)
    problems.add(
      place.at('think'),
      'people who wait for each answer have no fixed rate',
      '"rate" or "think", but not both',
    );
  if (value.flood !== undefined && value.think !== undefined)
    problems.add(
      place.at('flood'),
      'people who wait for each answer cannot flood',
      '"rate" instead of "think"',
    );
  if (value.asks.every(({ weight }) => weight === 0))
    problems.add(place.at('asks'), 'every weight is 0', 'a weight above 0, or "rate: 0/s"');
  const shape = demand?.value ?? null;
  if (demand === undefined || shape === null) return [];
  const { gaps, contextTokens, generatedTokens, bytesPerToken } = shape;
  const gapQuantiles = gaps === undefined ? POISSON_GAPS : scaleToMean(gaps);
  if (gapQuantiles === null) {
    problems.add(demand.place.at('gaps'), 'all gaps between requests are 0%', 'at least one gap above 0%');
    return [];
  }
  const meanGapUs = value.rate ?? estimateGapUs(value, generatedTokens, town);
  // An invalid duration is treated as infinite, so skip the check in that case.
  if (untilUs <= MAX_DURATION_US && !problems.isAggregate)
    checkAmount(
      place.at(value.rate === undefined ? 'people' : 'rate'),
      (names.length * (untilUs - fromUs)) / meanGapUs,
      problems,
    );
  return names.map((cluster) => ({
    cluster,
    ...resolveGateway(value.gateway, place.at('gateway'), cluster, town),
    users: value.people,
    fromUs,
    untilUs,
    meanGapUs,
    ...group,
    ...(value.think === undefined ? {} : { thinkUs: value.think }),
    gapQuantiles,
    ...(gaps === undefined ? { isPoisson: true } : {}),
    contextTokens,
    generatedTokens,
    bytesPerToken: bytesPerToken ?? BYTES_PER_TOKEN,
    deadlineUs,
    asks: value.asks
      .map((ask, i) => resolveAsk(ask, place.at('asks', i), cluster, town))
      .filter(({ weight }) => weight > 0),
    ...resolveStreaming(value),
    ...resolveRetry(value.retry, place, problems),
    ...(value.flood === undefined ? {} : { floodPpm: value.flood }),
    ...(value.maxTokens === undefined ? {} : { maxTokens: value.maxTokens }),
    ...(value.turns === undefined ? {} : { turns: value.turns, conversationsPpm: 1_000_000 }),
    ...(value.conversations === undefined ? {} : { conversationsPpm: value.conversations }),
    ...(value.demandModel === undefined
      ? {}
      : {
          demandModel: resolveExtensionUse(
            'demandModels',
            value.demandModel,
            place.at('demandModel'),
            problems,
          ),
        }),
  }));
}

/** Estimates the mean gap of people who wait for each answer, from a median answer on an idle server. */
function estimateGapUs(
  { think = 0, people, asks }: Users,
  tokens: QuantileTable,
  { models }: WorkloadContext,
): number {
  const answerUs = (1e6 * (1 + tokens[tokens.length >> 1])) / (models.get(asks[0].model)?.value?.writes ?? 1);
  return Math.min(NEVER_US, Math.ceil((think + answerUs) / people));
}

export function dropEmptyGroups(workloads: readonly ResolvedWorkload[]): ResolvedWorkload[] {
  return [...workloads.entries()]
    .filter(([, { users }]) => users > 0)
    .map(([position, workload], i) => (position === i ? workload : { ...workload, position }));
}

/** Resolves the users' gateway, which must be a node of their cluster or a group with a single node. */
function resolveGateway(
  word: string | undefined,
  place: SourcePath,
  cluster: string,
  { nodes, problems }: WorkloadContext,
): Pick<ResolvedWorkload, 'gateway'> {
  const own = nodes.get(cluster) ?? null;
  if (word === undefined || own === null) return {};
  const names = own.flatMap(({ name, types }) => (types.includes('gateway') ? [name] : []));
  const gateway = names.find(
    (name) => name === word || (name === `${word}-1` && !names.includes(`${word}-2`)),
  );
  if (gateway !== undefined) return { gateway };
  problems.add(place, `"${word}" is not a gateway of ${cluster}`, `one of ${names.join(', ')}`);
  return {};
}

function resolveStreaming(users: Users): Pick<ResolvedWorkload, 'streaming'> {
  const { streamed = 0, cancelled = 0, invalid = 0, cancelWithin = CANCEL_WITHIN_US } = users;
  if (streamed + cancelled + invalid === 0) return {};
  return {
    streaming: {
      streamedPpm: streamed,
      cancelledPpm: cancelled,
      cancelWithinUs: cancelWithin,
      invalidPpm: invalid,
    },
  };
}

function checkTimes(
  place: SourcePath,
  users: Users,
  fromUs: number,
  untilUs: number,
  durationUs: number,
  problems: Problems,
): void {
  if (users.until !== undefined && untilUs > durationUs)
    problems.add(
      place.at('until'),
      'users would send requests after the end of the run',
      `at most ${formatDuration(durationUs)}`,
    );
  if (fromUs < untilUs) return;
  const at =
    users.from !== undefined ? place.at('from') : users.until !== undefined ? place.at('until') : place;
  problems.add(
    at,
    `users would send requests from ${formatDuration(fromUs)} until ${formatDuration(untilUs)}`,
    '"from" before "until"',
    users.until === undefined ? 'by default, "until" is the end of the run minus the deadline and 10s' : '',
  );
}

/** More requests than this take hours and over 10 GB of disk, and usually mean a wrong unit. */
const MOST_REQUESTS = 20_000_000;

function checkAmount(place: SourcePath, requests: number, problems: Problems): void {
  if (requests <= MOST_REQUESTS) return;
  const about = `these users would send about ${Math.round(requests / 1e6)} million requests`;
  const expected = `at most ${MOST_REQUESTS / 1e6} million requests in one run`;
  problems.add(place, about, expected, 'a lower rate, fewer clusters or a shorter time');
}

function resolveAsk(
  { model, weight, minTrust, regions, pods = 0 }: Users['asks'][number],
  place: SourcePath,
  cluster: string,
  town: WorkloadContext,
): ResolvedAsk {
  if (!town.models.has(model))
    town.problems.addUnknown(place.at('model'), 'model', model, town.models.keys());
  return {
    model,
    weight: weight ?? 1,
    minTrust: trustOf(minTrust ?? 'experimental'),
    allowedRegions: resolveRegions(regions, place.at('regions'), cluster, town),
    ...(pods > 0 ? { pods } : {}),
  };
}

/** Scales a table to a mean of 1,000,000 ppm, so that its shape does not affect the rate. Returns null if all zero. */
function scaleToMean(table: QuantileTable): QuantileTable | null {
  let sum = 0;
  for (let i = 1; i < table.length; i++) sum += (table[i - 1] + table[i]) / 2;
  const mean = sum / (table.length - 1);
  return mean === 0 ? null : table.map((value) => Math.round((value * 1_000_000) / mean));
}
