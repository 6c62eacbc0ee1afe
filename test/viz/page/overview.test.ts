import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { loadScenario } from '../../../sim/run/load.ts';
import type { Frame, FrameHeader } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { podScenario } from '../../sim/support/pod-scenario.ts';
import { ask, scenarioOf } from '../../sim/support/profile-scenario.ts';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const MARKUP = '<img src=x onerror=alert(1)>';
const REMOVAL = `
scenario: removal
duration: 2min
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { gateway: 2, index: 2, helper: 1 }
    governance:
      ballot: 20s
      proposals:
        - { at: 20s, by: 1, name: out, nodes: { france/helper-1: false }, for: 1..3 }
        - { at: 70s, by: 1, name: back, nodes: { france/helper-1: true }, for: 1..3 }
`;

describe('the opening screen of a run @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-overview-'));
  const pageFolder = join(folder, 'page');
  const errors: string[] = [];
  const summaries = new Map<string, Summary>();
  let browser: TestBrowser;
  let served: ServedView;
  let page: Page;

  before(async function () {
    browser = await startBrowser(this);
    await buildPage(pageFolder);
    served = await serveView({ port: 0, pageFolder });
  });

  afterEach(async () => {
    await page?.close();
    expect(errors.splice(0)).to.deep.equal([]);
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function visit(url: string): Promise<void> {
    page = await browser.browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.on('pageerror', (error) => errors.push(error.message));
    await page.goto(url);
    await page.waitForSelector('html[data-ready]');
  }

  /** Records a shipped scenario without its description, opens it, and returns the overview's text. */
  async function open(name: string, changes = {}, hash = ''): Promise<string> {
    const path = join(folder, name);
    if (!summaries.has(name)) {
      const scenario = name === 'pods' ? podScenario() : loadScenario(`scenarios/${name}.yaml`);
      summaries.set(name, recordRun(path, { ...scenario, about: '', ...changes }));
    }
    await visit(served.url + (await served.addRun(name, path)) + hash);
    const text = (await page.locator('.overview .sentence').allTextContents()).join(' ');
    expect(text.match(/(?<!e\.g)\.( |$)/g)!.length, text).to.be.within(3, 5);
    return text;
  }

  const follow = (text: string): Promise<void> =>
    page.locator(`.overview a:text-is("${text}")`).first().click();
  const expectView = (id: string): Promise<unknown> =>
    page.waitForSelector(`${at(`view-${id}`)}[aria-selected="true"]`);

  it("lists the run's warnings", async () => {
    const path = join(folder, 'warned');
    const users = [ask(10_000, { streamed: '100%' })];
    recordRun(path, scenarioOf(users, { duration: '11s', tokens: 1_000 }));
    await visit(served.url + (await served.addRun('warned', path)));
    expect(await page.innerText('.overview .is-warning + dd')).to.match(/^The run is too short .* Set /);
    await expectAccessible(page);
  });

  it('opens with the share of requests within the objective if answers miss it', async () => {
    const path = join(folder, 'slow');
    const users = [ask(10_000, { streamed: '100%', rate: '1/s', until: '50s' })];
    recordRun(path, scenarioOf(users, { objective: { perToken: '1ms' } }));
    await visit(served.url + (await served.addRun('slow', path)));
    expect(await page.innerText('.overview')).to.match(
      /\b0 % of the requests met the latency objective\. All \d+ .*were answered/,
    );
  });

  it('marks a node and stops counting it while a vote has removed it', async () => {
    const path = join(folder, 'removed');
    writeFileSync(`${path}.yaml`, REMOVAL);
    recordRun(path, loadScenario(`${path}.yaml`));
    const url = served.url + (await served.addRun('removed', path));
    for (const [seconds, nodes, providers, marks] of [
      [30, '5 of 5 nodes up, 0', '1 node', 0],
      [60, '4 of 5 nodes up, 1 removed by a vote', '0 nodes (1 removed)', 1],
      [110, '5 of 5 nodes up, 0', '1 node', 0],
    ] as const) {
      await visit(`${url}#view=map&t=${seconds}`);
      await page.click(at('tab-models'));
      await page.waitForSelector(`${at('entries')} .entry-note:text-is("${providers}")`, { timeout: 3_000 });
      expect(await page.textContent('body')).to.include(nodes);
      expect(await page.locator('[data-node="france/helper-1"][data-condition="removed"]').count()).to.equal(
        marks,
      );
      await page.close();
    }
  });

  it('explains a vote that late ballots extended', async () => {
    const text = await open('late-swing', { durationUs: 120_000_000 });
    expect(text)
      .to.match(/^The operators of France adopted “try-more-often” \(retries: 4 instead of 2\)/)
      .and.include('4 of 7 in favour (operators 1, 2, 3 and 4) and 3 against (operators 5, 6 and 7).');
    expect(text).to.include('operator 5, operator 6 and operator 7 voted no, which turned 3–0 into 3–3');
    expect(text).to.include('operator 4 voted yes, which made it 4–3');
    await expectView('decisions');
    await expectAccessible(page);
  });

  it('names the winners of an election, and shows its ballots as rankings', async () => {
    const text = await open('seat-recalled', { durationUs: 115_000_000 });
    const [election, recall] = summaries.get('seat-recalled')!.decisions!.filter(({ elected }) => elected);
    const [first, second, third] = election.elected!;
    expect(text)
      .to.include(`elected ${first}, ${second} and ${third}, but not ${recall.elected![0]}`)
      .and.include(`recalled ${first}, whose seat went to ${recall.elected![0]}`)
      .and.not.include('confirmed');
    const votes = page.locator(`${at('operators')} td:last-child`);
    await votes.first().waitFor();
    expect((await votes.allTextContents()).map((vote) => vote.split(',')[0])).to.deep.equal(
      [1, 2, 3, 4].map((number) => `ranks operators ${number}`),
    );
    expect(await page.innerText('.ballots figcaption'))
      .to.include('ranked')
      .and.not.include('yes');
  });

  it('names a tariff by its prices and by those that it replaces, and says when it starts', async () => {
    expect(await open('dear-tariff', { durationUs: 190_000_000 }))
      .to.include('a monthly fee of 3.00 EUR, instead of a monthly fee of 60.00 EUR')
      .and.include('The tariff started at 3:00');
  });

  it('explains a decision that a partition delayed, and draws the partition inside the cluster', async () => {
    const text = await open('split-decision', { durationUs: 170_000_000 });
    expect(text).to.include(
      'because of a network partition (1:10 to 2:30) that cut off index-2 and helper-1',
    );
    expect(text).to.include('needs 4 of the 5 validators').and.include('at most 3');
    expect(await page.textContent('.fault-name')).to.equal('partition cuts off index-2 and helper-1');
    const [back, decision] = await Promise.all(
      ['back', 'decision'].map((kind) => page.locator(`.change.${kind}`).first().boundingBox()),
    );
    expect(Math.abs(back!.x - decision!.x)).to.be.above(8);
    await follow('try-more-often');
    await page.waitForSelector(`${at('reasons')}:has-text("needs 4 of the 5 validators")`);
    await follow('network partition');
    const cutOff = page.locator(`${at('node')}[data-condition="cut-off"] .node-name`);
    await cutOff.first().waitFor();
    expect(await cutOff.allTextContents()).to.have.members(['index-2', 'helper-1']);
    await page.keyboard.press('End');
    await cutOff.first().waitFor({ state: 'detached' });
  });

  it('names the host that a deletion waited for, even if the certificate came seconds later', async () => {
    const text = await open('right-to-delete', { durationUs: 110_000_000 });
    expect(text).to.match(/slowest deletion.* it waited for the hosts? .*pods-1.*crash france\/pods-1/);
  });

  it('explains refusals by the unpaid bill, and shows labels as text', async () => {
    const { clusters } = loadScenario('scenarios/tariffs-and-incomes.yaml');
    const text = await open('tariffs-and-incomes', {
      clusters: clusters.map((one) => (one.name === 'valley' ? { ...one, label: MARKUP } : one)),
    });
    const refused = summaries.get('tariffs-and-incomes')!.requests.errors['NO_ELIGIBLE_NODE'];
    expect(text).to.include(
      `City refused ${refused} requests from users in ${MARKUP} because of unpaid bills`,
    );
    expect(text).to.match(/City bills .* levy held only \d.* bill of 7\.88 EUR/);
    expect(text).to.match(/paid at 4:40, and the refusals stopped until 4:5\d; .* until the run ended/);
    expect(text).to.match(/Of [\d,]+ requests, \d+ failed/);
    await page.waitForSelector(`${at('month')} tr:has-text("Cash at the end of the run"):has-text("-90.57")`);
    await page.waitForSelector('main:has-text("a month lasts 100 s here")');
    await expectView('money');
    await page.waitForSelector(`${at('debts')}:has-text("the solidarity levy of City is too small")`);
    expect(await page.textContent(at('debts'))).to.include('Status at 3:13');
    const [chart, timeline] = await Promise.all(
      ['.flows svg', '.timeline'].map((one) => page.locator(one).boundingBox()),
    );
    expect(chart!.y + chart!.height).to.be.at.most(timeline!.y);
    expect(await page.textContent(at('timeline-legend')))
      .to.include('refused for debt')
      .and.not.include('no eligible node');
    expect(await page.locator('img').count()).to.equal(0);
    await expectAccessible(page);
  });

  it('traces a violation to its request and to the Byzantine node', async () => {
    const text = await open('canary');
    expect(text).to.include('regions-honoured was violated');
    expect(text).to.include('as expected').and.include('for a user in US East');
    expect(text).to.include('had to be computed in eu').and.not.include('REQUEST/run');
    expect(text).to.include('claims to be in eu/fr but is really in americas/us-east');
    await page.waitForSelector('[data-node="us-east/compute-1"][data-condition="byzantine"]');
    await follow('r1');
    await page.waitForSelector(`${at('request-trace-outcome')}:has-text("with a violation")`);
    expect(await page.textContent(at('request-trace'))).to.include('Allowed regions: eu.');
    await expectAccessible(page);
    await follow('us-east/compute-1');
    await page.waitForSelector(`${at('reasons')}:has-text("The scenario makes it Byzantine")`);
    await page.click(`${at('verdict')} button`);
    const tested = Object.values(summaries.get('canary')!.invariants).filter(({ checked }) => checked > 0);
    await page.waitForSelector(`${at('reasons')}:has-text("exercised ${tested.length} of")`);
  });

  it('searches, jumps between events, and reads the span from the URL', async () => {
    await open('canary', {}, '#view=map&t=0&span=30');
    expect(await page.locator('.timeline .axis text').last().textContent()).to.equal('0:30');
    expect(page.url()).to.include('span=30');
    await page.keyboard.press('n');
    await page.waitForSelector(`${at('clock')}[data-us="${summaries.get('canary')!.breaches[0].atUs}"]`);
    await page.keyboard.press('/');
    await page.keyboard.type('node france');
    await expectAccessible(page);
    await page.keyboard.press('Enter');
    await page.waitForSelector('[data-node="france/front-1"][data-selected]');
  });

  it('opens a run from an earlier release, which recorded no causes', async () => {
    const path = join(folder, 'older');
    recordRun(path, loadScenario('scenarios/canary.yaml'));
    const [first, ...frames] = readFileSync(join(path, 'frames.jsonl'), 'utf8').split('\n');
    const header = { ...JSON.parse(first), byzantine: undefined, guarantees: undefined } as FrameHeader;
    writeFileSync(join(path, 'frames.jsonl'), [JSON.stringify(header), ...frames].join('\n'));
    rmSync(join(path, 'facts.jsonl'));
    await visit(served.url + (await served.addRun('older', path)));
    expect(await page.textContent(at('overview')))
      .to.include('regions-honoured was violated')
      .and.not.include('Byzantine');
  });

  it('marks the hosts of the selected pod', async () => {
    await open('pods');
    await page.keyboard.press('End');
    await page.click(at('tab-pods'));
    const row = page.locator(`${at('entry-pod')}[data-state="kept"]`).first();
    await row.click();
    const marked = page.locator(`${at('node')}[data-replica="stored"]`);
    await marked.first().waitFor();
    const pod = await page.textContent(`${at('reasons')} h2`);
    const { pods } = await page.evaluate<{
      pods: { name: string; hosts: { node: string; has: boolean }[] }[];
    }>(`fetch('api/affairs').then((response) => response.json())`);
    const holders = pods.find(({ name }) => `Pod ${name}` === pod)!.hosts.filter(({ has }) => has);
    expect(
      await marked.evaluateAll((all) => all.map((one) => one.getAttribute('data-node'))),
    ).to.have.members(holders.map(({ node }) => node));
  });

  it('names every node of a single cluster, and keeps the number of a name that it must clip', async () => {
    const tiny = headerOf(tinyScenario());
    const { name: cluster } = tiny.clusters[0];
    const names = Array.from(
      { length: 60 },
      (_, i) => `${i === 0 ? 'w'.repeat(40) : 'coordinator'}-${i + 1}`,
    );
    const nodes = names.map((name) => ({ ...tiny.nodes[0], name: `${cluster}/${name}`, cluster }));
    const source = new MemoryFrameSource({
      ...tiny,
      nodes,
      clusters: tiny.clusters.slice(0, 1),
      peerings: [],
      faults: [],
      source: 'live',
      startedWallMs: Date.now(),
    });
    const live = await serveView({ source, port: 0, pageFolder });
    try {
      await visit(live.url);
      await page.waitForSelector('.node-name');
      const [first, ...others] = await page.locator('.node-name').allTextContents();
      expect(first).to.match(/^w+…-1$/);
      expect(others).to.deep.equal(names.slice(1));
    } finally {
      await page.close();
      await live.close();
    }
  });

  it('shows the size and load of large clusters, and zooms into a small one with a quarantined host', async () => {
    const tiny = headerOf(tinyScenario());
    const [large, small] = tiny.clusters.map(({ name }) => name);
    const nodes = Array.from({ length: 503 }, (_, i) => {
      const cluster = i < 500 ? large : small;
      return {
        ...tiny.nodes[0],
        name: `${cluster}/n${i}`,
        cluster,
        types: [i < 500 ? 'compute' : 'pod-host'],
      };
    });
    const source = new MemoryFrameSource({
      ...tiny,
      nodes,
      source: 'live',
      faults: [],
      startedWallMs: Date.now(),
    });
    const frame: Frame = {
      timeUs: 1_000_000,
      cuts: [],
      traffic: [],
      outcomes: {},
      open: 0,
      quarantined: [502],
      states: nodes.map(() => 'up'),
      loads: nodes.map((_, i) => (i < 40 ? 2 : 0)),
      servedBy: { local: 0, cluster: 0, federation: 0 },
    };
    source.pushFrame(frame);
    const live = await serveView({ source, port: 0, pageFolder });
    try {
      await visit(live.url);
      expect(await page.textContent(`[data-cluster="${large}"]`))
        .to.include('500 nodes')
        .and.include('80 jobs');
      expect(await page.locator('.timeline .axis text').first().textContent()).to.match(/\(\d\d:\d\d\)/);
      await page.click(at('tab-trust'));
      await page.waitForSelector(`${at('entries')}:has-text("503 nodes")`);
      await page.click(`[data-cluster="${large}"]`);
      await page.waitForSelector(`${at('reasons')}:has-text("compute: 500 of 500 up")`);
      expect(await page.locator(`${at('reasons')} ${at('entry-node')}`).count()).to.equal(30);
      await page.selectOption(at('choice-focus'), small);
      await page.waitForSelector(`[data-node="${small}/n502"]:has-text("quarantined")`);
    } finally {
      await page.close();
      await live.close();
    }
  });
});
