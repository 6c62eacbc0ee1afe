import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { loadScenario } from '../sim/explore/load.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { World } from '../sim/world/world.ts';
import { wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';

const FILE = fileURLToPath(new URL('../scenarios/quickstart.yaml', import.meta.url));

/** Returns the first cluster of the quickstart scenario, with `nodes` additional compute nodes. */
function growCluster(scenario: ResolvedScenario, nodes: number): ResolvedScenario {
  const [cluster] = scenario.clusters;
  const own = scenario.nodes.filter((node) => node.cluster === cluster.name);
  const template = own.find(({ types }) => types.includes('compute'))!;
  const more = Array.from({ length: nodes }, (_, i) => ({ ...template, name: `${cluster.name}/idle-${i}` }));
  return {
    ...scenario,
    clusters: [cluster],
    nodes: [...own, ...more],
    peerings: [],
    workloads: [],
    faults: [],
    expectations: { ...scenario.expectations, eventually: [], levels: [] },
  };
}

/**
 * Measures the heap and buffer bytes of a node that has not booted: its scenario entry, machine, configuration, keys
 * and identity. Runs in a separate process, so that it can force garbage collection.
 */
export function measure(args: string[]): BenchmarkResults {
  const options = { nodes: { type: 'string', default: '100000' } } as const;
  const nodes = wholeNumber('--nodes', parseArgs({ args, options }).values.nodes, 1, 10_000_000);
  if (globalThis.gc !== undefined) return weigh(nodes);
  const main = fileURLToPath(new URL('./main.ts', import.meta.url));
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    ['--expose-gc', '--import', 'tsx/esm', main, 'idle', '--nodes', String(nodes), '--json'],
    { encoding: 'utf8', cwd: fileURLToPath(new URL('..', import.meta.url)) },
  );
  if (status !== 0) throw new Error(stderr);
  return JSON.parse(stdout) as BenchmarkResults;
}

function weigh(nodes: number): BenchmarkResults {
  const quickstart = loadScenario(FILE);
  new World(growCluster(quickstart, 1)); // Exclude one-time allocations from the measurement.
  const atFirst = bytesInUse();
  const scenario = growCluster(quickstart, nodes);
  const withScenario = bytesInUse();
  const startNs = process.hrtime.bigint();
  const world = new World(scenario);
  const seconds = Number(process.hrtime.bigint() - startNs) / 1e9;
  const withWorld = bytesInUse();
  return {
    benchmark: 'idle',
    nodes,
    scenarioBytesPerNode: Math.round((withScenario - atFirst) / nodes),
    worldBytesPerNode: Math.round((withWorld - withScenario) / nodes),
    makingUsPerNode: Math.round((seconds * 1e7) / nodes) / 10,
    rssMb: Math.round(process.memoryUsage().rss / 2 ** 20),
    machines: world.machines.length,
  };
}

function bytesInUse(): number {
  globalThis.gc!();
  globalThis.gc!();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
