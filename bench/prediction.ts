/** Compares the scenario from `cluster export` with the live federation, whose hosts are joined by delayed links. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { Hosts } from '../test/live/hosts.ts';
import { wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';
import { DelayedNetwork, findObstacle, runOn } from './prediction/network.ts';
import { compareWithExport, NODES, type Plan } from './prediction/pilot.ts';

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({
    args,
    options: {
      delay: { type: 'string', default: '40' },
      seconds: { type: 'string', default: '60' },
      seed: { type: 'string', default: '1' },
      // Internal: the benchmark restarts itself inside this network, so that its clients are on the gateway's host.
      network: { type: 'string' },
    },
  });
  const delayMs = wholeNumber('--delay', values.delay, 0, 200);
  const seconds = wholeNumber('--seconds', values.seconds, 30, 3_600);
  const seed = wholeNumber('--seed', values.seed, 0, 2 ** 31);
  const stop = new AbortController();
  process.on('SIGINT', () => stop.abort());
  const { signal } = stop;
  if (values.network !== undefined) return runInside({ network: values.network, seconds, seed, signal });
  const obstacle = findObstacle();
  if (obstacle !== null) return { prediction: `not measured: ${obstacle}` };
  const network = new DelayedNetwork();
  try {
    await network.open(NODES.length, delayMs);
    return { delayMs, ...(await restartInside(network.name, args, signal)) };
  } finally {
    await network.close();
  }
}

async function restartInside(
  network: string,
  args: string[],
  signal: AbortSignal,
): Promise<BenchmarkResults> {
  const self = [process.execPath, ...process.execArgv, process.argv[1]!, 'prediction', ...args];
  const [program, ...words] = [...runOn(network, 1), ...self, '--network', network, '--json'];
  const child = spawn(program!, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  signal.addEventListener('abort', () => child.kill('SIGINT'));
  const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  if (child.exitCode !== 0) throw new Error('the run inside the network failed; its error is printed above');
  return JSON.parse(output) as BenchmarkResults;
}

async function runInside(plan: Plan): Promise<BenchmarkResults> {
  const hosts = new Hosts();
  try {
    return await compareWithExport(hosts, plan);
  } catch (error) {
    console.error(hosts.problems());
    throw error;
  } finally {
    await hosts.close();
  }
}
