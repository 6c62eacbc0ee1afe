import { expect } from 'chai';
import { build } from 'esbuild';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildPage } from '../../../viz/build.ts';
import { htmlDocument } from '../../../viz/html.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { podScenario } from '../../sim/support/pod-scenario.ts';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

/** A page with one run from the server and one from memory, on one clock. */
const pageWith = (files: object): string => `
  import { Clock } from './clock.ts';
  import { mountDashboard } from './app/dashboard.ts';
  import { memorySource } from './source/memory-source.ts';
  import { serverSource } from './source/server-source.ts';
  const clock = new Clock();
  await mountDashboard(document.getElementById('a'), serverSource('runs/tiny/'), { clock, idPrefix: 'a-' });
  window.b = await mountDashboard(document.getElementById('b'), memorySource(${JSON.stringify(files)}), { clock, idPrefix: 'b-' });
  document.documentElement.dataset.ready = 'true';`;

describe('dashboard data sources @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-sources-'));
  const [tiny, pods, pageFolder] = ['tiny', 'pods', 'page'].map((name) => join(folder, name));
  let browser: TestBrowser;
  let served: ServedView;
  let digests: string[];

  before(async function () {
    browser = await startBrowser(this);
    digests = [recordRun(tiny, tinyScenario()).digest, recordRun(pods, podScenario()).digest];
    await buildPage(pageFolder);
    const files = readdirSync(pods).map((name) => [name, readFileSync(join(pods, name), 'utf8')]);
    const resolveDir = fileURLToPath(new URL('../../../viz/page', import.meta.url));
    const stdin = { contents: pageWith(Object.fromEntries(files)), resolveDir };
    await build({ stdin, bundle: true, format: 'esm', outfile: join(pageFolder, 'two.js') });
    const head = ['<link rel="stylesheet" href="two.css">', '<script type="module" src="two.js"></script>'];
    const body = ['a', 'b'].map((id) => `<div id="${id}" style="height: 700px"></div>`);
    writeFileSync(join(pageFolder, 'two.html'), htmlDocument('Two runs', head, body));
    served = await serveView({ port: 0, pageFolder, page: 'two' });
    await served.addRun('tiny', tiny);
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('serves each added run with its own dashboard', async () => {
    const page = await browser.browser.newPage();
    await page.goto(served.url + (await served.addRun('with pods', pods)));
    await page.waitForSelector('html[data-ready]');
    expect(await page.textContent('[data-test="digest"]')).to.equal(digests[1]);
    expect((await fetch(`${served.url}runs/other/api/header`)).status).to.equal(404);
    await page.close();
  });

  it('shows two runs on one clock, with separate views and unique ids', async () => {
    const page = await browser.browser.newPage();
    const errors: Error[] = [];
    page.on('pageerror', (error) => errors.push(error));
    await page.goto(served.url);
    await page.waitForSelector('html[data-ready]');
    expect(await page.locator('[data-test="digest"]').allTextContents()).to.deep.equal(digests);
    await page.keyboard.press('ArrowRight');
    for (const id of ['a', 'b']) await page.waitForSelector(`#${id} [data-test="clock"][data-us="1000000"]`);
    await page.click('#a [data-test="view-requests"]');
    await page.waitForSelector('#a [data-test="view-requests"][aria-selected="true"]');
    expect(await page.locator('#b .map').count()).to.equal(1);
    const ids = await page.evaluate<string[]>(`[...document.querySelectorAll('[id]')].map(({ id }) => id)`);
    expect(ids).to.deep.equal([...new Set(ids)]);
    await page.evaluate('b.close()');
    await page.click('#a [data-test="play"]');
    await page.waitForSelector('#a [data-test="clock"]:not([data-us="1000000"])');
    expect(await page.innerHTML('#b')).to.equal('');
    expect(errors).to.deep.equal([]);
    await page.close();
  });
});
