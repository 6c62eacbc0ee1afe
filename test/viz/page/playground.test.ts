import { expect } from 'chai';
import express from 'express';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { readPlaygroundScenario } from '../../../cli/analysis/playground.ts';
import { SHIPPED } from '../../../sim/scenario/bundled.ts';
import { buildPlayground } from '../../../viz/build.ts';
import { servePlayground } from '../../../viz/playground-server.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { smallScenarioWith, SMALL, TOWN } from '../../sim/support/scenario-text.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const PILOT = join(SHIPPED, 'pilot-three-clusters.yaml');
const MARKUP = '<b id="injected">x</b>';

describe('the playground @browser', function () {
  this.timeout(90_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-playground-'));
  const site = join(folder, 'site');
  const errors: string[] = [];
  let browser: TestBrowser;
  let server: Server;
  let page: Page;

  const stateIs = (state: string) =>
    page.waitForSelector(`${at('status')}[data-state="${state}"]`, { timeout: 60_000 });
  const digestIn = (side: string) => page.textContent(`[data-run="${side}"] ${at('digest')}`);

  async function digestOfCli(file: string, flags = ''): Promise<string> {
    const { output } = await runCommandLine(`run ${file} --quiet --out ~/run ${flags}`, folder);
    return /\b[0-9a-f]{16}\b/.exec(output)![0];
  }

  async function replaceText(text: string): Promise<void> {
    await page.click(at('editor'));
    await page.keyboard.press('ControlOrMeta+A');
    await page.keyboard.insertText(text);
  }

  async function downloadScenario(): Promise<string> {
    const [file] = await Promise.all([page.waitForEvent('download'), page.click(at('save'))]);
    await file.saveAs(join(folder, 'saved.yaml'));
    return readFileSync(join(folder, 'saved.yaml'), 'utf8');
  }

  const choose = (files: Record<string, string | Buffer>) =>
    page.setInputFiles(
      at('file'),
      Object.entries(files).map(([name, text]) => ({
        name,
        mimeType: 'text/plain',
        buffer: Buffer.from(text),
      })),
    );

  before(async function () {
    browser = await startBrowser(this);
    await buildPlayground(site);
    // A plain static host: it sends no policy header, and the files are not at its root.
    const probe = `try { eval('1'); window.evalResult = 'allowed' } catch (error) { window.evalResult = error.name }`;
    writeFileSync(join(site, 'probe.js'), probe);
    server = express().use('/some/folder', express.static(site)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    page = await browser.browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('dialog', (dialog) => void dialog.accept());
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/some/folder/`);
    await page.click('text=What happens if I crash a node');
    await stateIs('done');
  });

  afterEach(() => expect(errors).to.deep.equal([]));

  after(async () => {
    await browser?.close();
    server?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('runs the pilot with the digest of the command line', async () => {
    expect(await digestIn('a')).to.equal(await digestOfCli(PILOT));
  });

  it('forbids eval in the page', async () => {
    await page.addScriptTag({ url: 'probe.js' });
    expect(await page.evaluate('window.evalResult')).to.equal('EvalError');
  });

  it('crashes a clicked node and cuts a clicked link at the current time', async () => {
    await page.focus(at('playhead'));
    await page.keyboard.press('Home');
    for (let i = 0; i < 4; i++) await page.keyboard.press('Shift+ArrowRight');
    await page.click('[data-node="us-east/compute-1"]');
    await page.waitForSelector('.fault-bar');
    const node = (await page.locator('[data-node="us-east/compute-1"]').boundingBox())!;
    const bar = (await page.locator('.fault-bar').boundingBox())!;
    expect(bar.y - node.y).to.be.within(node.height, 100);
    expect(node.x).to.be.within(bar.x, bar.x + bar.width);
    await page.click(`${at('add-fault')}:text-is("Crash us-east/compute-1 at 0:40.0")`);
    await stateIs('done');
    expect(await page.textContent(at('event-b'))).to.contain('us-east/compute-1 goes down');
    expect(await page.textContent(at('divergence-time'))).to.equal('0:40');
    // The centre of a curved link's bounding box is not on the link.
    await page.dispatchEvent(`[data-run="b"] ${at('link')}[data-pair="france|japan"]`, 'click');
    await page.selectOption('.fault-bar select', '');
    await expectAccessible(page);
    await page.click(at('add-fault'));
    await stateIs('done');
    expect(await downloadScenario()).to.equal(`${readFileSync(PILOT, 'utf8')}
faults:
  - { at: 40s, for: 30s, crash: us-east/compute-1 }
  - { at: 40s, cut: { between: [france, japan] } }
`);
    const digest = await digestIn('b');
    expect(digest).to.equal(await digestOfCli('~/saved.yaml'));
    expect(digest).to.not.equal(await digestIn('a'));
  });

  it('marks an error at its line and column, and does not run', async () => {
    await replaceText(`${smallScenarioWith('    people: 10', '    peeple: 10')}'${MARKUP}': 1\n`);
    const line = SMALL.split('\n').indexOf('    people: 10') + 1;
    const entry = page.locator(`${at('problems')} button`, { hasText: 'peeple' });
    expect(await entry.textContent()).to.equal(
      `line ${line}, column 5: unknown key "peeple". Did you mean "people"?`,
    );
    await entry.click();
    expect(await page.textContent('.cm-lintRange-error:has-text("peeple")')).to.equal('peeple');
    expect(await page.textContent(at('problems'))).to.contain(MARKUP);
    expect(await page.locator('#injected').count()).to.equal(0);
    await page.click(at('run'));
    await stateIs('failed');
    await expectAccessible(page);
    await replaceText(smallScenarioWith('    people: 10', '    people: many'));
    await page.waitForSelector(`${at('status')}:has-text("has an error")`);
    await replaceText(SMALL);
    await stateIs('idle');
    expect(await page.textContent(at('status'))).to.contain('The scenario is valid');
  });

  it('stops a long run, keeps the earlier result, and runs again', async () => {
    const before = await digestIn('b');
    await replaceText(smallScenarioWith('duration: 2min', 'duration: 20h'));
    await page.click(at('run'));
    await page.waitForSelector(`${at('simulated')}:has-text("/ 20:00:00")`);
    const workers = page.workers();
    await Promise.all([
      Promise.race(workers.map((worker) => once(worker as never, 'close'))),
      page.click(at('stop')),
    ]);
    await stateIs('stopped');
    expect(await digestIn('b')).to.equal(before);
    await replaceText(readFileSync(PILOT, 'utf8'));
    await page.keyboard.press('ControlOrMeta+Enter');
    await stateIs('done');
    expect(await page.textContent(`${at('divergence')} h2`)).to.equal('The runs are identical');
  });

  it("opens the user's files, and says what is missing", async () => {
    const text = smallScenarioWith(
      'roundTrips:\n  eu/fr: { americas/us-east: 90ms }',
      'include: [parts/trips.yaml]\noutages: [{ file: outages.csv }]',
    );
    await choose({ 'mine.yaml': Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le') });
    await stateIs('failed');
    expect(await page.textContent(at('problems'))).to.contain(
      'parts/trips.yaml: the playground does not have this file',
    );
    await choose({ 'trips.yaml': 'roundTrips: { eu/fr: { americas/us-east: 90ms } }' });
    await page.waitForSelector(
      `${at('problems')}:has-text("outages.csv: the playground does not have this data file")`,
    );
    await choose({ 'outages.csv': 'target,start_s,end_s\nfrance/helper-1,20,30\n' });
    await page.waitForSelector(`${at('problems')} button`, { state: 'detached' });
    await page.click(at('run'));
    await stateIs('done');
    expect(await page.textContent('[data-run="a"] .timeline')).to.contain('france/helper-1');
    await replaceText(
      `scenario: own\nduration: 1min${TOWN}    governance: { people: [{ operators: [1], behaviour: my-own }] }\n`,
    );
    await page.waitForSelector(`${at('problems')}:has-text("the playground cannot load extensions")`);
  });

  it('is served locally with the scenario of a recorded run', async () => {
    writeFileSync(join(folder, 'mine.yaml'), `# my comment\n${SMALL}`);
    const digest = await digestOfCli('~/mine.yaml', '--seed 5 --set parameters.retries=1');
    const served = await servePlayground(0, readPlaygroundScenario(join(folder, 'run'), folder), site);
    try {
      await page.goto(served.url);
      await stateIs('done');
      expect(await digestIn('a')).to.equal(digest);
      expect(await page.locator(`${at('settings')} td`).allTextContents()).to.deep.equal([
        'parameters.retries',
        '1',
        '2',
      ]);
      expect(await downloadScenario()).to.equal(`# my comment\nseed: 5\n${SMALL}`);
    } finally {
      await served.close();
    }
  });

  it('puts the chosen scenario into the URL, which opens it again', async () => {
    const served = await servePlayground(0, null, site);
    try {
      await page.goto(`${served.url}?scenario=quorum-large.yaml`);
      await page.selectOption(at('scenario'), 'pilot-three-clusters.yaml');
      expect(page.url()).to.equal(`${served.url}?scenario=pilot-three-clusters.yaml`);
      await page.reload();
      expect(await page.inputValue(at('scenario'))).to.equal('pilot-three-clusters.yaml');
      await choose({ 'mine.yaml': SMALL });
      await page.waitForURL(`${served.url}?scenario=`);
    } finally {
      await served.close();
    }
  });

  it('opens with six questions, and explores aggregate scenarios with and without the editor', async () => {
    const served = await servePlayground(0, null, site);
    const quorum = join(SHIPPED, '../examples/studies/quorum-large.yaml');
    try {
      await page.goto(served.url);
      await page.waitForSelector('nav');
      expect(await page.locator('nav a').count()).to.equal(6);
      await expectAccessible(page);
      await page.click('text=Which quorum');
      await page.waitForSelector(`${at('assumptions')}:has-text("${await digestOfCli(quorum)}")`);
      await page.goto(`${served.url}?scenario=quorum-large.yaml`);
      await stateIs('done');
      await replaceText(readFileSync(quorum, 'utf8').replace('quorum: 33%', 'quorum: 10%'));
      await page.click(at('run'));
      const frame = page.frameLocator('iframe');
      await frame.getByText(await digestOfCli(quorum, '--set governance.quorum=10%')).waitFor();
      await frame.locator('[data-choice="done"]').waitFor();
      expect(await frame.locator(at('findings')).textContent()).to.match(/Captured: .*, up from/);
      await replaceText(SMALL);
      await page.click(at('run'));
      await stateIs('done');
      expect(await page.locator('iframe').count()).to.equal(0);
      expect(await digestIn('a')).to.match(/^[0-9a-f]{16}$/);
    } finally {
      await served.close();
    }
  });
});
