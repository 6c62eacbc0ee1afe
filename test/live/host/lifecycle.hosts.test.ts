import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { io } from 'socket.io-client';
import { clientFetch } from '../../../live/base/http-client.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { DAY_MS } from '../../../live/host/expiry.ts';
import type { NodeStatus } from '../../../live/host/status.ts';
import { PeerAgent } from '../../../live/net/peer-tls.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';
import { answer, ScriptedServer } from '../upstream/scripted-server.ts';
import { PROTOCOL } from '../../../core/node/version.ts';
import { UPGRADE_ADVICE } from '../../../live/net/greeting.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));

/** Returns a launcher for a process whose clock is ahead. */
function aheadBy(ms: number): string[] {
  const source = `const now = Date.now; Date.now = () => now() + ${ms};`;
  return ['env', `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(source)}`];
}

describe('nodes that run from their own folders', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  const operator = hosts.key('france-1');
  let paris: Host, lyon: Host, upstream: ScriptedServer;

  before(async () => {
    upstream = await ScriptedServer.start();
    paris = await hosts.init('paris', 'gateway,index', '--model', 'acme/chat=remote');
    lyon = await hosts.init('lyon', 'compute');
    appendFileSync(settingsOf(lyon), `upstreams:\n  - { model: acme/chat, url: "${upstream.url}" }\n`);
  });
  after(async () => {
    await hosts.close();
    await upstream.stop();
  });

  const settingsOf = ({ folder }: Host) => join(folder, 'node.yaml');
  const ask = () =>
    cli('ask', 'river', '--model', 'acme/chat', '--json', ...paris.gateway, '--owner', operator);
  const logs = (host: Host, text: string) =>
    eventually(`the log contains ${text}`, () => host.log.includes(text));
  const health = () => clientFetch(`${paris.url}/v1/health`, {});
  async function status({ folder }: Host): Promise<NodeStatus & { code: number; areas: string[] }> {
    const { code, out } = await cli('node', 'status', folder, '--json');
    const found = JSON.parse(out) as NodeStatus;
    // The free space of the test machine is not under test.
    const areas = found.problems.map(({ area }) => area).filter((area) => area !== 'disk');
    return { ...found, code, areas };
  }

  /** Runs `node status` for paris with a clock that is ahead, and returns its output on one line. */
  function statusAhead(ms: number): string {
    const [program, ...words] = [...aheadBy(ms), process.execPath, CLI, 'node', 'status', paris.folder];
    return spawnSync(program!, words, { encoding: 'utf8' }).stdout.replaceAll(/\s+/g, ' ');
  }

  it('report an occupied port, and wait for a cluster', async () => {
    const squatter = createServer().listen(paris.ports.peers, '127.0.0.1');
    await once(squatter, 'listening');
    expect(await status(paris)).to.deep.include({
      code: 3,
      state: 'down',
      areas: ['process', 'membership', 'port'],
    });
    squatter.close();
    let stdout = '';
    paris.start().process!.stdout!.on('data', (data) => (stdout += data));
    await eventually('the log on stdout', () => stdout.includes('belongs to no cluster yet'));
    expect(await status(paris)).to.deep.include({ code: 2, state: 'waiting', areas: ['membership'] });
  });

  it('list the members, their releases and the expiry dates', async () => {
    await hosts.form('france', [paris, lyon]);
    const found = await eventually('both are known by name', async () => {
      const one = await status(paris);
      expect(one.members[0]).to.include({ name: 'france/lyon', state: 'alive', release: one.release });
      return one;
    });
    expect(found, JSON.stringify(found.problems)).to.deep.include({
      state: 'ready',
      cluster: 'france',
      areas: [],
    });
    expect(found.members[0]!.probe).to.deep.equal({ failure: null, clockOffsetMs: 0 });
    expect(found.expiries.map(({ what }) => what)).to.include.members([
      'the admission',
      'the certificate of the user port',
    ]);
    await eventually(
      'an answer',
      async () => {
        const { code, output } = await ask();
        expect(code, output).to.equal(0);
      },
      20_000,
    );
  });

  it('reload on SIGHUP, name what needs a restart, and survive an invalid file', async () => {
    const text = readFileSync(settingsOf(lyon), 'utf8');
    writeFileSync(settingsOf(lyon), `${text}drainTimeout: 60\n`);
    lyon.process!.kill('SIGHUP');
    await logs(lyon, 'node.yaml is invalid');
    expect(await status(lyon)).to.deep.include({ code: 2, state: 'ready', areas: ['settings'] });
    writeFileSync(settingsOf(lyon), `${text.replace('# slots: 8', 'slots: 2')}drainTimeout: 60s\n`);
    lyon.process!.kill('SIGHUP');
    await logs(lyon, '"keys":["compute"]');
  });

  it('finish an open request after SIGTERM, fail their health check meanwhile, and exit with 0', async () => {
    const finish = new Promise<() => void>((resolve) => {
      upstream.script = (response, request) => resolve(() => answer('slow')(response, request));
    });
    const open = ask();
    const release = await Promise.race([
      finish,
      open.then(
        ({ output }) =>
          () =>
            expect.fail(output),
      ),
    ]);
    const exited = Promise.all([paris, lyon].map((host) => once(host.process!, 'exit')));
    for (const host of [paris, lyon]) host.process!.kill('SIGTERM');
    await logs(lyon, '"withinMs":60000');
    await logs(paris, 'draining');
    const draining = await health();
    expect([draining.status, await draining.json()]).to.deep.equal([
      503,
      { name: 'paris', phase: 'draining' },
    ]);
    release();
    expect(await open)
      .to.include({ code: 0 })
      .and.property('out')
      .contains('slow');
    expect((await exited).map(([code]) => code)).to.deep.equal([0, 0]);
  });

  it('are not ready at first if they reach no known member, and say where they tried', async () => {
    const reason = `1 of 2 known members; not reached at https://127.0.0.1:${lyon.ports.peers}`;
    expect((await status(paris)).members[0]!.probe).to.include({ failure: 'refused' });
    expect(paris.log, 'while it waited for the admitted node to start').not.to.contain(reason);
    await logs(paris.start(), reason);
    expect((await health()).status).to.equal(503);
    const found = await status(paris);
    expect(found).to.deep.include({
      code: 2,
      state: 'isolated',
      areas: ['membership', 'routing', 'reachability'],
    });
    expect(found.problems[0]!.message).to.contain(reason);
  });

  it('become ready without their only other member, and still report it', async () => {
    await eventually('paris is ready', async () => (await health()).status === 200);
    expect(await status(paris)).to.deep.include({ state: 'ready', areas: ['routing', 'reachability'] });
  });

  it('notice when the member returns, and report a difference between the clocks', async () => {
    lyon.start();
    await eventually('paris reaches lyon', async () => (await status(paris)).members[0]!.state === 'alive');
    expect(statusAhead(12_000)).to.match(/warning: The clock of \S+ is 1\d s behind this machine's\. .*NTP/);
  });

  it('report a member that has another protocol', async () => {
    const socket = io(`https://127.0.0.1:${paris.ports.peers}`, {
      transports: ['websocket'],
      reconnection: false,
      forceNew: true,
      agent: new PeerAgent(readIdentity(lyon.folder), paris.id) as never,
      auth: { greeting: { release: '9.0.0', protocol: PROTOCOL + 1 } },
    });
    const [{ message }] = await once(socket as never, 'connect_error');
    expect(message).to.contain('its release, 9.0.0, is refused');
    socket.disconnect();
    const problem = (await status(paris)).problems.find(({ area }) => area === 'release');
    expect(problem?.message).to.contain('its release, 9.0.0, is refused');
    expect(problem?.remedy).to.equal(UPGRADE_ADVICE);
  });

  it('stay ready after all the others have left, also after a restart', async () => {
    await lyon.until(true);
    await eventually('lyon reaches paris', async () => (await status(lyon)).state === 'ready');
    await must('node', 'leave', lyon.folder);
    for (const host of [lyon, paris]) await host.stop();
    await paris.start().until(true);
    expect(await status(paris)).to.deep.include({ state: 'ready', areas: ['routing'], members: [] });
    expect((await health()).status).to.equal(200);
  });

  it('report a full disk, and recover without a restart', async function () {
    // A limit on file sizes makes every write fail, as on a full disk.
    const limit = (bytes: string) =>
      spawnSync('prlimit', ['--pid', `${paris.process!.pid}`, `--fsize=${bytes}:`]).status;
    if (limit('1000') !== 0) this.skip();
    const findFull = async () =>
      (await status(paris)).problems.find(({ message }) => /disk is full/.test(message));
    const subscribe = (name: string) =>
      cli('ledger', 'subscribe', readIdentity(hosts.key(name)).id, ...paris.gateway, '--key', operator);
    expect((await subscribe('ann')).code).not.to.equal(0);
    await eventually('the diagnosis', async () =>
      expect((await findFull())?.remedy).to.contain('Free some space'),
    );
    limit('unlimited');
    await eventually('the recovery', async () => (await findFull()) === undefined);
    expect(await subscribe('bo')).to.include({ code: 0 });
  });

  it('keep their documents, and warn months before they expire', async () => {
    const documents = () => readFileSync(join(paris.folder, 'documents.json'), 'utf8');
    const before = documents();
    await paris.stop();
    expect(paris.log).not.to.contain('expires in');
    paris.launcher = aheadBy(200 * DAY_MS);
    await paris.start().until(true);
    await logs(paris, 'the admission expires in 16');
    expect(statusAhead(200 * DAY_MS)).to.match(
      /warning: The trust attestation expires on \S+, in 16\d days\. Also due: the admission .* The operators run `watershed cluster sign --approve renewal`/,
    );
    expect(documents()).to.equal(before);
  });
});
