/** Studies and workers, started from the command line, against real Redis or Valkey servers on loopback. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { freePort } from '../support/free-port.ts';
import { RedisServer } from '../support/redis-server.ts';

const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));
const SCENARIO = `scenario: idle
duration: 5s
include: [regions.yaml]
clusters:
  town: { region: eu/fr, nodes: { door: { types: [gateway, index], trust: verified } } }
`;

describe('a Redis server', function () {
  this.timeout(90_000);
  const children: ChildProcess[] = [];
  const servers: RedisServer[] = [];
  let folder: string;
  let server: RedisServer;

  async function startServer(...options: string[]) {
    const started = await RedisServer.start(...options);
    if (started !== null) servers.push(started);
    return started;
  }

  beforeEach(async function () {
    folder = mkdtempSync(join(tmpdir(), 'watershed-redis-real-'));
    writeFileSync(join(folder, 'idle.yaml'), SCENARIO);
    server = (await startServer()) ?? this.skip();
  });
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    for (const one of servers.splice(0)) await one.stop();
    rmSync(folder, { recursive: true });
  });

  function start(...words: string[]) {
    const child = spawn(process.execPath, [CLI, ...words], { cwd: folder });
    children.push(child);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    const text = () => output.replace(/\s+/g, ' ');
    const prints = async (wanted: string) => {
      for (let i = 0; i < 600 && child.exitCode === null && !text().includes(wanted); i++) await delay(50);
      expect(text()).to.contain(wanted);
    };
    return { child, text, prints, status: once(child, 'close').then(([code]) => code) };
  }
  const worker = (url: string) => start('worker', '--redis', url, '--jobs', '1');
  const study = (url: string) => start('run', 'idle.yaml', '--seeds', '1..3', '--redis', url, '--out', 's');
  const runsWritten = () => readFileSync(join(folder, 's/runs.csv'), 'utf8').trim().split('\n').length - 1;

  function userWith(...rules: string[]) {
    server.ask('acl', 'setuser', 'ann', 'on', '>secret', '~watershed:*', '+@all', ...rules);
    return `redis://ann:secret@127.0.0.1:${server.port}`;
  }

  async function expectRefusal(url: string, reason: RegExp) {
    for (const command of [worker(url), study(url)]) {
      expect(await command.status, command.text()).to.equal(64);
      expect(command.text()).to.match(reason);
    }
  }

  it('serves a user who may not run INFO', async () => {
    const url = userWith('-@dangerous');
    const one = worker(url);
    const asker = study(url);
    expect(await asker.status, asker.text()).to.equal(0);
    expect(runsWritten()).to.equal(3);
    one.child.kill('SIGTERM');
    expect(await one.status).to.equal(0);
    expect(one.text() + asker.text()).not.to.contain('NOPERM');
  });

  it('passes --checks to the workers, and does not reuse their results for a fully checked study', async () => {
    const url = userWith();
    worker(url);
    for (const checks of ['guarantees', 'all']) {
      const asker = start(
        'run',
        'idle.yaml',
        '--seeds',
        '1',
        '--redis',
        url,
        '--out',
        's',
        '--checks',
        checks,
      );
      expect(await asker.status, asker.text()).to.equal(0);
      expect(readFileSync(join(folder, 's/runs.csv'), 'utf8')).to.contain(`,${checks},`);
    }
  });

  it('ends the worker and the study with the reason if scripts are denied', async () => {
    await expectRefusal(userWith('-@scripting'), /NOPERM.*give the user the permissions/);
  });

  it('names the database of workers that wait in another one', async () => {
    await worker(`${server.url}/1`).prints('waiting for runs');
    await study(server.url).prints('the workers use Redis database 1, but this command uses database 0');
  });

  it('is refused in cluster mode, as a replica, and without the requested database', async () => {
    await expectRefusal(`${server.url}/99`, /DB index is out of range/);
    const cluster = (await startServer('--cluster-enabled', 'yes', '--cluster-port', `${await freePort()}`))!;
    cluster.ask('cluster', 'addslotsrange', '0', '16383');
    await expectRefusal(cluster.url, /cluster mode is not supported/);
    server.ask('replicaof', '127.0.0.1', `${cluster.port}`);
    await expectRefusal(server.url, /read-only replica/);
  });

  it('can fail over while a study and its workers are connected', async () => {
    const successor = (await startServer())!;
    // Like a DNS name, the proxy sends only new connections to the new primary.
    let primary = server;
    const proxy = createServer((client) => {
      const upstream = connect(primary.port, '127.0.0.1');
      client.pipe(upstream).pipe(client);
      client.on('error', () => upstream.destroy());
      upstream.on('error', () => client.destroy());
    });
    await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
    const url = server.url.replace(/\d+$/, `${(proxy.address() as AddressInfo).port}`);
    const staying = worker(url);
    const leaving = worker(url);
    for (const one of [staying, leaving]) await one.prints('waiting for runs');
    // Paused workers cannot finish the study before the failover.
    for (const { child } of [staying, leaving]) child.kill('SIGSTOP');
    const asker = study(url);
    while (server.ask('keys', '*:asker:*').length === 0) await delay(50);
    server.ask('replicaof', '127.0.0.1', `${successor.port}`);
    for (const { child } of [staying, leaving]) child.kill('SIGCONT');
    for (const one of [asker, staying, leaving]) await one.prints('is not accepting writes');
    leaving.child.kill('SIGTERM');
    expect(await leaving.status, leaving.text()).to.equal(0);
    primary = successor;
    expect(await asker.status, asker.text()).to.equal(0);
    expect(runsWritten()).to.equal(3);
    // A worker has two connections, which may notice the failover at different times.
    const newsOf = (one: typeof asker): string =>
      one
        .text()
        .match(/retrying|available again/g)!
        .join();
    expect(newsOf(asker), asker.text()).to.match(/^retrying,available again/);
    while (!newsOf(staying).endsWith('available again')) await delay(100);
    proxy.close();
  });

  it('does not hide a result that the study cannot store', async () => {
    const asker = study(server.url);
    await asker.prints('no workers are connected');
    rmSync(join(folder, 's/parts'), { recursive: true });
    worker(server.url);
    expect(await asker.status, asker.text()).to.equal(64);
    expect(asker.text()).to.match(/means.*ENOENT.*No tables were written/);
  });
});
