/** Aggregate mode: its speed and scaling, or with `--service` its difference from the message level. */
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { simulateAggregate } from '../sim/aggregate/simulation.ts';
import { loadScenario } from '../sim/explore/load.ts';
import { compareService, type ServiceCase } from './aggregate-service.ts';
import type { Figures } from './main.ts';

const SCENARIO = fileURLToPath(new URL('../examples/two-tariffs/blocks.yaml', import.meta.url));

const CASES: Readonly<Record<string, ServiceCase>> = {
  '1 node, 4 slots, queue 4, 30s': { nodes: 1, slots: 4, queue: 4, deadline: '30s' },
  '4 nodes, 2 slots, queue 4, 30s': { nodes: 4, slots: 2, queue: 4, deadline: '30s' },
  '4 nodes, 2 slots, queue 16, 5s': { nodes: 4, slots: 2, queue: 16, deadline: '5s' },
};
const LOADS = [0.5, 0.8, 1, 1.25, 2];

export function measure(args: string[]): Figures {
  const { values } = parseArgs({
    args,
    options: { service: { type: 'boolean' }, requests: { type: 'string', default: '3000' } },
  });
  return values.service === true ? measureService(Number(values.requests)) : measureSpeed();
}

/** Returns the CPU seconds of five years with `scale` times the example's subscribers, demand and slots. */
function cpuSeconds(scale: number): number {
  const settings = [
    { path: 'users.0.people', value: 4_000 * scale },
    { path: 'users.0.rate', value: `${120_000 * scale}/d` },
    { path: 'templates.gpu.slots', value: 2 * scale },
  ];
  const scenario = loadScenario(SCENARIO, { settings });
  const before = process.cpuUsage();
  const { verdict } = simulateAggregate(scenario);
  if (verdict !== 'pass') throw new Error(`the run's verdict is ${verdict}`);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

function measureSpeed(): Figures {
  const [first, warm, large] = [1, 1, 10].map(cpuSeconds);
  return {
    '20,000 subscribers, first run, CPU s': Number(first.toFixed(2)),
    '20,000 subscribers, second run, CPU s': Number(warm.toFixed(2)),
    '200,000 subscribers, CPU s': Number(large.toFixed(2)),
    'ratio to the second run': Number((large / warm).toFixed(1)),
  };
}

function measureService(requests: number): Figures {
  const figures: Figures = {};
  for (const [name, shape] of Object.entries(CASES))
    for (const load of LOADS) {
      const { message, aggregate } = compareService(shape, load, requests);
      figures[`${name}, load ${load}`] =
        `message ${message.toFixed(1)} %, aggregate ${aggregate.toFixed(1)} %`;
    }
  return figures;
}
