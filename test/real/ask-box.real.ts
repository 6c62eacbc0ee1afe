/** The dashboard's prompt box, in a real browser against real nodes. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { readIdentity } from '../../live/base/identity.ts';
import { relayAsks } from '../../live/pilot/ask-relay.ts';
import { startFederation, type Federation } from '../../live/pilot/federation.ts';
import { readUpstreamsFile } from '../../live/upstream/config.ts';
import { serveView, type ServedView } from '../../viz/server.ts';
import { expectAccessible } from '../viz/support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { askUntil, makeFolder, pilotNode, pilotOf, removeFolder } from '../live/support/pilot.ts';
import { answer, delta, events, ScriptedServer } from '../live/upstream/scripted-server.ts';

const PROMPT = 'my <i>secret</i> diagnosis';
const MARKUP = '<img src=x onerror="document.title=1"><b>bold</b>';
const field = (name: string) => `[data-test="ask-${name}"]`;

/** Sends the prompt with these field values, and returns the final status line. */
async function send(page: Page, values: Record<string, string> = {}): Promise<string> {
  for (const [name, value] of Object.entries({ prompt: PROMPT, ...values }))
    await page.fill(field(name), value);
  await page.click(field('send'));
  return (await page.textContent('.ask-status:is(.answered, .failed)'))!;
}

async function expectNotStored(page: Page, folder: string, mark: string, secrets: string[]): Promise<void> {
  // Wait until the dashboard's recording has the request, which `mark` identifies. A running node may also rename a
  // file between the listing and the read.
  const files = await eventually('the recording', () => {
    const all = readdirSync(folder, { recursive: true, withFileTypes: true })
      .flatMap((one) => (one.isFile() ? [join(one.parentPath, one.name)] : []))
      .map((path) => ({ path, bytes: readFileSync(path) }));
    if (all.some(({ path, bytes }) => path.endsWith('requests.jsonl') && bytes.includes(mark))) return all;
    throw new Error('it lacks the request');
  });
  const inBrowser = JSON.stringify([page.url(), await page.context().storageState()]);
  for (const secret of secrets) {
    expect(inBrowser).not.to.contain(secret);
    for (const { path, bytes } of files) expect(bytes.includes(secret), path).to.equal(false);
  }
}

describe('the prompt box @browser', function () {
  this.timeout(180_000);
  let chromium: TestBrowser | undefined;
  let page: Page;

  before(async function () {
    chromium = await startBrowser(this);
    page = await chromium.browser.newPage({
      ignoreHTTPSErrors: true,
      viewport: { width: 1440, height: 900 },
    });
    page.setDefaultTimeout(60_000);
  });
  after(() => chromium?.close());

  describe('of watershed live', () => {
    const folder = makeFolder();
    let federation: Federation, served: ServedView, model: ScriptedServer;

    before(async () => {
      model = await ScriptedServer.start();
      writeFileSync(join(folder, 'upstreams.json'), JSON.stringify([{ model: 'far', url: model.url }]));
      const nodes = [
        pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
        pilotNode('germany/all', 'eu/de', ['index', 'bridge', 'compute'], ['far']),
      ];
      const upstreams = readUpstreamsFile(join(folder, 'upstreams.json'));
      federation = await startFederation(pilotOf(nodes, [['france', 'germany']]), { folder, upstreams });
      served = await serveView({ source: federation.source, port: 0, routes: relayAsks(federation) });
    });
    after(async () => {
      await Promise.all([served?.close(), federation?.stop(), model?.stop()]);
      removeFolder(folder);
    });

    it('says how to ask while there is no traffic', async () => {
      await page.goto(served.url);
      await page.click('[data-test="first-request"] button');
      await page.waitForSelector(field('prompt'));
      const question = { model: 'far', text: 'ready?', regions: ['eu'] };
      await askUntil(federation.gatewayUrls[0], question, ({ status }) => status === 200, 40_000);
    });

    it('lists a model outside the default regions for API clients, but not for the member page', async () => {
      const list = async (headers = {}) =>
        (await fetch(`${federation.gatewayUrls[0]}/openai/v1/models`, { headers })).text();
      expect(await list()).to.contain('"far"');
      await eventually('the shorter list', async () =>
        (await list({ 'Sec-Fetch-Site': 'same-origin' })).includes('"data":[]'),
      );
    });

    it('streams an answer with markup as text, and shows its route', async () => {
      let finish = (): void => undefined;
      model.script = (response, received) => {
        response.write(events(delta({ content: MARKUP })));
        finish = () => void answer(' and the rest')(response, received);
      };
      const status = send(page);
      await page.getByText(MARKUP).waitFor();
      await page.focus(field('prompt'));
      finish();
      expect(await status).to.match(/^germany\/all in eu\/de generated .* Nobody is billed\.$/);
      expect(await page.textContent(field('answer'))).to.equal(`${MARKUP} and the rest`);
      expect(await page.locator(`img, ${field('answer')} *`).count()).to.equal(0);
      await page.waitForSelector('[data-test="request-trace-outcome"][data-outcome="OK"]');
      expect(await page.textContent('[data-test="request-trace"]')).to.contain('germany');
      expect(await page.getAttribute(':focus', 'data-test'), 'the focus').to.equal('ask-prompt');
      await expectAccessible(page);
      await expectNotStored(page, folder, 'firstTokenUs', ['diagnosis', 'onerror']);
    });

    it('keeps the fields while the user looks at the map', async () => {
      await page.click(field('map'));
      await page.waitForSelector('[data-test="node"]');
      await page.click('[data-test="view-ask"]');
      await page.waitForSelector(field('prompt'));
      expect(await page.inputValue(field('prompt'))).to.equal(PROMPT);
    });

    it('cancels the request when the user stops it', async () => {
      model.script = (response) => response.write(events(delta({ content: 'endless' })));
      const status = send(page);
      await page.getByText('endless').waitFor();
      await page.click(field('stop'));
      expect(await status).to.equal('You stopped the request.');
      await model.requests.at(-1)!.closed;
    });

    it('shows the gateway’s refusals', async () => {
      const before = model.requests.length;
      expect(await send(page, { regions: 'asia' })).to.contain('Refused with NO_ELIGIBLE_NODE');
      await page.waitForSelector('[data-test="request-trace-outcome"][data-outcome="NO_ELIGIBLE_NODE"]');
      expect(await send(page, { regions: '<eu>' })).to.match(/BAD_REQUEST.*<eu>/);
      expect(await send(page, { regions: 'eu', key: 'wsk_wrong' })).to.contain('INVALID_API_KEY');
      expect(await send(page, { key: '', prompt: 'x'.repeat(100_001) })).to.contain('1 to 100000 characters');
      expect(model.requests).to.have.length(before);
    });

    it('refuses other sites, other host names and proxies', async () => {
      model.script = answer('ok');
      const post = (headers: Record<string, string>) =>
        new Promise((resolve) => {
          const options = { method: 'POST', headers: { 'content-type': 'application/json', ...headers } };
          const body = JSON.stringify({ model: 'far', text: 'hello', regions: ['eu'] });
          request(`${served.url}ask/0`, options, (reply) => resolve(reply.resume().statusCode)).end(body);
        });
      expect(await post({})).to.equal(200);
      for (const headers of [
        { origin: 'https://other.example' },
        { host: 'other.example' },
        { via: 'proxy' },
      ])
        expect(await post(headers), JSON.stringify(headers)).to.equal(403);
    });

    it('plots the live time to first token, and reports a gateway that is down', async () => {
      await page.click('[data-test="view-metrics"]');
      await page.waitForSelector('[data-test="metric-chart"][aria-label^="Queue length"]');
      await page.selectOption('[data-test="metric"]', 'first-token');
      await page.waitForSelector('[aria-label^="Time to first token"] [data-cluster="france"] circle');
      await federation.kill('france/front');
      await page.click('[data-test="view-ask"]');
      expect(await send(page)).to.contain('france/front is not responding');
    });
  });

  describe('of a node', () => {
    let hosts: Hosts, gate: Host, token: string;
    const asUser = () => ['--owner', hosts.key('user'), ...gate.gateway];

    before(async () => {
      hosts = new Hosts();
      gate = await hosts.init('gate', 'gateway,index,compute', '--model', 'pilot/near-v1=built-in');
      const { keys } = await hosts.form('france', [gate]);
      const asOperator = ['--key', keys[0], ...gate.gateway];
      gate.trust();
      await eventually('a tariff', () => must('ledger', 'tariff', '--block', '0.004EUR', ...asOperator));
      await eventually('an account', () =>
        must('ledger', 'subscribe', readIdentity(hosts.key('user')).id, ...asOperator),
      );
      await eventually('an answer', () => must('ask', 'ready?', '--model', 'pilot/near-v1', ...asUser()));
      token = (
        await eventually('a key', () => must('key', 'create', 'box', '--rate', '2', ...asUser()))
      ).out.trim();
      await page.goto((await must('cluster', 'dashboard', ...asOperator)).out.trim());
      await page.click('[data-test="view-ask"]');
    });
    after(() => hosts?.close());

    it('does not let a login stand in for an account', async () => {
      await page.waitForSelector(`${field('key')}[required]`);
      // Widen the cookie's path, so that the gateway's route receives it.
      await page.context().addCookies((await page.context().cookies()).map((one) => ({ ...one, path: '/' })));
      await page.$eval(field('key'), (input) => input.removeAttribute('required'));
      expect(await send(page)).to.contain('Refused with NOT_SIGNED');
    });

    it('answers with an API key, says who is billed, and shows the route', async () => {
      const account = readIdentity(hosts.key('user')).id.slice(0, 8);
      expect(await send(page, { key: token })).to.contain(`Account ${account} is billed`);
      await page.waitForSelector('[data-test="request-trace-outcome"][data-outcome="OK"]');
      await expectNotStored(page, gate.folder, '"OK"', ['diagnosis', token]);
    });

    it('applies the key’s regions, rate limit and revocation', async () => {
      expect(await send(page, { regions: 'asia' })).to.contain('REGION_NOT_ALLOWED');
      await send(page, { regions: '' });
      expect(await send(page)).to.contain('RATE_LIMIT_EXCEEDED');
      await must('key', 'revoke', 'box', ...asUser());
      expect(await send(page)).to.contain('revoked');
    });

    it('shows the problems of node status above the box, and says when they are unknown', async () => {
      await must(
        'trust',
        'attest',
        'gate',
        '--level',
        'peer',
        '--key',
        hosts.key('france-1'),
        ...gate.gateway,
      );
      const panel = page.getByRole('region', { name: 'Problems' });
      await panel.getByText('watershed trust attest france/gate --level community').waitFor();
      await expectAccessible(page);
      await gate.stop('SIGKILL');
      await panel.getByText('state is unknown').waitFor();
    });
  });
});
