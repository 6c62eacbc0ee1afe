import { mean, proportion, type Measurement } from './measurement.ts';
import type { ServingFigures } from './serving.ts';

const RANKS = ['p50', 'p95', 'p99'] as const;

const FIGURES = [
  ['goodput', 'goodput', 'requests/s', 'Answers within the latency objective per second'],
  ['promptTokensPerSecond', 'prompt throughput', 'tokens/s', 'Prompt tokens read per second'],
  ['outputTokensPerSecond', 'output throughput', 'tokens/s', 'Tokens generated per second'],
  ['utilisationPercent', 'utilisation', '%', 'Share of the GPU hours with a running request'],
  ['occupancyPercent', 'slot occupancy', '%', 'Mean share of the slots in use'],
  ['cacheHitPercent', 'cache hit rate', '%', 'Share of the prompt tokens found in a prefix cache'],
  ['gpuHours', 'GPU hours', '', 'Powered time of the compute nodes, multiplied by their GPUs'],
  ['energyKwh', 'energy', 'kWh', 'Energy that the compute nodes used'],
  ['carbonKg', 'carbon', 'kg', 'Emissions of the compute nodes, as CO2e'],
] as const;

/** Names the serving figures for reports, studies and comparisons. Those without a value are left out. */
export function measureServing(figures: ServingFigures): Measurement[] {
  const timings = (name: string, times: ServingFigures['perTokenMs'], unit: 's' | 'ms'): Measurement[] =>
    (times.count === 0 ? [] : RANKS).map((rank) =>
      mean(`${name} ${rank}, ${unit}`, times[rank]! / (unit === 's' ? 1_000 : 1), {
        unit,
        range: [0, null],
        meaning: `${rank.slice(1)}th percentile of the ${name} of streamed answers`,
      }),
    );
  return [
    ...timings('time to first token', figures.firstTokenMs, 's'),
    ...timings('time per output token', figures.perTokenMs, 'ms'),
    proportion('within objective, %', figures.withinObjective, figures.judged, {
      meaning: 'Requests answered within the latency objective',
      per: 'requests that ended without being cancelled',
    }),
    ...FIGURES.map(([field, name, unit, meaning]) =>
      mean(unit === '' ? name : `${name}, ${unit}`, figures[field], { unit, meaning, range: [0, null] }),
    ),
  ].filter(({ value }) => value !== null);
}
