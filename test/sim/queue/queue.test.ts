import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { inspect } from 'node:util';
import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import type { SeedResult } from '../../../sim/fuzz/fuzz.ts';
import type { QueueConnection } from '../../../sim/queue/submit.ts';
import { parseRedisUrl } from '../../../sim/queue/redis.ts';
import { analyse } from '../../../sim/study/analysis.ts';
import type { RunExecutor } from '../../../sim/study/batches.ts';
import { Study, type Progress } from '../../../sim/study/study.ts';
import { writeStudyFolder } from '../../../sim/study/study-folder.ts';
import type { Variant } from '../../../sim/study/variant.ts';
import { HOUR_US } from '../../../core/kernel/time.ts';
import { RedisServer } from '../../support/redis-server.ts';
import { withFaults } from '../support/faulty-world.ts';
import { itLong } from '../../support/long.ts';

/** Imports from dist/, because workers accept only jobs from their own build. */
const built = async <T>(path: string): Promise<T> =>
  (await import(new URL(`../../../dist/${path}`, import.meta.url).href)) as T;
const { runSeeds } = await built<typeof import('../../../sim/fuzz/pool.ts')>('sim/fuzz/pool.js');
const { runOnThreads } = await built<typeof import('../../../sim/study/pool.ts')>('sim/study/pool.js');
const { runOnWorkers, fuzzOnWorkers } =
  await built<typeof import('../../../sim/queue/runs.ts')>('sim/queue/runs.js');
const WORKER = new URL('../../../dist/cli/experiments/worker.js', import.meta.url).href;

describe('a Redis URL', () => {
  it('is parsed into options and a display name with only host and port', () => {
    const place = parseRedisUrl('rediss://ann:s%23cret@queue.example/2', {});
    expect(place.name).to.equal('queue.example:6379');
    expect(place.options).to.deep.equal({
      host: 'queue.example',
      port: 6379,
      db: 2,
      username: 'ann',
      password: 's#cret',
      tls: { servername: 'queue.example' },
    });
    const given = parseRedisUrl('redis://[::1]:7000', { REDISCLI_AUTH: 'secret' });
    expect(given.options).to.deep.equal({ host: '::1', port: 7000, db: 0, password: 'secret' });
  });

  it('is rejected without revealing the password if it is malformed', () => {
    for (const url of [
      'redis://:se#cret@host',
      'redis://:100%secret@host',
      'redis://100%:secret@host',
      'http://:secret@host',
      'redis://',
      'secret',
      'redis://h/secret',
    ])
      expect(() => parseRedisUrl(url, {}), url)
        .to.throw(/expected redis:\/\/USER:PASSWORD@HOST:PORT/)
        .with.property('message')
        .that.does.not.match(/cret/);
  });
});

describe('runs on many machines', function () {
  this.timeout(60_000);
  const scenario = { ...withFaults(), durationUs: 8_000_000 };
  const variants: Variant[] = [{ name: scenario.name, settings: {}, scenario }];
  const workers: ChildProcess[] = [];
  let folder: string;
  let server: RedisServer;
  /** Stops any study that is still running after a test fails. */
  let isOver = false;

  before(async function () {
    const started = await RedisServer.start();
    if (started === null) this.skip();
    server = started;
    folder = mkdtempSync(join(tmpdir(), 'watershed-queue-'));
    startWorker();
    startWorker();
  });
  after(async () => {
    isOver = true;
    if (server === undefined) return;
    for (const worker of workers) worker.kill('SIGKILL');
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  /** Starts a worker that is declared dead after half a second without renewing its lease. */
  function startWorker(): void {
    const options = JSON.stringify({ redis: server.url, jobs: 1, leaseMs: 500 });
    const program = `import { runWorker } from '${WORKER}'; process.exitCode = await runWorker(${options})`;
    workers.push(spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: 'ignore' }));
  }

  function exchange(news: string[] = []): QueueConnection {
    return { place: parseRedisUrl(server.url), tell: (output) => news.push(output) };
  }

  /**
   * Submits two seeds and cancels them once `isDone` returns true. The runs are too long to finish during a
   * test.
   */
  function ask(news: string[], isDone: () => boolean): Promise<void> {
    const seeded = [1, 2].map((seed) => ({ ...scenario, seed, durationUs: 24 * HOUR_US }));
    return runOnWorkers(exchange(news))(
      seeded,
      () => undefined,
      () => isOver || isDone(),
    );
  }

  /** Runs a study and returns its tables. */
  async function study(name: string, makeParts: RunExecutor, onFirst = (): void => undefined) {
    const path = join(folder, name);
    const onProgress = ({ done }: Progress): void => (done === 1 ? onFirst() : undefined);
    const runs = new Study(path, variants, { from: 1, to: 4 });
    await runs.run(makeParts, onProgress, () => isOver);
    writeStudyFolder(runs, analyse(variants, runs.results));
    const tables = readdirSync(path).filter((file) => file.endsWith('.csv'));
    return tables.sort().map((file) => `${file}\n${readFileSync(join(path, file), 'utf8')}`);
  }

  async function until(isSo: () => boolean): Promise<void> {
    while (!isSo()) await delay(50);
  }

  itLong('produce the same tables as one core, even if a worker is killed', async () => {
    const expected = await study('here', runOnThreads(1));
    // Wait for both workers, so that each has a job when the first result arrives.
    await until(() => server.ask('client', 'list').filter((line) => line.includes(':w:')).length === 2);
    const kill = (): void => void workers[0].kill('SIGKILL');
    expect(await study('there', runOnWorkers(exchange()), kill)).to.deep.equal(expected);
    await until(() => server.ask('xrange', server.ask('keys', '*:events')[0], '-', '+').includes('stalled'));
  });

  itLong('return the same fuzz results as local runs, in seed order', async () => {
    const seeds = { from: 3, to: 5 };
    const here: SeedResult[] = [];
    const there: SeedResult[] = [];
    const never = (): boolean => isOver;
    await runSeeds(scenario, seeds, 1, (result) => here.push(result), never);
    const done = await fuzzOnWorkers(exchange(), scenario, seeds, (result) => there.push(result), never);
    expect(done).to.equal(3);
    expect(there).to.deep.equal(here);
  });

  itLong('are requeued when a worker stops, and wait for a worker of the same version', async () => {
    const news: string[] = [];
    let isEnough = false;
    const other = `watershed:${Buffer.from('runs-0.0.9-abcdef01').toString('base64')}:w:leeds-7-x4`;
    const stranger = server.hold('client', 'setname', other);
    const asked = ask(news, () => isEnough);
    const [, worker] = workers;
    await until(() => server.ask('keys', '*:lock').length > 0);
    worker.kill('SIGTERM');
    await until(() => worker.exitCode === 0);
    expect(server.ask('keys', '*:lock')).to.deep.equal([]);
    await until(() => news.length > 0);
    stranger.kill();
    expect(news[0]).to.match(/^the workers run Watershed 0\.0\.9-abcdef01, but this command runs \d/);
    isEnough = true;
    await asked;
    const left = server.ask('keys', '*');
    expect(left.join(' '))
      .to.match(/:meta/)
      .and.not.match(/asker|answers|runs-[^:]*:[^:]*-\d+( |$)/);
    for (const key of left) expect(Number(server.ask('pttl', key)[0]), key).to.be.within(1, 3_600_000);
  });

  it('fail and name both workers if one seed gives two digests', async () => {
    for (const worker of workers) worker.kill('SIGKILL');
    await until(() => !server.ask('client', 'list').some((line) => line.includes(':w:')));
    const news: string[] = [];
    const asked = ask(news, () => false).then(
      () => 'nothing was wrong',
      ({ message }: Error) => message,
    );
    await until(() => server.ask('keys', '*:asker:*').length > 0);
    const answers = server.ask('keys', '*:asker:*')[0].replace('asker', 'answers');
    for (const [by, digest] of Object.entries({ 'leeds-7-x4': 'aaaa', 'york-8-x4': 'bbbb' }))
      server.push(answers, gzipSync(JSON.stringify({ at: 0, by, digest, result: { parts: [], tookMs: 1 } })));
    expect(await asked).to.equal('seed 1 gave different digests: aaaa on leeds-7-x4, bbbb on york-8-x4');
    expect(news[0]).to.match(/^no workers are connected; start workers with `npx watershed worker/);
  });

  it('fail on a wrong password without revealing it', async () => {
    const place = parseRedisUrl(server.url.replace('sesame', 'barley'));
    const refused = runOnWorkers({ place, tell: () => undefined })(
      [scenario],
      () => undefined,
      () => isOver,
    );
    const error = await refused.then(
      () => null,
      (error: Error) => error,
    );
    expect(inspect(error))
      .to.match(/QueueError: Redis at 127\.0\.0\.1:\d+: WRONGPASS/)
      .and.not.match(/barley/);
  });
});
