import { countersBetween, type ServingCounters } from '../base/serving-counters.ts';
import { listServingInputs, type ServingInput } from '../record/serving.ts';
import type { RunRecord } from './record.ts';
import { count, text, type Column, type Table } from './table.ts';

interface Interval extends ServingCounters {
  readonly fromUs: number;
  readonly untilUs: number;
  readonly cluster: string;
  readonly inputs: readonly ServingInput[];
}

function* listIntervals({ spans, world: { scenario } }: RunRecord): Iterable<Interval> {
  const inputs = listServingInputs(scenario);
  for (const { fromUs, serving } of spans) {
    if (serving === undefined) continue;
    const { before, after, untilUs } = serving;
    for (const [i, { name: cluster }] of scenario.clusters.entries())
      yield { fromUs, untilUs, cluster, inputs: inputs[i], ...countersBetween(before[i], after[i]) };
  }
}

function optional(
  name: string,
  meaning: string,
  counter: keyof ServingCounters,
  input: ServingInput,
): Column<Interval> {
  return count(
    name,
    meaning,
    (row) => (row.inputs.includes(input) ? row[counter] : null),
    `\`${input}\` is not set`,
  );
}

export const SERVING: Table<Interval> = {
  name: 'serving',
  row: 'a 10-second interval of a cluster',
  isBatched: true,
  list: listIntervals,
  columns: [
    count('from_us', 'Start of the interval', ({ fromUs }) => fromUs),
    count('until_us', 'End of the interval', ({ untilUs }) => untilUs),
    text('cluster', 'Cluster name', ({ cluster }) => cluster),
    count('gpu_ms', 'Powered time, summed over GPUs', ({ gpuMs }) => gpuMs),
    count('busy_gpu_ms', 'The part of gpu_ms with a running request', ({ busyGpuMs }) => busyGpuMs),
    count('slot_ms', 'Powered time, summed over slots', ({ slotMs }) => slotMs),
    count('busy_slot_ms', 'The part of slot_ms in use', ({ busySlotMs }) => busySlotMs),
    count('context_tokens', 'Prompt tokens of the jobs that ended', ({ promptTokens }) => promptTokens),
    optional('cached_tokens', 'Prompt tokens from a prefix cache', 'cachedTokens', 'prefixCache'),
    count(
      'generated_tokens',
      'Output tokens, including those of unfinished jobs',
      ({ outputTokens }) => outputTokens,
    ),
    optional('judged', "Its users' requests that ended without being cancelled", 'judged', 'objective'),
    optional('within_objective', 'Requests answered within the objective', 'good', 'objective'),
    optional('energy_joules', 'Energy of the compute nodes', 'joules', 'power'),
    optional('carbon_ug', 'Emissions as CO2e', 'micrograms', 'carbon'),
  ],
};
