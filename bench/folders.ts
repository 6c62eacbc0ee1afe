/** The CPU time of the command line and a sole host for a folder of small files, compared with another built checkout. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { readIdentity } from '../live/base/identity.ts';
import { DEFAULT_PERIODS, eventually, Hosts, must } from '../test/live/hosts.ts';
import { rounded, usedSeconds } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';
import { say } from './pods/progress.ts';
import { ROOT, timeCommand } from './timed-command.ts';

const FILE_BYTES = 4_000;

/** CPU seconds. */
interface Cost {
  readonly client: number;
  readonly host: number;
}

type Costs = Record<'upload' | 'unchanged' | 'deletion', Cost>;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { baseline, files } = parseArgs({
    args,
    options: { baseline: { type: 'string' }, files: { type: 'string', default: '2000' } },
  }).values;
  if (!/^[1-9]\d*$/.test(files)) throw new Error('--files: expected a whole number above 0');
  const folder = mkdtempSync(join(tmpdir(), 'watershed-bench-'));
  try {
    mkdirSync(join(folder, 'Notes'));
    for (let i = 0; i < Number(files); i++)
      writeFileSync(join(folder, `Notes/${i}.txt`), randomBytes(FILE_BYTES));
    const own = await measureBuild(ROOT, folder, ['delete-folder', 'Notes']);
    const results = { cpuSeconds: own, deletionToUploadRatio: ratioOf(own.deletion, own.upload) };
    if (baseline === undefined) return results;
    const other = await measureBuild(baseline, folder, ['delete-all']);
    return {
      ...results,
      baselineCpuSeconds: other,
      uploadToBaselineRatio: ratioOf(own.upload, other.upload),
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function ratioOf(one: Cost, other: Cost): number {
  return rounded((one.client + one.host) / (other.client + other.host));
}

async function measureBuild(build: string, folder: string, deletion: readonly string[]): Promise<Costs> {
  const hosts = new Hosts();
  try {
    const node = await hosts.init('one', 'gateway,index,pod-host');
    node.program = resolve(build, 'cli/watershed.js');
    const { keys } = await hosts.form('town', [node], { set: DEFAULT_PERIODS });
    const key = hosts.key('user');
    await eventually('an account', () =>
      must('ledger', 'subscribe', readIdentity(key).id, ...node.gateway, '--key', keys[0]),
    );
    const pids = [node.process!.pid!];
    const costOf = (...words: string[]): Cost => {
      const before = usedSeconds(pids);
      const { cpuSeconds } = timeCommand(folder, ['pod', ...words, ...node.gateway, '--owner', key], build);
      say(`measured ${words[0]} of ${build}`);
      return { client: cpuSeconds, host: rounded(usedSeconds(pids) - before) };
    };
    return {
      upload: costOf('upload-folder', 'Notes', '--home', 'eu/fr'),
      unchanged: costOf('upload-folder', 'Notes', '--home', 'eu/fr'),
      deletion: costOf(...deletion, '--yes'),
    };
  } finally {
    await hosts.close();
  }
}
