/** Health checks, the dashboard and the export, on `node start` processes that use TLS. */
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { clientFetch } from '../../../live/base/http-client.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { peerRequest } from '../../../live/net/peer-tls.ts';
import { GRANT_HEADER, signGrant } from '../../../live/ops/grant.ts';
import { openRun } from '../../../viz/data/run-folder.ts';
import { startBrowser, type TestBrowser } from '../../viz/support/browser.ts';
import { admit, cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';
import { writeModel } from '../support/model-cluster.ts';

const NEAR = 'pilot/near-v1';
const FAR = 'pilot/far-v1';
const PROMPT = 'my secret diagnosis';

describe('operating a cluster on separate hosts', function () {
  this.timeout(240_000);
  let hosts: Hosts;
  let paris: Host, lyon: Host, nice: Host, bonn: Host;
  let france: Cluster;
  let ann: string, bo: string, cy: string, user: string;

  const as = (key: string, host = paris) => [...host.gateway, '--key', key];
  const ask = (model: string, ...regions: string[]) =>
    must('ask', PROMPT, '--model', model, '--owner', user, ...paris.gateway, '--region', 'eu', ...regions);
  const probe = async (host: Host, path: string) => {
    const response = await fetch(`http://127.0.0.1:${host.ports.metrics}${path}`);
    return { status: response.status, text: await response.text() };
  };
  const metric = async (host: Host, name: string) => {
    const line = (await probe(host, '/metrics')).text.split('\n').find((one) => one.startsWith(name));
    return Number(line?.split(' ').at(-1));
  };

  before(async () => {
    hosts = new Hosts();
    paris = await hosts.init('paris', 'gateway,index,bridge', '--model', `${NEAR}=remote`, `${FAR}=remote`);
    lyon = await hosts.init('lyon', 'gateway,compute,pod-host', '--model', `${NEAR}=built-in`);
    nice = await hosts.init('nice', 'index');
    bonn = await hosts.init(
      'bonn',
      'index,bridge,compute',
      '--region',
      'eu/de',
      '--model',
      `${FAR}=built-in`,
    );
    process.env['NODE_OPTIONS'] =
      `--import=data:text/javascript,${encodeURIComponent('const now = Date.now; Date.now = () => now() + 12_000;')}`;
    nice.start();
    delete process.env['NODE_OPTIONS'];
    france = await hosts.form('france', [paris, lyon], { operators: 3, threshold: 2 });
    [ann, bo, cy] = france.keys as [string, string, string];
    await peer(france, await hosts.form('germany', [bonn]), '--import', 'all');
    user = hosts.key('user');
    paris.trust();
    await must('ledger', 'subscribe', readIdentity(user).id, ...as(ann));
    for (const model of [NEAR, FAR]) await eventually(model, () => ask(model));
  });
  after(() => hosts.close());

  it('is alive but not ready until it has joined', async () => {
    expect(await eventually('the port', () => probe(nice, '/healthz'))).to.deep.equal({
      status: 200,
      text: 'ok\n',
    });
    const waiting = await probe(nice, '/readyz');
    expect(waiting.status).to.equal(503);
    expect(waiting.text).to.contain('no cluster yet');
    expect(await metric(nice, 'watershed_ready')).to.equal(0);
    expect(await metric(nice, 'watershed_build_info{version="')).to.equal(1);
    await admit(france, nice);
    await eventually('readiness', async () => (await probe(nice, '/readyz')).status === 200);
    await eventually('three members', async () => (await metric(nice, 'watershed_members_reachable')) === 3);
  });

  it('serves nothing else on the metrics port, and refuses a foreign Host', async () => {
    expect((await probe(paris, '/v1/node')).status).to.equal(404);
    const options = {
      port: paris.ports.metrics,
      host: '127.0.0.1',
      path: '/metrics',
      headers: { host: 'evil.example' },
    };
    expect(
      await new Promise((resolve) => get(options, (reply) => resolve(reply.resume().statusCode))),
    ).to.equal(403);
  });

  it('blames only the node whose clock is wrong, and reports when documents expire', async () => {
    const offsetOf = (host: Host) => metric(host, 'watershed_clock_offset_seconds');
    for (const host of [nice, paris])
      await eventually('a measurement', async () => !Number.isNaN(await offsetOf(host)), 90_000);
    expect(await offsetOf(nice)).to.be.closeTo(12, 2);
    expect(await offsetOf(paris)).to.be.closeTo(0, 2);
    for (const document of [
      'admission',
      'trust attestation',
      'peering with germany',
      'user port certificate',
    ]) {
      const seconds = await metric(paris, `watershed_expiry_timestamp_seconds{document="${document}"}`);
      expect(seconds - Date.now() / 1_000, document).to.be.above(30 * 86_400);
    }
    expect(await metric(paris, 'watershed_peering_up{partner="germany"}')).to.equal(1);
  });

  it("gives a member's reports only to the holder of an operator's grant", async () => {
    const statusOf = async (path: string, caller: Host, grant: string) => {
      const url = new URL(`https://127.0.0.1:${paris.ports.peers}/v1/reports/${path}`);
      const reply = await peerRequest(readIdentity(caller.folder), paris.id, url, {
        headers: { [GRANT_HEADER]: grant },
      });
      return reply.resume().statusCode;
    };
    const grant = (key: string, holder: Host, ms = 60_000) =>
      signGrant(readIdentity(key), holder.id, Date.now() + ms);
    for (const path of ['activity', 'measurements', 'money']) {
      expect(await statusOf(path, lyon, grant(ann, lyon))).to.equal(200);
      const forged = grant(ann, nice).replace(nice.id, lyon.id);
      const wrong = [
        '',
        grant(ann, nice),
        forged,
        grant(user, lyon),
        grant(ann, lyon, -1),
        grant(ann, lyon, 86_400_000),
      ];
      for (const text of wrong) expect(await statusOf(path, lyon, text), text).to.equal(403);
      expect(await statusOf(path, bonn, grant(ann, bonn))).to.equal(403);
    }
  });

  it('refuses logins and exports to a user, and the dashboard to everyone without a session', async () => {
    for (const words of [['dashboard'], ['export', join(hosts.root, 'no.yaml')]]) {
      const { code, output } = await cli('cluster', ...words, ...as(user));
      expect(code, output).to.equal(1);
      expect(output).to.contain('not an operator in office');
    }
    for (const path of [
      '',
      'main.js',
      'api/header',
      'api/requests',
      'API/frames',
      'socket.io/?EIO=4&transport=polling',
    ])
      expect(
        (await clientFetch(`${paris.url}/dashboard/${path}`, { isThirdParty: true })).status,
        path,
      ).to.equal(401);
  });

  it('exports a scenario that runs, and that identifies no user or pod', async () => {
    const owner = ['--owner', user, ...paris.gateway];
    const pod = await must('pod', 'create', 'diary', '--home', 'eu/fr', ...owner);
    for (let i = 0; i < 12; i++) for (const model of [NEAR, FAR]) await ask(model, 'eu/alice-home');
    await cli('ask', PROMPT, '--model', 'alice/private', ...owner);
    const file = join(hosts.root, 'pilot.yaml');
    const { output } = await must('cluster', 'export', file, ...as(ann, lyon));
    expect(output).to.contain('3 nodes, 1 peered cluster');
    const text = readFileSync(file, 'utf8');
    expect(text)
      .to.match(/pilot\/near-v1: # speed fitted to 1\d answers/)
      .and.to.match(/pilot\/far-v1: # speed fitted/);
    expect(text).to.contain('gateway: france/paris');
    // Ids of users, pods and nodes are hexadecimal, and so is any prefix that could identify one.
    expect(text).not.to.match(/(?=\d*[a-f])[0-9a-f]{8}/);
    for (const secret of ['diary', 'alice', 'secret', readIdentity(user).publicKey])
      expect(text).not.to.contain(secret);
    expect(pod.output).to.contain('diary');
    await must('validate', file);
    writeFileSync(
      file,
      text
        .replace(/^# (faults:\n)# /m, '$1')
        .replace(/duration: .*/, 'duration: 2min')
        .replace(/at: \w+, for: \w+/, 'at: 15s, for: 1min'),
    );
    const run = await must('run', file, '--out', join(hosts.root, 'run'));
    // Sites follow the measured latencies. On loopback, lyon's site may include the gateway, which changes the error.
    expect(text).to.match(/crash: \[.*france\/lyon/);
    expect(run.output).to.match(/\d+ of them during faults/);
    expect(
      (await cli('cluster', 'export', file, ...as(ann)).catch((error: Error) => ({ output: error.message })))
        .output,
    ).to.contain('--force');
  });

  describe('the dashboard @browser', () => {
    let chromium: TestBrowser | undefined;
    let page: Page;
    let link: string;
    const seen: string[] = [];
    const open = async (url: string) => {
      const context = await chromium!.browser.newContext({ ignoreHTTPSErrors: true });
      const opened = await context.newPage();
      opened.setDefaultTimeout(60_000);
      await opened.goto(url);
      return opened;
    };
    const logIn = async (key: string) => {
      link = (await must('cluster', 'dashboard', ...as(key, lyon))).out.trim();
      const opened = await open(link);
      await opened.waitForSelector('html[data-ready]', { state: 'attached' });
      return opened;
    };
    const read = <T>(path: string) => page.evaluate(async (url) => (await fetch(url)).json() as T, path);

    before(async function () {
      chromium = await startBrowser(this);
      page = await logIn(ann);
      page.on(
        'response',
        (response) =>
          void response.text().then(
            (text) => seen.push(text),
            () => undefined,
          ),
      );
    });
    after(() => chromium?.close());

    it('sets a secure cookie, and accepts the link only once', async () => {
      const [cookie] = await page.context().cookies();
      expect(cookie).to.include({ secure: true, httpOnly: true, sameSite: 'Strict', path: '/dashboard' });
      expect(page.url()).not.to.contain(new URL(link).hash.slice(1));
      await (await open(link)).getByText('already used').waitFor();
      const headers = { cookie: `${cookie!.name}=${cookie!.value}` };
      lyon.trust();
      const socket = `${lyon.url}/dashboard/socket.io/?EIO=4&transport=polling`;
      expect((await clientFetch(socket, { headers })).status).to.equal(200);
      expect(
        (await clientFetch(socket, { headers: { ...headers, origin: 'https://evil.example' } })).status,
      ).to.equal(403);
      expect(lyon.log).not.to.contain(cookie!.value).and.not.to.contain(new URL(link).hash.slice(1));
    });

    it("shows another gateway's requests, without prompts or users", async () => {
      const { nodes } = await read<{ nodes: { name: string }[] }>('api/header');
      expect(nodes.map(({ name }) => name.split('/')[0])).to.deep.equal([
        'france',
        'france',
        'france',
        'germany',
      ]);
      for (const model of [NEAR, FAR]) await ask(model);
      await page.getByText('· far-v1').first().click();
      await page.getByRole('region', { name: 'Request trace' }).getByText('paris').first().waitFor();
      const rows = await read<{ id: string; server: string }[]>('api/requests');
      expect(rows.map(({ server }) => server))
        .to.have.length(2)
        .and.to.include('france/lyon');
      for (const { id } of rows)
        seen.push(JSON.stringify(await read(`api/requests/${encodeURIComponent(id)}`)));
      expect(seen.join())
        .to.contain('"frame"')
        .and.not.to.contain('diagnosis')
        .and.not.to.contain(readIdentity(user).id.slice(0, 8));
    });

    it('follows trust levels and models without reloading or losing its history', async () => {
      const entries = page.locator('[data-test="entries"]');
      await page.click('[data-test="back"]');
      await page.click('[data-test="tab-trust"]');
      // The selected request may be in the newest frame, so wait for another frame and step back from it.
      await page.click('[data-test="newest"]');
      const clock = page.locator('[data-test="clock"]');
      await clock.filter({ hasNotText: (await clock.textContent())! }).waitFor();
      await page.keyboard.press('ArrowLeft');
      await entries.getByText('Choose Now').waitFor();
      await page.click('[data-test="newest"]');
      await must('trust', 'revoke', 'nice', ...as(ann));
      await entries.getByRole('button', { name: /nice.*revoked by an attestor/ }).waitFor();
      // The peered cluster does not disclose its trust levels.
      expect(await entries.textContent()).not.to.contain('germany');
      await must('trust', 'attest', 'nice', '--level', 'community', ...as(ann));
      await entries.getByRole('button', { name: /nice.*set by an attestor/ }).waitFor();
      await page.click('[data-test="tab-models"]');
      const file = join(hosts.root, 'own.onnx');
      writeModel(file, 1e6);
      await must('model', 'publish', file, '--name', 'my/own-v1', '--node', 'lyon', ...as(ann));
      await entries.getByText('stable version').waitFor();
      await must('model', 'pull', 'my/own-v1', '--node', lyon.folder);
      await entries.getByText('version 1 on 1 node').waitFor();
      expect(await read('api/requests')).to.have.length(2);
    });

    it("ends a removed operator's open dashboard, and another's at logout", async () => {
      const other = await logIn(bo);
      const file = join(hosts.root, 'charter.json');
      await must('charter', file, ...france.hosts.flatMap(({ name }) => ['--validator', name]), ...as(ann));
      for (const key of france.keys) await must('charter', file, '--sign', ...as(key));
      await eventually('the proposal', () =>
        must('propose', 'Ann leaves', '--remove', '1', '--track', 'emergency', ...as(bo)),
      );
      for (const key of [bo, cy])
        await eventually('a vote', () => must('vote', 'Ann leaves', 'yes', ...as(key)));
      await page.getByText('You are not logged in').waitFor();
      expect((await cli('cluster', 'dashboard', ...as(ann, lyon))).output).to.contain(
        'not an operator in office',
      );
      page = other;
      await eventually('the decision', async () =>
        JSON.stringify(await read('api/decisions')).includes('Ann leaves'),
      );
      await nice.stop('SIGKILL');
      await eventually('nice is down', async () => {
        const { states } = (await read<{ states: string[] }[]>('api/frames')).at(-1)!;
        return states.join() === 'up,down,up,up';
      });
      expect(await metric(lyon, 'watershed_members_known')).to.equal(3);
      expect(await metric(lyon, 'watershed_members_reachable')).to.equal(2);
      await must('cluster', 'dashboard', '--logout', ...as(bo, lyon));
      await page.getByText('You are not logged in').waitFor();
    });

    it('has recorded the session on the node that served it, and nothing on the others', async () => {
      await lyon.stop('SIGTERM');
      const view = await openRun(lyon.folder);
      expect(view.frameCount).to.be.above(2);
      expect(view.heads).to.have.length(2);
      expect((await view.decisions()).proposals.map(({ title }) => title)).to.deep.equal(['Ann leaves']);
      expect(String(await openRun(paris.folder).catch(String))).to.contain('this node has no recording');
    });
  });
});
