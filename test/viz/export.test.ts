import { expect } from 'chai';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildPage } from '../../viz/build.ts';
import { standaloneHtml } from '../../viz/standalone.ts';
import { tinyScenario } from '../sim/tiny-scenario.ts';
import { expectAccessible } from './accessibility.ts';
import { startBrowser } from './browser.ts';
import { download } from './downloads.ts';
import { recordRun } from './recorded-run.ts';

describe('a standalone page @browser', function () {
  this.timeout(60_000);
  it('shows a run offline and downloads its timeline', async function () {
    const { browser, close } = await startBrowser(this);
    const folder = mkdtempSync(join(tmpdir(), 'watershed-export-'));
    const [run, pageFolder, path] = ['run', 'page', 'run.html'].map((name) => join(folder, name));
    try {
      const { digest } = recordRun(run, tinyScenario());
      await buildPage(pageFolder, ['export']);
      const files = Object.fromEntries(readdirSync(run).map((name) => [name, readFileSync(join(run, name))]));
      writeFileSync(path, standaloneHtml({ page: 'export', title: 'tiny', files, pageFolder }));
      const page = await browser.newPage({ offline: true });
      await page.goto(pathToFileURL(path).href);
      await page.waitForSelector('html[data-ready]');
      await expectAccessible(page);
      expect((await download(page, 'timeline', 'svg')).text)
        .to.include(digest)
        .and.not.include('var(');
      expect((await download(page, 'timeline', 'csv')).text).to.match(/^from_s,until_s,local,/);
    } finally {
      await close();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
