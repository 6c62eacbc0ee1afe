/**
 * Three hosts store files and answer chat requests through kills, a full disk, damage, a replacement and a restore.
 * POD_TEST_MB sets the size. At 5000, the hosts store 5 GB in 20,000 pods, one of 1 GiB, and need 30 GB of disk space.
 * Only the first POD_TEST_WRITES pods, by default a fifth, are written through gateways. The others are small, and are
 * put into the hosts' folders beforehand, which saves most of the time.
 */
import { execFile, spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readSync, rmSync } from 'node:fs';
import { readFileSync, writeFileSync, writeSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'chai';
import type { PodPolicy } from '../../../core/schema/pod-terms.ts';
import type { Vector } from '../../../core/schema/pod-version.ts';
import { hashBytes } from '../../../live/base/identity.ts';
import type { Client } from '../../../live/client/client.ts';
import { GatewayRefused } from '../../../live/client/gateway-calls.ts';
import type { TransferProgress } from '../../../live/client/pod-responses.ts';
import { AT_HOME } from '../../support/pods.ts';
import { eventually, type Host } from '../hosts.ts';
import { Chat, memoryOf, PodCluster, reportOf, seededBytes } from '../support/pod-cluster.ts';
import { seedPods } from '../support/seeded-pods.ts';

const MB = Number(process.env['POD_TEST_MB'] ?? 50);
if (!(MB >= 25 && MB <= 5_000)) throw new Error('POD_TEST_MB must be a number from 25 to 5000');
const POD_COUNT = Math.round(4 * MB);
/** Pod 1 is the largest. The next ones share 40 % of the bytes, and the small ones the rest. */
const LARGEST_BYTES = Math.round((MB / 5_000) * 2 ** 30);
const MEDIUM_COUNT = Math.max(2, Math.round(POD_COUNT / 200));
const WRITE_COUNT = Math.min(
  POD_COUNT,
  Number(process.env['POD_TEST_WRITES'] ?? Math.max(60, Math.round(POD_COUNT / 5))),
);
if (!(WRITE_COUNT >= 50 + MEDIUM_COUNT))
  throw new Error(`POD_TEST_WRITES must be at least ${50 + MEDIUM_COUNT}`);
const WORKERS = 16;
const WAIT_MS = 180_000 + 120 * MB;
const REPORT_MS = 10_000;
const FULL = /disk is full/;

function sizeOf(number: number): number {
  if (number === 1) return LARGEST_BYTES;
  if (number <= 1 + MEDIUM_COUNT) return Math.round((0.4e6 * MB) / MEDIUM_COUNT) + number;
  const meanBytes = (0.6e6 * MB - LARGEST_BYTES) / (POD_COUNT - 1 - MEDIUM_COUNT);
  return Math.round((meanBytes * (1 + ((number * 61) % 99))) / 50);
}

/** Includes the children that have ended. */
function cpuSecondsOf(pid: number): number {
  const ticks = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 15);
  return Math.round(ticks.reduce((sum, one) => sum + Number(one), 0) / 100);
}

interface Acknowledged {
  readonly policy: PodPolicy;
  readonly seed: number;
}

describe(`three live hosts with ${MB} MB in ${POD_COUNT} pods`, function () {
  this.timeout(4 * WAIT_MS).bail(true);
  const numbers = Array.from({ length: POD_COUNT }, (_, i) => i + 1);
  const written = numbers.slice(0, WRITE_COUNT);
  const seeded = numbers.slice(WRITE_COUNT);
  const early = written.slice(1, 0.8 * WRITE_COUNT);
  const late = written.slice(Math.floor(0.8 * WRITE_COUNT));
  const [overwritten, deleted] = [0, 1].map((rest) =>
    early.slice(MEDIUM_COUNT).filter((n) => n % 19 === rest),
  );
  const files = new Map<number, Acknowledged>();
  const peaksMb = new Map<Host, number>();
  let cluster: PodCluster;
  let a: Host;
  let b: Host;
  let c: Host;
  let d: Host;
  let clients: Client[];
  let chat: Chat;
  let startMs = 0;
  let reportedMs = 0;
  let answersBefore = 0;
  let retries = 0;
  let hasFailed = false;

  function say(text: string): void {
    reportedMs = performance.now();
    console.log(`      ${((reportedMs - startMs) / 1_000).toFixed(0).padStart(4)} s  ${text}`);
  }
  const sayRarely = (text: string): void => void (performance.now() - reportedMs > REPORT_MS && say(text));
  const settle = () => cluster.settle(WAIT_MS, sayRarely);
  const at = (name: string): string => join(cluster.hosts.root, name);
  const list = ({ folder }: Host, name = 'contents'): string[] =>
    existsSync(join(folder, name)) ? readdirSync(join(folder, name)).sort() : [];
  const notePeak = (host: Host) => peaksMb.set(host, Math.max(peaksMb.get(host) ?? 0, memoryOf(host).peakMb));

  async function connect(): Promise<void> {
    clients = await Promise.all(cluster.nodes.map((_, i) => cluster.connect(i)));
    (chat ??= new Chat(clients, 250)).clients = clients;
  }

  /** Runs the command in its own process, so that the chat goes on. It rejects unless the exit code is 0. */
  async function watershed(...words: string[]): Promise<string> {
    const env = { ...process.env, WATERSHED_PASSPHRASE: 'this protects nothing' };
    const { stdout } = await promisify(execFile)(process.execPath, [a.program, ...words], { env });
    say(`${words.slice(0, 2).join(' ')} has ended`);
    return stdout.replace(/\s+/g, ' ');
  }

  async function kill(host: Host, why: string): Promise<void> {
    notePeak(host);
    await host.stop('SIGKILL');
    say(`killed ${host.name} ${why}`);
  }

  async function killAndRestart(host: Host, why: string): Promise<void> {
    await kill(host, why);
    await sleep(1_000);
    // Loading 16,000 pods takes about 9 s of CPU time, for which the other processes compete.
    await host.start().until(true, WAIT_MS);
  }

  async function forEach<T>(verb: string, items: readonly T[], act: (item: T) => Promise<unknown>) {
    const queue = items.values();
    let done = 0;
    const work = async (): Promise<void> => {
      for (const item of queue) {
        if (hasFailed) return;
        await act(item);
        sayRarely(`${verb} ${++done} of ${items.length}`);
      }
    };
    await Promise.all(Array.from({ length: WORKERS }, work));
    say(`${verb} ${items.length}`);
  }

  /** If a primary was killed, two hosts may have applied one write. Only the vector of a read covers both copies. */
  function readContext(number: number): Promise<Vector> {
    return eventually(
      `a current read of pod ${number}`,
      async () => {
        const { vector, mayBeStale } = await clients[number % clients.length].pods.look(number);
        expect(mayBeStale).to.equal(false);
        return vector;
      },
      WAIT_MS,
    );
  }

  /** Every fourth pod is encrypted, including the largest. Like a user, it repeats a write that may succeed later. */
  async function write(number: number, onProgress = (_: TransferProgress): void => undefined): Promise<void> {
    const { pods } = clients[number % clients.length];
    const before = files.get(number);
    const terms = { ...AT_HOME, encryptionRequired: number % 4 === 1 };
    const policy = before?.policy ?? pods.signPolicy(number, 1, 'eu/fr', terms);
    const seed = (before?.seed ?? 0) + number;
    const context = before === undefined ? [] : await readContext(number);
    const options = { context, file: { name: `file ${seed}` }, onProgress };
    for (const endMs = Date.now() + WAIT_MS; ; retries++, await sleep(500))
      try {
        await pods.upload(policy, seededBytes(seed, sizeOf(number)), options);
        return void files.set(number, { policy, seed });
      } catch (error) {
        const isTransient =
          error instanceof GatewayRefused &&
          (error.retryable || !error.definite) &&
          !FULL.test(error.message);
        if (!isTransient || hasFailed || Date.now() > endMs)
          throw new Error(`pod ${number}: ${(error as Error).message}`, { cause: error });
        if (number === 1) say(`repeating the largest file: ${(error as Error).message}`);
      }
  }

  async function isIntact(host: Host, name: string): Promise<boolean> {
    const bytes = await readFile(join(host.folder, 'contents', name));
    return name.endsWith(hashBytes(bytes));
  }

  function flipBit(host: Host, name: string): void {
    const file = openSync(join(host.folder, 'contents', name), 'r+');
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, 0);
    writeSync(file, Buffer.of(byte[0] ^ 1), 0, 1, 0);
    closeSync(file);
  }

  /** A file size limit makes the process's writes fail, as on a full disk. */
  const limitFiles = (pid: number, bytes: string): boolean =>
    spawnSync('prlimit', ['--pid', String(pid), `--fsize=${bytes}:`]).status === 0;

  before(async function () {
    if (!limitFiles(process.pid, 'unlimited')) this.skip();
    startMs = performance.now();
    cluster = new PodCluster({ storageBytes: Math.max(1e9, 2.5e6 * MB) });
    hasFailed = true;
    await cluster.form(['a', 'b', 'c']);
    [a, b, c] = cluster.nodes;
    await Promise.all(cluster.nodes.map((host) => host.stop()));
    await seedPods(cluster, cluster.nodes, seeded.map(sizeOf), WRITE_COUNT + 1);
    say(`seeded ${seeded.length} pods`);
    for (const host of cluster.nodes) host.start();
    await settle();
    await connect();
    hasFailed = false;
    say(`the cluster runs in ${cluster.hosts.root}`);
  });

  afterEach(async function () {
    hasFailed ||= this.currentTest?.state === 'failed';
    if (hasFailed) return;
    hasFailed = true;
    await eventually('a chat answer during this step', () => chat.firstTokenMs.length > answersBefore);
    answersBefore = chat.firstTokenMs.length;
    for (const { name, process: child, log } of cluster.nodes)
      expect([child?.exitCode, child?.signalCode], `${name}: ${log.slice(-1_000)}`).to.deep.equal([
        null,
        null,
      ]);
    expect(chat.wrongAnswers).to.deep.equal([]);
    for (const host of cluster.nodes) notePeak(host);
    hasFailed = false;
    const pids = [process.pid, ...cluster.nodes.map((host) => host.process!.pid!)];
    const peaks = [...peaksMb].map(([{ name }, mb]) => `${name} ${mb}`).join(', ');
    say(`${answersBefore} answers, ${chat.failures.length} failed, ${retries} repeated writes`);
    say(`peak MB: ${peaks}; CPU s of the test and the hosts: ${pids.map(cpuSecondsOf).join(', ')}`);
  });

  after(async () => {
    await chat?.stop();
    if (!hasFailed) return cluster?.close();
    await cluster.stopUpstream();
    for (const host of new Set([...cluster.nodes, ...peaksMb.keys()])) {
      await host.stop('SIGKILL');
      writeFileSync(at(`${host.name}.log`), host.log);
    }
    console.log(`${cluster.hosts.problems()}\nThe nodes' folders and logs are kept in ${cluster.hosts.root}`);
  });

  it('store the largest file although its gateway and another host are killed during the upload', async () => {
    const kills: Promise<void>[] = [];
    await write(1, ({ phase, bytes, totalBytes }) => {
      sayRarely(`${phase} the largest file: ${Math.round(bytes / 1e6)} MB`);
      if (kills.length === 0 && phase === 'sending' && bytes > totalBytes / 4)
        kills.push(killAndRestart(b, 'during the upload'));
      if (kills.length === 1 && phase === 'replicating')
        kills.push(kills[0].then(() => sleep(MB / 5)).then(() => killAndRestart(c, 'during the copy')));
    });
    await Promise.all(kills);
    expect(kills).to.have.length(2);
  });

  it('store many files while one host is killed and another is backed up', async () => {
    const reach = (share: number) =>
      eventually('writes', () => files.size > share * WRITE_COUNT, 3 * WAIT_MS);
    const disturb = async (): Promise<void> => {
      await reach(0.2);
      await killAndRestart(a, 'during the writes');
      await reach(0.6);
      expect(
        await watershed('node', 'backup', b.folder, at('b.backup'), '--pod-keys', at('b.keys')),
      ).to.match(/\b([\d,]+) of \1 pods can be restored/);
    };
    await Promise.all([forEach('wrote', early, write), disturb()]);
    await forEach('overwrote', overwritten, write);
    await forEach('deleted', deleted, async (number) => {
      await eventually('a deletion', () => clients[0].pods.remove(number, 100), WAIT_MS);
      files.delete(number);
    });
  });

  it('store more files while one disk is full, and copy them there afterwards', async () => {
    expect(limitFiles(c.process!.pid!, '1000')).to.equal(true);
    // R6.1-6: no other host accepts a write while its primary is alive.
    const refused: number[] = [];
    await forEach('tried to write', late, (number) =>
      write(number).catch((error: Error) =>
        FULL.test(error.message) ? refused.push(number) : Promise.reject(error),
      ),
    );
    expect(refused.length).to.be.below(late.length);
    await eventually('the full disk is reported', async () => (await reportOf(c)).isDiskFull);
    expect((await reportOf(c)).pods!.held).to.be.below(seeded.length + files.size);
    expect(limitFiles(c.process!.pid!, 'unlimited')).to.equal(true);
    await forEach('wrote', refused, (number) => eventually('a write', () => write(number)));
    await settle();
  });

  it('R6.1-9: replace a host that has the only intact replica of some files', async () => {
    const largest = clients[0].pods.podId(1);
    const chunks = list(c);
    const damaged = [
      chunks.find((name) => name.startsWith(largest))!,
      ...chunks.filter((_, i) => i % 50 === 0),
    ];
    for (const name of new Set(damaged)) for (const host of [a, b]) flipBit(host, name);
    d = await cluster.add('d');
    const leaving = watershed('node', 'leave', c.folder);
    const interrupt = async (): Promise<void> => {
      for (const endMs = Date.now() + WAIT_MS; list(d).length < chunks.length / 10; await sleep(20 + MB / 10))
        if (Date.now() > endMs) throw new Error('the new host receives nothing');
      await killAndRestart(d, 'during the handover');
    };
    const timer = setInterval(
      () => sayRarely(`${list(c).length} chunks on c, ${list(d).length} on d`),
      REPORT_MS,
    );
    await Promise.all([leaving, interrupt()]).finally(() => clearInterval(timer));
    expect([list(c), list(c, 'keys')]).to.deep.equal([[], []]);
    await kill(c, 'after it had left');
    cluster.nodes = [a, b, d];
    await connect();
    for (const name of damaged)
      for (const host of cluster.nodes)
        expect(await isIntact(host, name), `${host.name}: ${name}`).to.equal(true);
    expect((await reportOf(a)).pods!.damageFound).to.be.at.least(new Set(damaged).size);
  });

  it('R6.1-10: restore a lost host from its backup, and bring it up to date', async () => {
    await kill(b, 'and erased its folder');
    rmSync(b.folder, { recursive: true });
    expect(await watershed('node', 'restore', at('b.backup'), b.folder, '--pod-keys', at('b.keys'))).to.match(
      /\b([\d,]+) of \1 pods restored/,
    );
    rmSync(at('b.backup'));
    b.start();
    await settle();
  });

  it('return every acknowledged file, and no deleted one', async () => {
    const sample = seeded.filter((number) => number % 10 === 0);
    await forEach('read', [...files.keys(), ...sample], async (number) => {
      const seed = files.get(number)?.seed ?? number;
      const { pods } = clients[number % clients.length];
      const { versions, mayBeStale } = await eventually(`pod ${number}`, () => pods.open(number));
      const names = versions.map(({ file }) => file?.name);
      expect(names, `pod ${number}${mayBeStale ? ', possibly stale' : ''}`).to.deep.equal([
        files.has(number) ? `file ${seed}` : undefined,
      ]);
      const expected = seededBytes(seed, sizeOf(number));
      let bytes = 0;
      for await (const piece of versions[0].download()) {
        const isRight = Buffer.compare(piece, await expected.read(bytes, (bytes += piece.length))) === 0;
        expect(isRight, `pod ${number} before byte ${bytes}`).to.equal(true);
      }
      expect(bytes, `pod ${number}`).to.equal(expected.size);
    });
    expect([files.size + deleted.length, deleted.length > 0]).to.deep.equal([WRITE_COUNT, true]);
    await forEach('tried to read deleted pods:', deleted, async (number) => {
      const refusal = await clients[1].pods.read(number).catch(({ message }: Error) => message);
      expect(refusal, `pod ${number}`).to.match(/deleted/);
    });
  });

  it('each have every chunk and key, and nothing else', async () => {
    const podsIn = (names: string[]) => [...new Set(names.map((name) => name.split('-')[0]))];
    const idsOf = (some: number[]) => some.map((number) => clients[0].pods.podId(number)).sort();
    const encrypted = [...files.keys()].filter((number) => number % 4 === 1);
    const names = new Set(list(a));
    for (const number of seeded) {
      const hash = hashBytes(await seededBytes(number, sizeOf(number)).read(0, sizeOf(number)));
      expect(names.has(`${clients[0].pods.podId(number)}-${hash}`), `pod ${number}`).to.equal(true);
    }
    for (const host of cluster.nodes) {
      await eventually(`the files of ${host.name}`, () => {
        expect(podsIn(list(host))).to.deep.equal(idsOf([...files.keys(), ...seeded]));
        expect(podsIn(list(host, 'keys'))).to.deep.equal(idsOf(encrypted));
        expect(list(host)).to.deep.equal(list(a));
      });
      await forEach(`hashed the chunks of ${host.name}:`, list(host), async (name) =>
        expect(await isIntact(host, name), `${host.name}: ${name}`).to.equal(true),
      );
    }
    await settle();
  });
});
