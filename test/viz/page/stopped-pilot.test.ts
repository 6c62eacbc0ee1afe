import { expect } from 'chai';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { openIdentity } from '../../../live/base/identity.ts';
import { startFederation } from '../../../live/pilot/federation.ts';
import { buildPage } from '../../../viz/build.ts';
import { exportRun } from '../../../viz/export.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../../live/support/pilot.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const POD = 'diary-of-ann';
const PROMPT = 'my secret diagnosis';

describe('a stopped pilot @browser', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const identifiers = [POD, PROMPT];
  let browser: TestBrowser;
  let html: string;

  async function must(line: string): Promise<string> {
    const { code, output } = await runCommandLine(line, folder);
    expect(code, `${line}: ${output}`).to.equal(0);
    return output;
  }

  before(async function () {
    browser = await startBrowser(this);
    const node = pilotNode('france/paris', 'eu/fr', ['gateway', 'pod-host', 'index', 'compute'], ['near']);
    const pilot = pilotOf([node]);
    const clusters = pilot.clusters.map((one) => ({ ...one, operators: { count: 1, threshold: 1 } }));
    const federation = await startFederation({ ...pilot, clusters }, { folder });
    try {
      const { id } = openIdentity(join(folder, 'ann'));
      const asAnn = '--federation ~ --owner ~/ann';
      await must('ledger tariff --fixed 3EUR --lifeline 20 --block 0.004EUR --federation ~');
      await must(`ledger subscribe ${id} --prepaid 0 --federation ~`);
      writeFileSync(join(folder, 'entry.txt'), PROMPT);
      await must(`pod create ${POD} --home eu/fr --encrypt ${asAnn}`);
      await must(`pod write ${POD} ~/entry.txt ${asAnn}`);
      const { frames } = federation.source;
      await until(() => frames.at(-1)?.pods?.[0]?.[1] === 1 && frames.at(-1)!.isPriced === true);
      // The pilot stops directly after these requests, usually before its next frame is due.
      await must(`ask "${PROMPT}" --model near --region eu ${asAnn}`);
      // A key file's name starts with the id of its pod.
      const pods = readdirSync(join(federation.nodes[0]!.folder, 'keys')).flatMap(
        (name) => /^[0-9a-f]{64}/.exec(name) ?? [],
      );
      expect(pods).not.to.have.length(0);
      identifiers.push(...[id, ...pods].map((one) => one.slice(0, 8)));
      await runCommandLine(`ask "${PROMPT}" --model ${POD} --region eu ${asAnn}`, folder);
    } finally {
      await federation.stop();
    }
    await buildPage(join(folder, 'page'), ['export']);
    ({ html } = await exportRun(folder, join(folder, 'page')));
  });

  after(async () => {
    await browser?.close();
    removeFolder(folder);
  });

  it('is exported without identifiers of users or pods', () => {
    const embedded = [...html.matchAll(/data-file="[^"]+">([^<]*)</g)];
    const decoded =
      html + embedded.map(([, data]) => gunzipSync(Buffer.from(data!, 'base64')).toString()).join();
    expect(decoded).to.include('"gateway":"france/paris"');
    for (const identifier of identifiers) expect(decoded.includes(identifier), identifier).to.equal(false);
  });

  it('is played like a run, with its requests, pod counts and billing totals', async () => {
    writeFileSync(join(folder, 'pilot.html'), html);
    const page = await browser.browser.newPage({ offline: true });
    await page.goto(`${pathToFileURL(join(folder, 'pilot.html')).href}#view=map&t=9999`);
    await page.waitForSelector('html[data-ready]');
    expect(await page.getAttribute(at('verdict'), 'data-value')).to.equal('recorded');
    expect(await page.isEnabled(at('play'))).to.equal(true);
    await page.click(`${at('request')}:has-text("near")`);
    await page.waitForSelector(`${at('request-trace-outcome')}[data-outcome="OK"]`);
    await page.click(at('back'));
    await page.click(at('tab-pods'));
    await page.waitForSelector(`${at('entries')}:has-text("paris")`);
    await expectAccessible(page);
    await page.click(at('view-money'));
    await page.waitForSelector(`${at('prices')}:has-text("3.00 EUR")`);
  });
});
