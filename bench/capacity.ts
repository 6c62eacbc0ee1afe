/** The memory, start time, idle cost and listing time of a live pod host, for libraries of different sizes. */
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { readIdentity } from '../live/base/identity.ts';
import { PodOwner } from '../live/client/pod-owner.ts';
import { RECORDS_FILE } from '../live/devices/stored-format.ts';
import { eventually, type Host } from '../test/live/hosts.ts';
import { memoryOf, reportOf } from '../test/live/support/pod-cluster.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import { cpuMsOf } from './inference/endpoint.ts';
import type { BenchmarkResults } from './main.ts';
import { openLibrary, type LibraryPlan } from './pods/library.ts';
import { say } from './pods/progress.ts';

const OPTIONS = {
  files: { type: 'string', default: '20000,200000' },
  deleted: { type: 'string', default: '0' },
  hosts: { type: 'string', default: '1' },
  seconds: { type: 'string', default: '60' },
  keep: { type: 'boolean', default: false },
} as const;

/** Node limits its heap to half of the memory, of which a machine with 4 GB reports about 3,800 MiB. */
const HEAP_MIB = 1_900;
const PROBE = new URL('pods/heap-probe.mjs', import.meta.url).href;
const START_MS = 1_800_000;
/** After its start, a host checks that every chunk is present. This allows for that. */
const SETTLE_MS_PER_FILE = 0.2;
const COMPARED = [
  'heapMb',
  'startCpuS',
  'idlePercentOfCore',
  'listingHostCpuS',
  'listingClientCpuS',
] as const;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: OPTIONS });
  const sizes = values.files.split(',').map((one) => wholeNumber('--files', one, 1, 10_000_000));
  const deleted = wholeNumber('--deleted', values.deleted, 0, 10_000_000);
  const hosts = wholeNumber('--hosts', values.hosts, 1, 3);
  const seconds = wholeNumber('--seconds', values.seconds, 1, 86_400);
  if (process.platform !== 'linux') return { capacity: 'not measured: it needs /proc, which only Linux has' };
  const cache = join(tmpdir(), 'watershed-capacity');
  mkdirSync(cache, { recursive: true });
  try {
    const libraries = [];
    for (const files of sizes)
      libraries.push(await measureLibrary(cache, { files, deleted, hosts }, seconds));
    const first = libraries[0];
    const last = libraries.at(-1)!;
    const ratios = COMPARED.map((name) => [name, rounded(last[name] / first[name])]);
    return { libraries, lastToFirst: { files: last.files / first.files, ...Object.fromEntries(ratios) } };
  } finally {
    if (!values.keep) rmSync(cache, { recursive: true });
  }
}

async function measureLibrary(cache: string, plan: LibraryPlan, seconds: number) {
  const { hosts, key } = await openLibrary(cache, plan);
  const [host] = hosts;
  try {
    for (const one of hosts) {
      one.launcher = ['env', `NODE_OPTIONS=--max-old-space-size=${HEAP_MIB} --import=${PROBE}`];
      one.start();
    }
    const start = await time('start', host, () => Promise.all(hosts.map((one) => waitForFiles(one, plan))));
    await time('settling', host, () => sleep(SETTLE_MS_PER_FILE * plan.files));
    await probe(host);
    const idle = await time('idle', host, () => sleep(seconds * 1_000));
    const { pauseMs } = await probe(host);
    const listing = await time('listing', host, () => list(host, key, plan));
    return {
      ...plan,
      heapMb: (await probe(host)).heapMb,
      peakResidentMb: memoryOf(host).peakMb,
      logMb: Math.round(statSync(join(host.folder, RECORDS_FILE)).size / 1e6),
      startS: start.wallS,
      startCpuS: start.hostCpuS,
      idlePercentOfCore: rounded((100 * idle.hostCpuS) / idle.wallS),
      longestIdlePauseMs: pauseMs,
      listingS: listing.wallS,
      listingHostCpuS: listing.hostCpuS,
      listingClientCpuS: listing.ownCpuS,
    };
  } finally {
    await Promise.all(hosts.map((one) => one.stop()));
  }
}

/** Waits until a host is ready, has loaded every file and key, and has compared them with the other hosts. */
async function waitForFiles(host: Host, { files }: LibraryPlan): Promise<void> {
  for (const endMs = Date.now() + START_MS; ; await sleep(1_000)) {
    const { exitCode, signalCode } = host.process!;
    if (exitCode !== null || signalCode !== null || Date.now() > endMs)
      throw new Error(`${host.name} did not start: ${host.log.slice(-2_000)}`);
    const { readiness, pods } = (await reportOf(host).catch(() => null)) ?? {};
    if (readiness?.isReady && pods?.held === files && pods.keyless + pods.unconfirmed + pods.sole === 0)
      return;
  }
}

async function list(host: Host, key: string, { files }: LibraryPlan): Promise<void> {
  host.trust();
  const pods = await new PodOwner(readIdentity(key), [host.url]).pods();
  const named = pods.filter(({ file }) => file !== undefined).length;
  if (named !== files) throw new Error(`the listing has ${named} of ${files} files`);
}

async function time(phase: string, host: Host, act: () => Promise<unknown>) {
  const read = (): number[] => [performance.now(), cpuMsOf([host.process!.pid!]), cpuMsOf([process.pid])];
  const before = read();
  await act();
  const [wallS, hostCpuS, ownCpuS] = read().map((ms, i) => rounded((ms - before[i]) / 1_000));
  say(`${phase}: ${wallS} s, ${hostCpuS} s of the host's CPU time, ${memoryOf(host).residentMb} MB resident`);
  return { wallS, hostCpuS, ownCpuS };
}

async function probe(host: Host): Promise<{ heapMb: number; pauseMs: number }> {
  host.log = '';
  host.process!.kill('SIGUSR2');
  await eventually('the heap probe', () => /^probe /m.test(host.log));
  const [, heapMb, pauseMs] = /^probe (\d+) (\d+)/m.exec(host.log)!.map(Number);
  return { heapMb, pauseMs };
}
