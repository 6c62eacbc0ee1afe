import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { runSeed } from '../sim/fuzz/fuzz.ts';
import { drawFaultSchedule, underSchedule } from '../sim/generators/fault-schedule.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { loadScenario } from '../sim/run/load.ts';
import { World } from '../sim/world/world.ts';
import type { BenchmarkResults } from './main.ts';
import { rounded } from './cpu-time.ts';

const PILOT = fileURLToPath(new URL('../scenarios/pilot-three-clusters.yaml', import.meta.url));

/** Runs the same faults and workload as `fuzz`, without watchers or invariant checks. */
function runBare(scenario: ResolvedScenario, seed: number): void {
  const faulty = underSchedule({ ...scenario, seed }, drawFaultSchedule(scenario, seed));
  const world = new World(faulty);
  world.start();
  world.run(faulty.durationUs);
}

/** Compares the seeds per CPU second of `fuzz` with the same runs without checks. The two alternate in one process. */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({
    args,
    options: { scenario: { type: 'string' }, seeds: { type: 'string' }, rounds: { type: 'string' } },
  });
  const scenario = loadScenario(values.scenario ?? PILOT);
  const seeds = Number(values.seeds ?? 50);
  const rounds = Number(values.rounds ?? 4);
  const cold = secondsOf(seeds, (seed) => runSeed(scenario, seed));
  let judged = Infinity;
  let bare = Infinity;
  for (let round = 0; round < rounds; round++) {
    bare = Math.min(
      bare,
      secondsOf(seeds, (seed) => runBare(scenario, seed)),
    );
    judged = Math.min(
      judged,
      secondsOf(seeds, (seed) => runSeed(scenario, seed)),
    );
  }
  return {
    seeds,
    seedsPerCpuSecondAtFirst: rounded(seeds / cold, 1),
    seedsPerCpuSecond: rounded(seeds / judged, 1),
    bareRunsPerCpuSecond: rounded(seeds / bare, 1),
    ratio: Math.round((bare / judged) * 100) / 100,
  };
}

function secondsOf(seeds: number, run: (seed: number) => void): number {
  const start = process.cpuUsage();
  for (let seed = 1; seed <= seeds; seed++) run(seed);
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1_000_000;
}
