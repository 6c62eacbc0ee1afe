import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';
import type { Board } from '../../../viz/figures/board.ts';
import type { OpenedScenario } from '../../../viz/playground-start.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser } from '../support/browser.ts';
import { COOPERATIVE, meteredBill, ROWS, SECRETS, tableOf } from '../support/member-table.ts';
import { watershed as runBuilt } from '../support/study-folders.ts';

describe('exports of a scenario with a table of members', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-board-'));
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const read = (name: string) => readFileSync(join(folder, name), 'utf8');
  const outputs = new Map<string, string>();

  async function watershed(line: string, expected = 0): Promise<string> {
    const { code, output } = await runCommandLine(line, folder);
    expect(code, output).to.equal(expected);
    return output.replace(/\s+/g, ' ');
  }

  /** Unpacks the data files of a page, and the files within an explorer's scenario. */
  function embeddedIn(name: string): Record<string, string> {
    const files: Record<string, string> = {};
    for (const [, file, base64] of read(name).matchAll(/data-file="([^"]+)">([^<]*)</g))
      if (file !== 'worker.js') files[file] = gunzipSync(Buffer.from(base64, 'base64')).toString();
    const { own = {} } = JSON.parse(files['start.json'] ?? '{}') as OpenedScenario;
    for (const [file, base64] of Object.entries(own)) files[file] = Buffer.from(base64, 'base64').toString();
    return files;
  }

  before(async () => {
    write('members.csv', tableOf(ROWS));
    write('file.yaml', COOPERATIVE);
    const inline = `x-rows: &rows ${JSON.stringify(tableOf(ROWS))} # from Zebulon\n`;
    write('inline.yaml', inline + COOPERATIVE.replace('file: members.csv', 'text: *rows'));
    const log = ROWS.map((_, i) => `${i * 20_000},acct-77${i % 10},800,200,Zebulon`);
    write('log.csv', ['time,user,input_tokens,output_tokens,Bankverbindung', ...log, ''].join('\n'));
    write(
      'log.yaml',
      COOPERATIVE.replace(/members: .*/, 'traces: [{ file: log.csv, model: chat, unit: s }]'),
    );
    await watershed('run ~/file.yaml --out ~/run');
    // A study uses threads, which cannot load TypeScript on Node 20.
    const study = runBuilt(folder, 'run', 'file.yaml', '--seeds', '1..2', '--jobs', '1', '--out', 'study');
    expect(study.status, study.output).to.equal(0);
    for (const [name, command] of Object.entries({
      'board.html': 'view ~/run --board',
      'run.html': 'view ~/run',
      'study.html': 'view ~/study',
      'file.html': 'explore ~/file.yaml',
      'inline.html': 'explore ~/inline.yaml',
      'log.html': 'explore ~/log.yaml',
    }))
      outputs.set(name, await watershed(`${command} --export ~/${name}`));
  });
  after(() => rmSync(folder, { recursive: true }));

  it('contain no names, ids or unused columns', () => {
    for (const name of outputs.keys()) {
      const contents = [read(name), ...Object.values(embeddedIn(name))];
      expect(contents.length).to.be.above(1);
      for (const secret of SECRETS)
        expect(contents.join().includes(secret), `${secret} in ${name}`).to.equal(false);
    }
  });

  it("say that they hold personal data, except for the board's page", () => {
    for (const [name, output] of outputs) {
      const notices = [
        /<meta name="description"[^>]*personal data/.test(read(name)),
        output.includes('personal data'),
      ];
      expect(notices, name).to.deep.equal([name !== 'board.html', name !== 'board.html']);
    }
    for (const name of ['run/scenario.json', 'study/study.json'])
      expect(read(name)).to.contain('holds personal data');
  });

  it('give the board only totals of at least five members, and nothing of the only clinic', () => {
    const files = embeddedIn('board.html');
    expect(files).to.have.all.keys('results.json');
    const text = files['results.json'];
    const counts = [...text.matchAll(/"members":(\d+)/g)].map(([, count]) => Number(count));
    expect(counts).to.have.length(5 + 2 + 5 + 1);
    expect(Math.min(...counts)).to.be.at.least(5);
    for (const hidden of ['clinic', 'cohorts', 'workloads', '1777', meteredBill(ROWS[99]).toFixed(2)])
      expect(text).not.to.contain(hidden);
    expect((JSON.parse(text) as Board).notes.join()).to.match(/Incomes[^.]* records/);
  });

  it('refuse a slider that needs the original table', async () => {
    const text = COOPERATIVE.replace('file: members.csv', '$&, period: 30d');
    write('period.yaml', text.replace(/set: .*\]/, 'set: members.0.period, values: [30d, 60d]'));
    expect(await watershed('explore ~/period.yaml --export ~/period.html', 64)).to.contain(
      'remove the control',
    );
  });

  it("refuse a board's page without a tariff to compare or a pass, or for something else than one run", async () => {
    await watershed('run ~/file.yaml --set economy.tariffs={} --set governance={} --quiet --out ~/plain');
    await watershed('run ~/file.yaml --until 4mo --quiet --out ~/short', 2);
    for (const [what, message] of [
      ['~/short', 'has the verdict unknown'],
      ['~/plain', 'no tariff to compare'],
      ['~/', 'needs the folder of one run'],
      ['~/run ~/plain', 'shows one run'],
      ['~/run --figures ~/figures', 'does not protect small groups'],
    ])
      expect(await watershed(`view ${what} --board --export ~/none.html`, 64)).to.contain(message);
  });

  it('open on the tariffs, on a phone @browser', async function () {
    const started = await startBrowser(this);
    try {
      const page = await started.browser.newPage({ offline: true, viewport: { width: 390, height: 800 } });
      for (const name of ['board.html', 'run.html', 'file.html']) {
        await page.goto(pathToFileURL(join(folder, name)).href);
        const [first, text] =
          name === 'board.html'
            ? ['main > section', /^The tariffs at today's use.*Today's tariff.*metered.*59/]
            : ['[data-test="opening"]', /^What happened.*“metered”.*59 .*Why/];
        expect(await page.textContent(first), name).to.match(text);
        expect(await page.locator('[data-test="personal-data"]').count()).to.equal(
          Number(name !== 'board.html'),
        );
        expect(await page.evaluate('document.documentElement.scrollWidth'), name).to.equal(390);
        if (name === 'board.html') await expectAccessible(page);
      }
      expect(await page.textContent('[data-test="winner"]')).to.contain('metered');
      const { digest } = JSON.parse(read('run/summary.json')) as { digest: string };
      expect(await page.textContent('[data-test="assumptions"]')).to.contain(digest);
    } finally {
      await started.close();
    }
  });
});
