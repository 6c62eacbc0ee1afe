import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { ROOT } from '../../support/repository.ts';
import { eventually } from '../hosts.ts';

const LINES = 5_000;

/** Logs 5 MB, and reports the dropped lines on stderr. With the argument `order`, it then logs an order. */
const PROGRAM = `
  import { countDroppedLines, flushLog, logOrder, openStdoutLog } from './live/base/log.ts';
  const log = openStdoutLog();
  for (let i = 0; i < ${LINES}; i++) {
    log.info({ i }, 'x'.repeat(1_000));
    await new Promise(setImmediate);
  }
  log.level = 'error';
  if (process.argv[1] === 'order') logOrder(log, { operator: 'ann' }, 'y'.repeat(2_000));
  // This timer outlasts the wait for ordinary lines.
  setTimeout(() => console.error(countDroppedLines()), 1_500);
  await flushLog(log);
  process.exit(0);
`;

describe('a log that nobody reads', function () {
  this.timeout(60_000);

  const run = (argument: string) =>
    spawn(process.execPath, ['--import', 'tsx/esm', '--input-type=module', '-e', PROGRAM, argument], {
      cwd: ROOT,
    });

  it('blocks neither the process nor its exit', async () => {
    const child = run('none');
    expect(await once(child, 'exit')).to.deep.equal([0, null]);
  });

  it('drops and counts ordinary lines, but keeps an order until it is read', async () => {
    const child = run('order');
    const [dropped] = await once(createInterface(child.stderr), 'line');
    const lines = (await text(child.stdout)).trim().split('\n');
    const entries = lines.map((line) => JSON.parse(line) as Record<string, unknown>);
    expect(entries.pop()).to.include({ order: true, operator: 'ann' });
    expect(Number(dropped)).to.be.above(0);
    expect(entries.map(({ i }) => i)).to.deep.equal([...Array(LINES - Number(dropped)).keys()]);
  });
});

/** Logs 100 lines, and never returns to the event loop. */
const HANGING_PROGRAM = `
  import { openStdoutLog } from './live/base/log.ts';
  const log = openStdoutLog();
  for (let i = 0; i < 100; i++) log.info({ i });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
`;

describe('the log of a process that hangs', () => {
  const options = ['--import', 'tsx/esm', '--input-type=module', '-e', HANGING_PROGRAM];
  let folder: string;
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'log-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  for (const target of ['pipe', 'file'])
    it(`has all its lines in a ${target}, so that killing the process loses none`, async () => {
      const path = join(folder, 'node.log');
      const file = openSync(path, 'a');
      const stdout = target === 'pipe' ? 'pipe' : file;
      const child = spawn(process.execPath, options, { cwd: ROOT, stdio: ['ignore', stdout, 'inherit'] });
      let piped = '';
      child.stdout?.on('data', (data: Buffer) => (piped += data.toString()));
      try {
        await eventually('the lines', () => {
          const logged = target === 'pipe' ? piped : readFileSync(path, 'utf8');
          expect(logged.match(/"i":\d+/g)?.length).to.equal(100);
        });
      } finally {
        child.kill('SIGKILL');
        closeSync(file);
      }
    });
});
