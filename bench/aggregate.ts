/** Aggregate mode: its speed, its scaling and a comparison with Mesa, or with `--service` its difference from the message level. */
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { simulateAggregate } from '../sim/aggregate/simulation.ts';
import { loadScenario } from '../sim/run/load.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { measuresOf, type Measures } from '../sim/study/metric.ts';
import { compareRuns, runMesa, type TimedRun } from './aggregate-mesa.ts';
import { compareService, type ServiceCase } from './aggregate-service.ts';
import { wholeNumber } from './arguments.ts';
import { cpuSecondsOf, rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const SCENARIO = fileURLToPath(new URL('../examples/two-tariffs/blocks.yaml', import.meta.url));

const CASES: Readonly<Record<string, ServiceCase>> = {
  '1 node, 4 slots, queue 4, 30s': { nodes: 1, slots: 4, queue: 4, deadline: '30s' },
  '4 nodes, 2 slots, queue 4, 30s': { nodes: 4, slots: 2, queue: 4, deadline: '30s' },
  '4 nodes, 2 slots, queue 16, 5s': { nodes: 4, slots: 2, queue: 16, deadline: '5s' },
};
const LOADS = [0.5, 0.8, 1, 1.25, 2];

export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({
    args,
    options: {
      service: { type: 'boolean' },
      requests: { type: 'string', default: '3000' },
      python: { type: 'string' },
      seeds: { type: 'string', default: '8' },
    },
  });
  if (values.service === true) return measureService(Number(values.requests));
  const seeds = wholeNumber('--seeds', values.seeds, 5, 1_000);
  return { ...measureSpeed(), ...measureMesa(values.python, seeds) };
}

/** Returns the example with `scale` times its subscribers, demand and slots. */
function loadExample(scale: number): ResolvedScenario {
  const settings = [
    { path: 'users.0.people', value: 4_000 * scale },
    { path: 'users.0.rate', value: `${120_000 * scale}/d` },
    { path: 'templates.gpu.slots', value: 2 * scale },
  ];
  return loadScenario(SCENARIO, { settings });
}

function run(scenario: ResolvedScenario): TimedRun {
  let metrics: Measures = {};
  const seconds = cpuSecondsOf(() => {
    const { verdict, measurements } = simulateAggregate(scenario);
    if (verdict !== 'pass') throw new Error(`the run's verdict is ${verdict}`);
    metrics = measuresOf(measurements);
  });
  return { seconds, metrics };
}

function measureSpeed(): BenchmarkResults {
  const [first, warm, large] = [1, 1, 10].map((scale) => run(loadExample(scale)).seconds);
  return {
    '20,000 subscribers, first run, CPU s': rounded(first),
    '20,000 subscribers, second run, CPU s': rounded(warm),
    '200,000 subscribers, CPU s': rounded(large),
    'ratio to the second run': rounded(large / warm),
  };
}

/** The two simulators take turns, so that a change in the machine's load affects both. */
function measureMesa(python: string | undefined, seeds: number): BenchmarkResults {
  if (python === undefined) return { Mesa: 'skipped; pass --python with a Python that has Mesa installed' };
  const pairs = Array.from({ length: seeds }, (_, i) => {
    const scenario = loadScenario(SCENARIO, { seed: i + 1 });
    if (process.stderr.isTTY) process.stderr.write(`seed ${i + 1} of ${seeds}\r`);
    return { mesa: runMesa(python, scenario), own: run(scenario) };
  });
  const own = pairs.map((pair) => pair.own);
  const mesa = pairs.map((pair) => pair.mesa);
  return { peer: pairs[0].mesa.version, seeds, ...compareRuns(own, mesa) };
}

function measureService(requests: number): BenchmarkResults {
  const figures: BenchmarkResults = {};
  for (const [name, shape] of Object.entries(CASES))
    for (const load of LOADS) {
      const { message, aggregate } = compareService(shape, load, requests);
      figures[`${name}, load ${load}`] =
        `message ${message.toFixed(1)} %, aggregate ${aggregate.toFixed(1)} %`;
    }
  return figures;
}
