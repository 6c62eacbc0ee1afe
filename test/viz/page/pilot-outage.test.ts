import { expect } from 'chai';
import { request as requestHttps } from 'node:https';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { relayAsks } from '../../../live/pilot/ask-relay.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { eventually, Host } from '../../live/hosts.ts';
import { askUntil, makeFolder, pilotNode, pilotOf, removeFolder } from '../../live/support/pilot.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const GATEWAY = 'france/paris';
const COMPUTE = 'france/lyon';
const QUESTION = { model: 'near', text: 'Where does the water go?' };

describe('the dashboard of `watershed live` @browser', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const restarted: Host[] = [];
  let browser: TestBrowser;
  let federation: Federation;
  let served: ServedView;
  let page: Page;

  before(async function () {
    browser = await startBrowser(this);
    const pilot = pilotOf(
      [
        pilotNode(GATEWAY, 'eu/fr', ['gateway', 'index', 'bridge']),
        pilotNode(COMPUTE, 'eu/fr', ['compute'], ['near']),
        pilotNode('japan/tokyo', 'asia/jp', ['index', 'bridge']),
        pilotNode('japan/osaka', 'asia/jp', ['compute'], ['far']),
      ],
      [['france', 'japan']],
    );
    const parameters = {
      ...pilot.parameters,
      probeUs: 400_000,
      probeTimeoutUs: 200_000,
      suspicionMaxMult: 3,
    };
    federation = await startFederation({ ...pilot, parameters }, { folder });
    served = await serveView({ source: federation.source, port: 0, routes: relayAsks(federation) });
    const abroad = { model: 'far', text: 'ready?', regions: ['asia'] };
    await askUntil(federation.gatewayUrls[0]!, abroad, ({ status }) => status === 200, 40_000);
    page = await browser.browser.newPage({ viewport: { width: 1280, height: 800 } });
    await page.goto(served.url);
    await page.click(at('tab-models'));
  });

  after(async () => {
    await Promise.all(restarted.map((host) => host.stop('SIGKILL')));
    await Promise.all([browser?.close(), served?.close(), federation?.stop()]);
    removeFolder(folder);
  });

  function expectText(name: string, pattern: RegExp): Promise<void> {
    return eventually(name, async () => {
      expect(await page.textContent(at(name), { timeout: 1_000 })).to.match(pattern);
    });
  }

  /** Runs the command that the dashboard shows. */
  async function followRemedy(): Promise<Host> {
    await expectText('overview', /watershed node start/);
    const command = await page.textContent(`${at('overview')} code:has-text("watershed node start")`);
    const host = Object.assign(new Host(), { folder: command!.replace('watershed node start ', '') });
    restarted.push(host.start());
    await expectText('source', /^4 live nodes since/);
    await expectText('overview', /^No problems found\.$/);
    return host;
  }

  /** Sends a prompt in the Ask view, and expects its answer and its path. */
  async function expectAnswer(): Promise<void> {
    await page.click(at('view-ask'));
    await page.fill(at('ask-model'), QUESTION.model);
    await page.fill(at('ask-prompt'), QUESTION.text);
    await eventually('an answer', async () => {
      await page.click(at('ask-send'));
      const status = await page.textContent('.ask-status:is(.answered, .failed)');
      expect(status).to.match(/^france\/lyon in eu\/fr/);
    });
    await page.waitForSelector(`${at('request-trace-outcome')}[data-outcome="OK"]`, { timeout: 10_000 });
    expect(await page.textContent(at('request-trace')))
      .to.include('paris')
      .and.include('lyon');
    await page.click(at('back'));
    await page.click(at('view-map'));
  }

  it('names the effect of a node that is down, and counts only the running nodes', async () => {
    await expectText('overview', /^No problems found\.$/);
    await federation.kill(COMPUTE);
    await expectText('source', /^3 live nodes \(1 down\) since/);
    await expectText('entries', /near\W*0 nodes.*0 nodes \(1 down\)/);
    await expectText('overview', /Members cannot use near: france\/lyon, which provides it, is down\./);
  });

  it('does not advise sending prompts abroad because of the outage', async () => {
    expect(await page.textContent(at('overview'))).not.to.match(/defaultRegions|far/);
  });

  it('sees the node return after its remedy, and shows the paths of its requests', async () => {
    await followRemedy();
    expect(await page.locator(`${at('node')}[data-state="up"]`).count()).to.equal(4);
    await expectText('entries', /near\W*1 node/);
    await expectAnswer();
  });

  it('sends prompts to a restarted gateway, whose own port needs a key', async () => {
    await federation.kill(GATEWAY);
    const host = await followRemedy();
    await expectAnswer();
    const headers = { 'content-type': 'application/json', origin: 'http://other.example' };
    const body = JSON.stringify(QUESTION);
    expect((await fetch(`${served.url}ask/0`, { method: 'POST', headers, body })).status).to.equal(403);
    const url = `${federation.gatewayUrls[0]!.replace('http:', 'https:')}/v1/ask`;
    const ca = readFileSync(join(host.folder, 'users-cert.pem'));
    const status = await new Promise((resolve, reject) => {
      requestHttps(url, { method: 'POST', ca, agent: false }, (reply) => resolve(reply.resume().statusCode))
        .on('error', reject)
        .end(body);
    });
    expect(status).to.equal(401);
  });

  it('sees a restarted node stop again', async () => {
    await restarted[0]!.stop('SIGKILL');
    await expectText('source', /^3 live nodes \(1 down\) since/);
    await expectText('overview', /france\/lyon/);
  });

  it('advises starting the provider of an imported model, instead of new peering terms', async () => {
    await federation.kill('japan/osaka');
    await expectText('overview', /japan does not offer it now/);
    expect(await page.textContent(at('overview'))).not.to.include('new terms');
  });
});
