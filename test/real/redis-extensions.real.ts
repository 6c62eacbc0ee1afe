/** Workers with and without a study's extension, against a real Redis or Valkey server on loopback. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { RedisServer } from '../support/redis-server.ts';
import { TOWN, useFolders } from '../sim/extensions/support.ts';

const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));
const extension = (value: number) => `import { writeFileSync } from 'node:fs';
writeFileSync('executed', '');
export default {
  metrics: { mine: { measure: () => ${value} } },
  invariants: { early: { onSecond: ({ time }) => time < ${value} || 'too late' } },
};`;

describe('extensions on Redis workers', function () {
  this.timeout(120_000);
  const { write } = useFolders();
  const children: ChildProcess[] = [];
  let server: RedisServer | null = null;

  beforeEach(async function () {
    server = (await RedisServer.start()) ?? this.skip();
  });
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    await server?.stop();
  });

  /** Runs a command in a new folder, as if on another machine. */
  function start(line: string, value: number) {
    const cwd = dirname(write({ 'mine.ts': extension(value), 'town.yaml': TOWN }));
    const child = spawn(process.execPath, [CLI, ...line.split(' '), '--redis', server!.url], { cwd });
    children.push(child);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    return {
      cwd,
      child,
      text: () => output.replace(/\s+/g, ' '),
      status: once(child, 'close').then(([code]) => code),
    };
  }
  const STUDY = 'run town.yaml --seeds 1..2 --out s --extension mine.ts';
  const FUZZ = 'fuzz town.yaml --seeds 1 --extension mine.ts';

  it('run if the hashes are equal', async () => {
    start('worker --jobs 1 --extension mine.ts', 4321);
    const study = start(STUDY, 4321);
    expect(await study.status, study.text()).to.equal(0);
    expect(readFileSync(join(study.cwd, 's/measures.csv'), 'utf8')).to.contain(',4321');
  });

  it('check invariants while fuzzing', async () => {
    start('worker --jobs 1 --extension mine.ts', 2);
    const fuzz = start(FUZZ, 2);
    expect(await fuzz.status, fuzz.text()).to.equal(1);
    expect(fuzz.text()).to.contain('violated: early: too late');
  });

  for (const [what, flag, line, reason] of [
    [
      'has another version',
      ' --extension mine.ts',
      STUDY,
      /mine\.ts \(hash \w{12}\), but the worker has mine\.ts \(hash \w{12}\)/,
    ],
    ['was not given the file', '', FUZZ, /mine\.ts \(hash \w{12}\), but the worker was started without it/],
  ] as const)
    it(`are refused on both sides if the worker ${what}`, async () => {
      const worker = start(`worker --jobs 1${flag}`, flag === '' ? 1 : 2);
      const submitter = start(line, 1);
      expect(await submitter.status, submitter.text()).to.equal(64);
      worker.child.kill('SIGTERM');
      await worker.status;
      for (const side of [submitter, worker]) expect(side.text()).to.match(reason);
      expect(existsSync(join(worker.cwd, 'executed'))).to.equal(flag !== '');
    });
});
