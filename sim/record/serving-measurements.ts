import type { DemandCounts } from '../people/users/demand-totals.ts';
import { mean, proportion, type Measurement } from './measurement.ts';
import type { GroupFigures, ServingFigures } from './serving.ts';

const RANKS = ['p50', 'p95', 'p99'] as const;

const FIGURES = [
  ['goodput', 'goodput', 'requests/s', 'Answers within the latency objective per second'],
  ['promptTokensPerSecond', 'prompt throughput', 'tokens/s', 'Prompt tokens read per second'],
  ['outputTokensPerSecond', 'output throughput', 'tokens/s', 'Tokens generated per second'],
  ['utilisationPercent', 'utilisation', '%', 'Share of the GPU hours with a running request'],
  ['occupancyPercent', 'slot occupancy', '%', 'Mean share of the slots in use'],
  ['cacheHitPercent', 'cache hit rate', '%', 'Share of the prompt tokens found in a prefix cache'],
  ['memoryWaitSeconds', 'memory wait', 's', 'Mean time that a job waited for KV cache memory'],
  ['preemptions', 'preemptions', '', 'Times that a running job had to free its KV cache'],
  ['gpuHours', 'GPU hours', '', 'Powered time of the compute nodes, multiplied by their GPUs'],
  ['energyKwh', 'energy', 'kWh', 'Energy that the compute nodes used'],
  ['carbonKg', 'carbon', 'kg', 'Emissions of the compute nodes, as CO2e'],
] as const;

/** The denominators of the shares and means among `FIGURES`. */
const DENOMINATORS: Partial<
  Record<
    keyof ServingFigures,
    readonly [field: 'gpuHours' | 'slotHours' | 'promptTokens' | 'jobs', per: string]
  >
> = {
  utilisationPercent: ['gpuHours', 'GPU hours'],
  occupancyPercent: ['slotHours', 'slot hours'],
  cacheHitPercent: ['promptTokens', 'prompt tokens'],
  memoryWaitSeconds: ['jobs', 'jobs'],
};

function measureFigure(
  figures: ServingFigures,
  [field, name, unit, meaning]: (typeof FIGURES)[number],
): Measurement {
  const whole = DENOMINATORS[field];
  return mean(unit === '' ? name : `${name}, ${unit}`, figures[field] ?? null, {
    unit,
    meaning,
    range: [0, null],
    ...(whole && { per: whole[1], denominator: figures[whole[0]] }),
  });
}

function timings(
  name: string,
  times: ServingFigures['perTokenMs'],
  unit: 's' | 'ms',
  subject = 'streamed answers',
): Measurement[] {
  return (times.count === 0 ? [] : RANKS).map((rank) =>
    mean(`${name} ${rank}, ${unit}`, times[rank]! / (unit === 's' ? 1_000 : 1), {
      unit,
      range: [0, null],
      meaning: `${rank.slice(1)}th percentile of the ${name} of ${subject}`,
      per: subject,
      denominator: times.count,
      coverage: 'answered, %',
    }),
  );
}

/** Returns the shares of all requests that users wanted to send. */
export function measureDemand({ demand }: Pick<ServingFigures, 'demand'>): Measurement[] {
  if (demand === undefined) return [];
  const per = 'requests wanted';
  return [
    proportion('demand met, %', demand.answered, demand.wanted - (demand.open ?? 0), {
      meaning:
        'Wanted requests that were answered at any attempt. Requests that were cancelled, or forgone because of their price, count as wanted. Those still open at the end are left out',
      per,
      total: 'answers',
      restates: 'answered, %',
    }),
    proportion('demand within objective, %', demand.withinObjective, demand.judged, {
      meaning:
        'Wanted requests that met the latency objective, timed from the first attempt. Those still open at the end are judged by their progress',
      per,
      total: 'answers within objective',
      restates: 'within objective, %',
    }),
    ...measureNetDemand(demand),
  ].filter(({ value }) => value !== null);
}

function measureNetDemand({ withinObjective, judged, cancelledInTime }: DemandCounts): Measurement[] {
  if (cancelledInTime === undefined) return [];
  return [
    proportion('net demand within objective, %', withinObjective, judged - cancelledInTime, {
      meaning:
        'Wanted requests that met the latency objective, without those that their users cancelled before they were late',
      per: 'requests not cancelled in time',
      total: 'answers within objective',
    }),
  ];
}

export function measureGroup(group: GroupFigures): Measurement[] {
  const rate = (name: string, unit: string, value: number, meaning: string): Measurement =>
    mean(`${name}, ${unit}`, value, { unit, meaning, range: [0, null] });
  return [
    ...measureDemand(group),
    ...timings('latency', group.latencyMs, 's', 'answers'),
    ...timings('time to first token', group.firstTokenMs, 's'),
    ...timings('time per output token', group.perTokenMs, 'ms'),
    rate('throughput', 'requests/s', group.answersPerSecond, 'Answers per second'),
    rate('answer throughput', 'tokens/s', group.outputTokensPerSecond, 'Tokens of answers per second'),
  ];
}

/** Names the serving figures for reports, studies and comparisons. Those without a value are left out. */
export function measureServing(figures: ServingFigures): Measurement[] {
  return [
    ...timings('time to first token', figures.firstTokenMs, 's'),
    ...timings('time per output token', figures.perTokenMs, 'ms'),
    proportion('within objective, %', figures.withinObjective, figures.judged, {
      meaning:
        'Requests that met the latency objective, of those that were not cancelled. Those still open at the end are judged by their progress',
      per: 'finished requests',
      total: 'answers within objective',
    }),
    ...FIGURES.map((figure) => measureFigure(figures, figure)),
  ].filter(({ value }) => value !== null);
}
