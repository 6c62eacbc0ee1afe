/** The latency of one small STORE and the throughput of concurrent ones, compared with another built checkout. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { median } from '../core/kernel/quantile.ts';
import { DISK_FINE } from '../core/schema/disk-conditions.ts';
import { recordOf, type DiskWrite } from '../core/schema/disk-records.ts';
import { LOAD, STORE, type Stored } from '../core/schema/kinds.ts';
import { hashBytes } from '../live/base/identity.ts';
import type * as ContentsModule from '../live/devices/contents.ts';
import type * as DiskModule from '../live/devices/disk.ts';
import { ANN, useOf, writeOf } from '../test/core/economy/fixtures.ts';
import { POD_IDS, replicaOf } from '../test/live/support/pod-disk.ts';
import { testEnvelope } from '../test/support/test-envelope.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';
import { ROOT } from './timed-command.ts';

const WRITERS = 64;
const ROUND_MS = 500;

type Workload = (i: number, contents: ContentsModule.Contents) => DiskWrite;

const WORKLOADS: Record<string, Workload> = {
  record: (i) => ({
    key: `bench/${i}`,
    record: recordOf({ feature: { feature: 'bench', document: 'x'.repeat(200) } }),
  }),
  usage: (i) => writeOf(useOf(ANN, '2026-01-05', i)),
  pod: (i, contents) => replicaOf(hashBytes(`${i}`), [contents.putPod(Buffer.alloc(1_000, `${i} `))!]),
};

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({
    args,
    options: { baseline: { type: 'string' }, rounds: { type: 'string', default: '5' } },
  });
  const rounds = wholeNumber('--rounds', values.rounds, 1, 100);
  const roots = values.baseline === undefined ? [ROOT] : [ROOT, resolve(values.baseline)];
  const results: BenchmarkResults = {};
  for (const [name, workload] of Object.entries(WORKLOADS)) {
    const samples = roots.map(() => ({ latencyMs: [] as number[], perSecond: [] as number[] }));
    for (let round = 0; round < rounds; round++)
      for (const [i, root] of roots.entries()) {
        samples[i].latencyMs.push((await drive(root, workload, 1)).latencyMs);
        samples[i].perSecond.push((await drive(root, workload, WRITERS)).perSecond);
      }
    for (const figure of ['latencyMs', 'perSecond'] as const) {
      const [own, baseline] = samples.map((sample) => median(sample[figure]));
      const compared = roots.length > 1 && { baseline: rounded(baseline), ratio: rounded(own / baseline) };
      results[`${name} ${figure}`] = { own: rounded(own), ...compared };
    }
  }
  return results;
}

/** Each writer sends its next STORE in a later turn of the event loop, as the node's driver would. */
async function drive(
  root: string,
  workload: Workload,
  writers: number,
): Promise<{ latencyMs: number; perSecond: number }> {
  const load = (name: string) => import(pathToFileURL(join(root, 'dist/live/devices', name)).href);
  const { Disk } = (await load('disk.js')) as typeof DiskModule;
  const { Contents } = (await load('contents.js')) as typeof ContentsModule;
  const folder = mkdtempSync(join(tmpdir(), 'bench-disk-'));
  const contents = new Contents();
  contents.pods.findNeeded = () => new Set();
  const disk = new Disk(folder, POD_IDS, contents, (error) => {
    throw error;
  });
  const ask = (kind: number, body: unknown): Promise<unknown> =>
    new Promise((done) => disk.handle(testEnvelope({ kind, body }), (_kind, answer) => done(answer)));
  let count = 0;
  const store = async (): Promise<number> => {
    const writes = [workload(count++, contents)];
    const startMs = performance.now();
    const { condition } = (await ask(STORE, { writes })) as Stored;
    if (condition !== DISK_FINE) throw new Error(`a STORE ended with condition ${condition}`);
    return performance.now() - startMs;
  };
  try {
    await ask(LOAD, { after: '' });
    await store();
    const latenciesMs: number[] = [];
    const startMs = performance.now();
    const write = async (): Promise<void> => {
      for (; performance.now() < startMs + ROUND_MS; await nextTurn()) latenciesMs.push(await store());
    };
    await Promise.all(Array.from({ length: writers }, write));
    const perSecond = (latenciesMs.length * 1_000) / (performance.now() - startMs);
    return { latencyMs: median(latenciesMs), perSecond };
  } finally {
    await disk.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
