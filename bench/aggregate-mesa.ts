/** Runs a scenario in aggregate mode and in Mesa (aggregate_mesa.py), and compares their speed and their metrics. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { sumOf } from '../sim/base/arithmetic.ts';
import type { Measures } from '../sim/study/metric.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const MODEL = fileURLToPath(new URL('aggregate_mesa.py', import.meta.url));
/** With eight seeds, equal models exceed this many standard errors in one of 13 metrics about 2 % of the time. */
const TOLERANCE = 4;

export interface TimedRun {
  readonly seconds: number;
  readonly metrics: Measures;
}

export function runMesa(python: string, scenario: ResolvedScenario): TimedRun & { readonly version: string } {
  const { error, status, stdout, stderr } = spawnSync(python, [MODEL, String(scenario.seed)], {
    input: JSON.stringify(scenario),
    encoding: 'utf8',
    // Idle BLAS threads would add to Mesa's CPU time.
    env: { ...process.env, OPENBLAS_NUM_THREADS: '1' },
  });
  if (status !== 0)
    throw new Error(
      `${python} cannot run the Mesa model; bench/README.md shows how to install it\n${stderr || error?.message}`,
    );
  return JSON.parse(stdout) as ReturnType<typeof runMesa>;
}

/** Returns a sample's mean, and the variance of that mean. */
function estimate(values: readonly number[]): { readonly mean: number; readonly variance: number } {
  const { length } = values;
  const mean = sumOf(values, (one) => one) / length;
  return { mean, variance: sumOf(values, (one) => (one - mean) ** 2) / (length - 1) / length };
}

/** Reports the mean CPU times and each of Mesa's metrics. Sets the exit code to 1 if a metric differs. */
export function compareRuns(own: readonly TimedRun[], mesa: readonly TimedRun[]): BenchmarkResults {
  const both = (valueOf: (run: TimedRun) => number): ReturnType<typeof estimate>[] =>
    [own, mesa].map((runs) => estimate(runs.map(valueOf)));
  const figures: BenchmarkResults = {};
  const different: string[] = [];
  for (const name of Object.keys(mesa[0].metrics)) {
    const [ours, theirs] = both(({ metrics }) => metrics[name] ?? NaN);
    const error = Math.sqrt(ours.variance + theirs.variance);
    const agrees = Math.abs(ours.mean - theirs.mean) <= TOLERANCE * error;
    if (!agrees) different.push(name);
    figures[name] = `${ours.mean.toFixed(3)}, Mesa ${theirs.mean.toFixed(3)}, SE ${error.toFixed(3)}`;
  }
  if (different.length > 0) process.exitCode = 1;
  const [ours, theirs] = both(({ seconds }) => seconds);
  return {
    ...figures,
    [`metrics that differ by more than ${TOLERANCE} standard errors (SE)`]: different,
    'Watershed, mean CPU s': rounded(ours.mean),
    'Mesa, mean CPU s': rounded(theirs.mean),
    'times as fast as Mesa': Number((theirs.mean / ours.mean).toFixed(1)),
  };
}
