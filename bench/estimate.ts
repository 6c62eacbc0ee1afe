/** Compares profiles that were estimated from data sheets with published benchmarks and with two vLLM runs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { groupBy } from '../sim/base/group-by.ts';
import { classOf } from '../sim/scenario/estimate/accuracy.ts';
import { formatEstimate } from '../sim/scenario/estimate/include-file.ts';
import { PREDICTIONS, summarizeErrors, type Basis } from './estimate/errors.ts';
import { fitConstants } from './estimate/fit.ts';
import { plotLatencies, type Point } from './estimate/plot.ts';
import { llamaServer, readServers } from './estimate/published.ts';
import type { BenchmarkResults } from './main.ts';
import { describeReplay, replay, TIMINGS, type Replay } from './servers/replay.ts';
import { replayVllm, VLLM_RUNS } from './vllm.ts';

function replayEstimate(folder: string, run: (typeof VLLM_RUNS)[number]): Replay {
  const library = formatEstimate(llamaServer('Llama-3.1-8B', run.prefix, 1), { name: 'gpu', model: 'llm' });
  return replay(run.label, replayVllm(folder, run).measured, library, 'gpu', run.slots);
}

export function measure(args: string[]): BenchmarkResults {
  const { positionals, values } = parseArgs({
    args,
    allowPositionals: true,
    options: { plot: { type: 'string' }, fit: { type: 'boolean' } },
  });
  if (positionals.length !== 1)
    throw new Error('give the folder that has serving-benchmarks/, sizing/ and vllm/');
  const servers = readServers(positionals[0]);
  const fitted = servers.filter(({ isHeldOut }) => !isHeldOut);
  if (values.fit) return { benchmark: 'estimate', ...fitConstants(fitted) };

  const heldOut = servers
    .filter(({ isHeldOut }) => isHeldOut)
    .map((published) => ({
      label: published.label,
      serverClass: classOf(published.server),
      alone: PREDICTIONS.alone(published),
      one: PREDICTIONS.one(published),
      two: PREDICTIONS.two(published),
    }));
  const runs = VLLM_RUNS.map((run) => replayEstimate(join(positionals[0], 'vllm'), run));
  const latencyOf = TIMINGS['latency, s'];
  const dense = heldOut.filter(({ serverClass }) => serverClass === 'dense' || serverClass === 'fp4');
  const experts = heldOut.filter(({ serverClass }) => serverClass === 'experts' || serverClass === 'hybrid');
  const panels = [
    { title: 'Dense models: estimate alone', points: dense.flatMap(({ alone }) => alone) },
    { title: 'Dense models: two measurements', points: dense.flatMap(({ two }) => two) },
    { title: 'Experts and hybrids: estimate alone', points: experts.flatMap(({ alone }) => alone) },
    { title: 'Experts and hybrids: two measurements', points: experts.flatMap(({ two }) => two) },
    ...runs.map(({ label, measured, predicted }) => ({
      title: `${label} requests: estimate alone`,
      points: measured.map((one, i) => ({ measuredS: latencyOf(one), predictedS: latencyOf(predicted[i]) })),
    })),
  ];
  if (values.plot !== undefined) writeFileSync(values.plot, plotLatencies(panels));
  return Object.assign(
    { benchmark: 'estimate' },
    ...groupBy(fitted, ({ server }) => classOf(server)).map((same) => ({
      [`fitted ${classOf(same[0].server)}, error in %`]: summarizeErrors(same.flatMap(PREDICTIONS.alone)),
    })),
    ...groupBy(heldOut, ({ serverClass }) => serverClass).map((same) =>
      describeErrors(`held-out ${same[0].serverClass}`, same),
    ),
    ...heldOut.map((one) => describeErrors(one.label, [one])),
    ...runs.map(describeReplay),
  );
}

function describeErrors(label: string, servers: readonly Record<Basis, Point[]>[]): object {
  const entries = (['alone', 'one', 'two'] as const)
    .map((basis) => ({ basis, points: servers.flatMap((server) => server[basis]) }))
    .filter(({ points }) => points.length > 0)
    .map(({ basis, points }) => [`${label}, ${basis}, error in %`, summarizeErrors(points)]);
  return Object.fromEntries(entries);
}
