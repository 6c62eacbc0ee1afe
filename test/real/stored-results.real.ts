/** Opens the runs and studies that earlier releases stored, and runs the programs that were written for them. */
import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { loadScenario } from '../../sim/index.ts';
import type { StudyData } from '../../viz/figures/study-data.ts';
import { CURRENT, ROOT, type Daemon } from '../compat/release.ts';
import {
  COMMITS,
  expectFields,
  expectKept,
  hasSample,
  itLongUnlessLatest,
  listFields,
  readOffered,
  readRoutes,
  unpack,
  VERSIONS,
  LATEST,
} from '../compat/samples.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';

for (const commit of COMMITS)
  describe(`the stored results of release ${commit}`, function () {
    this.timeout(180_000);
    const itSlow = itLongUnlessLatest(commit);
    const needs = `needs Watershed ${VERSIONS[commit]}`;
    /** A checkout has the latest release's version until that is raised. */
    const isOtherVersion = VERSIONS[commit] !== CURRENT.version;
    const expectVersionNote = (output: string) =>
      expect(output.includes(needs), output).to.equal(isOtherVersion);
    /** The first release's run records pods, but no requests. */
    const [kind, subject] = commit === '94c1fc3' ? ['pod', 'europe/pod-3'] : ['request', 'r1'];
    const hasPrograms = hasSample(commit, 'kept/programs.tar.gz');
    let cwd: string;
    const must = (line: string) => CURRENT.must(line, { cwd });
    const run = (line: string) => CURRENT.run(line, { cwd });
    const read = (name: string) => readFileSync(join(cwd, name), 'utf8');

    /** Scripts may read columns by position, so new columns must come last. */
    function expectColumns(list: string, folder: string): void {
      const released = readOffered(list).map((line) => line.split(' '));
      for (const table of new Set(released.map(([name]) => name))) {
        const columns = released.filter(([name]) => name === table).map(([, column]) => column);
        const header = read(`${folder}/${table}.csv`).split('\n')[0].split(',');
        // This table has a column for each outcome that occurred, so its positions were never fixed.
        if (table === 'measures') expectKept(columns, header);
        else expect(header.slice(0, columns.length), table).to.deep.equal(columns);
      }
    }

    before(() => (cwd = unpack(commit)));
    after(() => rmSync(cwd, { recursive: true }));

    it('explain an outcome, and name the version that a rerun needs', async () => {
      expect((await must(`why run ${kind} ${subject}`)).output).to.contain(subject);
      expectVersionNote((await run('trace run 100')).output);
      const { out, output } = await must('run run/scenario.json --out again --json');
      expectVersionNote(output);
      expect(JSON.parse(out)).to.include({ verdict: 'pass' });
      const [stored, again] = ['run', 'again'].map((name) => JSON.parse(read(`${name}/summary.json`)));
      expectKept(Object.keys(stored), Object.keys(again));
    });

    if (commit === LATEST)
      it("include the release's scenarios, which still load", () => {
        const input = execFileSync('git', ['archive', commit, 'scenarios'], {
          cwd: ROOT,
          maxBuffer: Infinity,
        });
        execFileSync('tar', ['-x'], { cwd, input });
        const names = readdirSync(join(cwd, 'scenarios')).filter(
          (name) => name.endsWith('.yaml') && /^scenario:/m.test(read(`scenarios/${name}`)),
        );
        expect(names).to.have.length.above(10);
        for (const name of names) loadScenario(join(cwd, 'scenarios', name));
      });

    if (commit === '23499b29') {
      it('keep their tables, which a different rerun does not replace', async () => {
        const before = read('run/tables/runs.csv');
        const { code, output } = await run('tables run');
        expect(code).to.equal(64);
        expect(output).to.contain(needs).and.contain('--out');
        expect(read('run/tables/runs.csv')).to.equal(before);
      });

      it('export the figures of the study, and report a damaged run', async () => {
        await must(
          'view study --figures figures --metrics answered --label gateway=doors --export study.html',
        );
        expect(
          readdirSync(join(cwd, 'figures')).some((name) => read(`figures/${name}`).includes('doors')),
        ).to.equal(true);
        cpSync(join(cwd, 'study'), join(cwd, 'damaged'), { recursive: true });
        writeFileSync(join(cwd, 'damaged/parts/21093710bcb0951f5d171e01.json.gz'), 'cut');
        expect((await run('view damaged --export damaged.html')).output).to.contain(
          'gateways-2-x03762f89 is missing or damaged',
        );
      });
    }

    if (hasPrograms)
      itSlow('run again with their extension, and zoom into a month', async () => {
        await must('run extended/scenario.json --extension extension.ts --out extended-again');
        expectVersionNote((await must('zoom aggregate --month 2')).output);
      });

    if (commit === LATEST) {
      it("work with the release's program", () => {
        expect(execFileSync(process.execPath, ['library.mjs'], { cwd, encoding: 'utf8' })).to.equal('ok\n');
      });

      itSlow(
        'have the same columns in the same order, and the same JSON fields, as new results',
        async () => {
          await must('tables run --out tables');
          expectColumns('columns.txt', 'tables');
          const years = await must('run years.yaml --out years --json');
          expectColumns('columns-aggregate.txt', 'years');
          expectKept(listFields(JSON.parse(read('aggregate.json'))), listFields(JSON.parse(years.out)));
          const sweep = await must(
            `${JSON.parse(read('study/study.json')).command.join(' ').replace('two-choices', 'least-work')} --out sweep --jobs 1`,
          );
          expectColumns('columns-study.txt', 'sweep');
          const fieldsOf = (text: string) =>
            listFields(JSON.parse(text)).map((one) => one.replace(/(measures|differences)\.[^.]+/, '$1.*'));
          expectKept(fieldsOf(read('sweep.json')), fieldsOf(sweep.out));
        },
      );
    }

    if (hasSample(commit, 'kept/hooks.tar.gz')) {
      itSlow("call the release's four policy hooks in fast mode", async () => {
        const stored = JSON.parse(read('fast/summary.json'));
        for (const [i, source] of ['fast/scenario.json', 'serving.yaml --fast'].entries()) {
          const summary = JSON.parse(
            (await must(`run ${source} --extension hooks.ts --out fast-${i} --json`)).out,
          );
          expect(summary.metrics[0]).to.include({ name: 'hooks-called', value: 4 });
          expectKept(Object.keys(stored), Object.keys(JSON.parse(read(`fast-${i}/summary.json`))));
        }
      });

      if (commit === LATEST)
        it('keep the columns and JSON fields of a run with a levy, and export its explorer', async () => {
          const { out } = await must('run explorer.yaml --out levy-again --json');
          expectColumns('columns-clusters.txt', 'levy-again');
          expectKept(listFields(JSON.parse(read('levy.json'))), listFields(JSON.parse(out)));
          await must('explore explorer.yaml --export explorer.html');
          expect(read('explorer.html')).to.contain('Who pays the levy?');
        });
    }

    if (hasSample(commit, 'kept/studies.tar.gz')) {
      it('run with the estimated profile, and warn that it is an estimate', async () => {
        for (const [i, source] of ['sizing.yaml', 'sized/scenario.json'].entries())
          expect((await must(`run ${source} --out sized-${i}`)).output).to.contain('estimate');
      });
    }

    if (commit === LATEST) {
      it('keep the columns and JSON fields of an assembly', async () => {
        expectFields('assembly', (await must('run assembly.yaml --out assembly-again --json')).out);
        expectColumns('columns-assembly.txt', 'assembly-again');
      });

      for (const line of [
        'validate town.yaml misspelt.yaml',
        'why run request r1',
        'fuzz strict.yaml --extension extension.ts --seeds 1..2 --jobs 1',
      ])
        it(`keep the JSON fields of ${line}`, async () => {
          writeFileSync(join(cwd, 'misspelt.yaml'), read('town.yaml').replace('duration', 'duraton'));
          expectFields(line.split(' ')[0], (await run(`${line} --json`)).out);
        });
    }

    if (hasSample(commit, 'kept/replay.txt'))
      it("replay the token of the release's property test", () => {
        expect(execFileSync(process.execPath, ['property.mjs'], { cwd, encoding: 'utf8' })).to.equal('ok\n');
      });

    describe('in the dashboard @browser', () => {
      let browser: TestBrowser | undefined;
      let server: Daemon | undefined;
      let page: Page;
      const errors: Error[] = [];
      const shows = (text: string | RegExp) => page.getByText(text).first().waitFor({ timeout: 90_000 });

      async function view(line: string): Promise<string> {
        server = CURRENT.start(`view ${line} --port 0`, { cwd });
        await server.waitFor('http://');
        const [url] = /http:\/\/[\w.:]+/.exec(server.log)!;
        await page.goto(url);
        return url;
      }

      before(async function () {
        browser = await startBrowser(this);
      });
      beforeEach(async () => {
        page = await browser!.browser.newPage();
        page.on('pageerror', (error) => errors.push(error));
      });
      afterEach(async () => {
        await page.close();
        await server?.stop();
        expect(errors.splice(0)).to.deep.equal([]);
      });
      after(() => browser?.close());

      it('show the run, whose sequence charts name the version that they need', async () => {
        const url = await view('run');
        await shows(JSON.parse(read('run/summary.json')).scenario);
        for (const { path, status } of readRoutes('dashboard'))
          expect((await fetch(url + path)).status, path).to.equal(status);
        if (kind !== 'request') return;
        await page.goto(`${url}/#view=sequence`);
        await page.fill('[data-test=sequence-request]', subject);
        await page.keyboard.press('Enter');
        if (isOtherVersion) await shows(needs);
      });

      itSlow('show the pair of an old and a new run', async () => {
        await run('run run/scenario.json --until 20s --out new');
        await view('run new');
        await shows(isOtherVersion ? needs : JSON.parse(read('run/summary.json')).scenario);
      });

      if (hasSample(commit, 'kept/study.tar.gz'))
        itSlow('show the study, whose runs name the version that they need', async () => {
          const url = await view(hasPrograms ? 'study --extension extension.ts' : 'study');
          const { metrics, variants } = (await (await fetch(`${url}/api/results`)).json()) as StudyData;
          const answered = metrics.findIndex(({ name }) => name === 'answered, %');
          const [header, ...rows] = read('study/runs.csv')
            .trim()
            .split('\n')
            .map((line) => line.split(','));
          const stored = rows.map(
            (row) => (100 * Number(row[header.indexOf('ok')])) / Number(row[header.indexOf('asked')]),
          );
          const shown = variants.flatMap(({ runs }) => runs.map(({ values }) => values[answered]!));
          expect(variants).to.have.length(2);
          expect(shown.map(Math.round)).to.deep.equal(stored.map(Math.round));
          await page.locator('[data-test=chart-means] svg [role=button]').first().dispatchEvent('click');
          await page
            .locator('[data-test=run-panel]', {
              hasText: isOtherVersion ? `Watershed ${VERSIONS[commit]}` : 'seed',
            })
            .waitFor();
        });

      if (hasSample(commit, 'kept/aggregate.tar.gz'))
        itSlow('show the aggregate run', async () => {
          await view('aggregate');
          await shows('Two years of one cluster');
        });

      if (hasSample(commit, 'kept/hooks.tar.gz'))
        for (const [name, text] of Object.entries({ fast: 'serving', levy: 'Two clusters with a levy' }))
          itSlow(`show the run "${name}"`, async () => {
            await view(name);
            await shows(text);
          });
    });
  });
