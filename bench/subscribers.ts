import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { loadScenario } from '../sim/run/load.ts';
import { simulate } from '../sim/run/simulate.ts';
import { wholeNumber } from './arguments.ts';
import { cpuSecondsOf, rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const SCENARIO = fileURLToPath(new URL('./subscribers.yaml', import.meta.url));

/** Compares the CPU time of twelve billing months with that of the same run with a quarter of the subscribers. */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({ args, options: { people: { type: 'string', default: '2000' } } });
  const people = wholeNumber('--people', values.people, 4, 5_000);
  const quarter = Math.floor(people / 4);
  // The first run only warms up the compiler.
  const [, small, large] = [quarter, quarter, people].map(timeRun);
  return { small, large, ratio: rounded(large.cpuSeconds / small.cpuSeconds) };
}

function timeRun(people: number): { people: number; events: number; cpuSeconds: number } {
  const scenario = loadScenario(SCENARIO);
  const workloads = scenario.workloads.map((workload) => ({ ...workload, users: people }));
  let events = 0;
  const seconds = cpuSecondsOf(() => {
    const summary = simulate({ ...scenario, workloads }).summary();
    if (summary.verdict !== 'pass') throw new Error(`${summary.verdict}: ${summary.reasons.join('; ')}`);
    events = summary.events;
  });
  return { people, events, cpuSeconds: rounded(seconds) };
}
