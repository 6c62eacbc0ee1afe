/** Measures the CPU time and memory of the nodes of a TLS cluster that receives no requests. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DEFAULT_PERIODS, eventually, Hosts, must } from '../test/live/hosts.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import { CAN_MEASURE_CPU, cpuMsOf } from './inference/endpoint.ts';
import type { BenchmarkResults } from './main.ts';

const MODEL = 'bench/embed';
/** The wait before the measurement. V8 takes up to 100 s to release the memory that the start has used. */
const SETTLE_MS = 120_000;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: { seconds: { type: 'string', default: '60' } } });
  const seconds = wholeNumber('--seconds', values.seconds, 1, 86_400);
  if (!CAN_MEASURE_CPU) return { idleCluster: 'not measured: it needs /proc, which only Linux has' };
  const hosts = new Hosts();
  try {
    const nodes = [
      await hosts.init('gateway', 'gateway,index,bridge', '--model', `${MODEL}=remote`),
      await hosts.init('pod-host', 'pod-host,index'),
      await hosts.init('compute', 'compute', '--model', `${MODEL}=built-in`),
    ];
    const { keys } = await hosts.form('bench', nodes, { set: DEFAULT_PERIODS });
    // One request makes the compute node load its model.
    await eventually('an answer', () =>
      must('ask', 'river', '--model', MODEL, ...nodes[0].gateway, '--owner', keys[0]),
    );
    await sleep(SETTLE_MS);
    const pids = nodes.map((node) => node.process!.pid!);
    const beforeMs = pids.map((pid) => cpuMsOf([pid]));
    await sleep(seconds * 1_000);
    return Object.fromEntries(
      pids.map((pid, i) => [
        nodes[i].name,
        {
          percentOfCore: rounded((cpuMsOf([pid]) - beforeMs[i]) / seconds / 10),
          residentMiB: residentMiBOf(pid),
        },
      ]),
    );
  } finally {
    await hosts.close();
  }
}

function residentMiBOf(pid: number): number {
  return Math.round(Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1_024);
}
