import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { sortSlowestFirst, storeDuration } from './durations.ts';
import { findLongFiles, runLongFiles } from './long-run.ts';
import { listProcesses } from './process-tree.ts';
import { selectShard } from './shards.ts';

const [MIXED, QUICK_ONLY, LOOP, EARLY_EXIT] = ['mixed', 'quick-only', 'endless-loop', 'early-exit'].map(
  (name) => `test/stages/fixtures/${name}.ts`,
);

describe('the runner of long tests', () => {
  let folder: string;
  let isOk: boolean;
  let log = '';

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-runner-'));
    const durations = join(folder, 'durations.json');
    const print = (text: string): void => void (log += `${text}\n`);
    isOk = await runLongFiles([LOOP, EARLY_EXIT, MIXED], { jobs: 2, durations, print });
  });
  after(() => rmSync(folder, { recursive: true }));

  it('finds only the files that have long tests', async () => {
    expect(await findLongFiles([QUICK_ONLY, MIXED])).to.deep.equal([MIXED]);
  });

  it('runs long tests and their hooks, but no quick test', () => {
    expect(log.match(/ran \w+/g)).to.deep.equal(['ran slow', 'ran hook', 'ran nested']);
  });

  it('names a test that loops synchronously', () => {
    expect(log).to.include(`was killed: a simulation loops (${LOOP})`);
  });

  it('kills a hung test and its child process', async () => {
    const pids = /pids (\d+) (\d+)/.exec(log)!.slice(1).map(Number);
    expect(listProcesses().map(({ pid }) => pid)).to.include(process.pid);
    while (listProcesses().some(({ pid }) => pids.includes(pid))) await sleep(10);
  });

  it('counts a hang and an early exit as failures, and continues after them', () => {
    expect(isOk).to.equal(false);
    expect(log.match(/(?<=^failed: ).*/gm)).to.have.members([LOOP, EARLY_EXIT]);
    expect(log.match(/^\d+ passed.*/gm)).to.deep.equal(['2 passed, 2 failed, 0 skipped']);
  });

  it('stores the duration of each file that passed', () => {
    expect(JSON.parse(readFileSync(join(folder, 'durations.json'), 'utf8'))).to.have.all.keys(MIXED);
  });

  it('starts with new files, and then the slowest', () => {
    const path = join(folder, 'order.json');
    storeDuration(path, 'fast', 1);
    storeDuration(path, 'slow', 9);
    expect(sortSlowestFirst(path, ['fast', 'slow', 'new'])).to.deep.equal(['new', 'slow', 'fast']);
  });
});

describe('shards', () => {
  const files = [...'gcafebd'];

  it('together have each file once, whatever order each of them is given', () => {
    const shards = [
      selectShard(files, '1/3'),
      selectShard(files.toReversed(), '2/3'),
      selectShard(files, '3/3'),
    ];
    expect(shards.flat()).to.have.members(files);
    expect(shards.map(({ length }) => length)).to.deep.equal([3, 2, 2]);
  });

  it('are rejected if they do not exist', () => {
    for (const shard of ['0/3', '4/3', '2', 'a/b'])
      expect(() => selectShard(files, shard)).to.throw(/no shard/);
  });
});
