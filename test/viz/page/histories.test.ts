import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { printFinalState, finalStateOf } from '../../../cli/simulation/outcomes.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { viewStatus, type StatusView, type PodRow } from '../../../viz/data/status-view.ts';
import { Histories } from '../../../viz/data/histories.ts';
import { buildPage } from '../../../viz/build.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { HOME, podScenario } from '../../sim/support/pod-scenario.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';
import { upgradeFact } from '../../../migrations/results/runs.ts';

const SECOND_US = 1_000_000;

describe('status of pods, models and trust in the dashboard @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-histories-'));
  const pageFolder = join(folder, 'page');
  let browser: TestBrowser;
  let pods: ServedView;
  let models: ServedView;

  before(async function () {
    browser = await startBrowser(this);
    const crash = { kind: 'crash' as const, atUs: 30 * SECOND_US, untilUs: null, nodes: ['france/host-1'] };
    const own = { people: 8, deletesPpm: 30_000, meanGapUs: 300_000, policies: [HOME] };
    recordRun(join(folder, 'pods'), podScenario(own, { durationUs: 80 * SECOND_US, faults: [crash] }));
    recordRun(join(folder, 'models'), loadScenario('scenarios/bad-model.yaml'));
    await buildPage(pageFolder);
    pods = await serveView({ source: join(folder, 'pods'), port: 0, pageFolder });
    models = await serveView({ source: join(folder, 'models'), port: 0, pageFolder });
  });

  after(async () => {
    await browser?.close();
    await pods?.close();
    await models?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function fetchView(served: ServedView, atUs: number): Promise<StatusView> {
    return (await (await fetch(`${served.url}api/affairs?until=${atUs}`)).json()) as StatusView;
  }

  const inState = ({ pods: rows }: StatusView, state: PodRow['state']): PodRow[] =>
    rows.filter((row) => row.state === state);

  it('server returns the state of pods at the requested time', async () => {
    const early = await fetchView(pods, 5 * SECOND_US);
    expect(inState(early, 'unwritten')).to.have.length(8);
    const late = await fetchView(pods, 80 * SECOND_US);
    const short = inState(late, 'short');
    expect(short).not.to.deep.equal([]);
    for (const { hosts } of short) {
      expect(hosts.filter(({ has, isWanted }) => has && isWanted)).to.have.length(2);
      expect(hosts.find(({ node }) => node === 'france/abroad')).to.include({ has: false, isAllowed: false });
    }
    const waiting = inState(late, 'deleting');
    expect(waiting).not.to.deep.equal([]);
    for (const { missing, hosts } of waiting) {
      expect(missing).to.deep.equal(['france/host-1']);
      expect(hosts.some(({ isWanted }) => isWanted)).to.equal(false);
    }
    const { pods: reported } = finalStateOf(late);
    expect(reported.underReplicated).to.deep.equal(short.map(({ name }) => name));
    expect(Object.values(reported.deletionsPending)).to.deep.equal(waiting.map(() => ['france/host-1']));
    expect([reported.misplaced, Object.keys(reported.copiesByRegion)]).to.deep.equal([0, ['eu/fr']]);
  });

  it('a replica on an unassigned host does not count towards the replication target', () => {
    const histories = new Histories();
    const header = headerOf(podScenario({ people: 1, policies: [HOME] }));
    const fact = { sort: 'pod', subject: header.pods![0].name, about: null, level: 0, why: '' } as const;
    const others = ['host-1', 'host-2', 'host-3'].map((node) => {
      return { node: `france/${node}`, region: 'eu/fr', reason: '', code: 'holder' };
    });
    // Older runs recorded a reason without a code.
    others[2] = {
      node: 'france/host-3',
      region: 'eu/fr',
      reason: 'is to have a copy',
    } as (typeof others)[0];
    histories.take(upgradeFact({ ...fact, timeUs: 1, node: 'france/host-1', what: 'pod-placed', others }));
    for (const node of ['france/host-1', 'france/host-2', 'france/host-4'])
      histories.take(upgradeFact({ ...fact, timeUs: 2, node, what: 'pod-kept', others: [] }));
    const [row] = viewStatus(histories, header).pods;
    expect([row.state, row.copies]).to.deep.equal(['short', [2, 3]]);
  });

  it('a pod whose last replica is wiped is reported as lost, not as unwritten', () => {
    const histories = new Histories();
    const header = headerOf(podScenario({ people: 1, policies: [HOME] }));
    const { name } = header.pods![0];
    const node = 'france/host-1';
    const fact = { node, about: null, level: 0, others: [] };
    histories.take(
      upgradeFact({ ...fact, timeUs: 1, sort: 'pod', subject: name, what: 'pod-kept', why: '' }),
    );
    histories.take(
      upgradeFact({ ...fact, timeUs: 2, sort: 'node', subject: node, what: 'down', why: `wipe ${node}` }),
    );
    const status = viewStatus(histories, header);
    expect(status.pods[0].state).to.equal('lost');
    const lines: string[] = [];
    printFinalState(finalStateOf(status), (line = '') => lines.push(line));
    expect(lines).to.include(`  no replica left: ${name}`);
  });

  it('a model stops running when its current version is removed, but not when an older one is erased', () => {
    const histories = new Histories();
    const take = (what: string, why: string): string | null => {
      const fact = { sort: 'model', subject: 'm', node: 'france/first', about: null, level: 0 } as const;
      histories.take(upgradeFact({ ...fact, timeUs: 1, what, why, others: [] }));
      return histories.models.get('m')!.get('france/first')!.version;
    };
    expect(take('model-runs', 'version 2 after version 1: it passed its canary trial')).to.equal('2');
    expect(take('model-gone', 'version 1: version 2 replaced it')).to.equal('2');
    expect(take('model-gone', 'version 2: removed by the operator')).to.equal(null);
  });

  it('models are counted by cluster and version', async () => {
    const tried = finalStateOf(await fetchView(models, 38 * SECOND_US));
    expect(tried.models).to.deep.equal({ 'lifeos/memory-retriever-v1': { france: { 1: 5, 2: 1 } } });
    const back = finalStateOf(await fetchView(models, 80 * SECOND_US));
    expect(back.models).to.deep.equal({ 'lifeos/memory-retriever-v1': { france: { 1: 6 } } });
  });

  it('server returns 400 for an invalid query and 404 for an unknown pod', async () => {
    const statusOf = async (path: string): Promise<number> => (await fetch(`${pods.url}${path}`)).status;
    expect(await statusOf('api/why?subject=pod&name=france/pod-1')).to.equal(200);
    expect(await statusOf('api/why?subject=pod&name=france/pod-99')).to.equal(404);
    expect(await statusOf('api/why?subject=moon&name=x')).to.equal(400);
    expect(await statusOf('api/affairs?until=-1')).to.equal(400);
  });

  async function openPage({ url }: ServedView, seconds: number): Promise<Page> {
    const page = await browser.browser.newPage({ viewport: { width: 1280, height: 720 } });
    await page.goto(`${url}#t=${seconds}`);
    await page.waitForSelector('html[data-ready]');
    return page;
  }

  it('the chart and counters show the same pod requests as the summary', async () => {
    const page = await openPage(pods, 80);
    const summary = JSON.parse(readFileSync(join(folder, 'pods', 'summary.json'), 'utf8')) as Summary;
    const { ended } = summary.pods!;
    expect(Object.keys(ended)).to.include.members(['written', 'read', 'deletion asked for']);
    for (const [end, count] of Object.entries(ended)) {
      for (const column of ['so-far', 'total'])
        expect(await page.locator(`[data-test="${column}-pod:${end}"]`).getAttribute('data-value')).to.equal(
          String(count),
        );
      expect(await page.locator(`path[data-series="pod:${end}"]`).getAttribute('d')).to.include('L');
    }
    expect(await page.locator('.counters').innerText()).not.to.include('by the gateway itself');
    expect(await page.locator('.controls .unit').textContent()).to.include('pod requests completed');
    await page.close();
  });

  it('dashboard lists unhealthy pods first, and explains a pod when it is clicked', async () => {
    const page = await openPage(pods, 79);
    // This run has no inference requests, so the Pods tab opens by default.
    await page.waitForSelector('[data-test="entry-pod"][data-state="short"]');
    const first = page.locator('[data-test="entry-pod"]').first();
    expect(await first.getAttribute('data-state')).to.equal('short');
    expect(await first.locator('.host.has.wanted').count()).to.equal(2);
    expect(await first.locator('.host.forbidden').textContent()).to.equal('americas/us-east');
    await first.click();
    await page.waitForSelector('[data-test="reasons"]:has-text("It is under-replicated: 2 of 3 replicas")');
    // The explanation lists the pod's requests, each of which opens its own trace.
    const asked = page.locator('[data-test="entry-pod-request"]').first();
    const id = await asked.getAttribute('data-name');
    await asked.click();
    await page.waitForSelector(`[data-test="reasons"] h2:text-is("Pod request ${id}")`);
    await page.waitForSelector('[data-test="reasons"]:has-text("france/front accepts the request.")');
    await page.click('[data-test="back"]');
    await page.waitForSelector('[data-test="reasons"]:has-text("It is under-replicated")');
    await page.click('[data-test="back"]');
    await page.waitForSelector('[data-test="entries"]');
    await page.close();
  });

  it('dashboard lists models by cluster and version, and nodes by trust level', async () => {
    const page = await openPage(models, 38);
    await page.click('[data-test="tab-models"]');
    await page.waitForSelector('[data-test="entry-model"]');
    const rows = await page.locator('[data-test="entry-model"]').allTextContents();
    expect(rows).to.deep.equal(['Franceversion 1 on 5 nodes', 'Franceversion 2 on 1 node']);
    await page.click('[data-test="tab-trust"]');
    await page.waitForSelector('.entry-heading:has-text("verified")');
    await page.click('[data-test="tab-requests"]');
    await page.waitForSelector('[data-test="requests"]');
    await page.close();
  });
});
