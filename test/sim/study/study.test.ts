import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { analyse } from '../../../sim/study/analysis.ts';
import { measuresOf } from '../../../sim/study/metric.ts';
import { executeRun } from '../../../sim/study/stored-run.ts';
import { Study } from '../../../sim/study/study.ts';
import { writeStudyFolder } from '../../../sim/study/study-folder.ts';
import type { Variant } from '../../../sim/study/variant.ts';
import { DECISIONS } from '../support/governance-scenario.ts';
import { withFaults } from '../support/faulty-world.ts';
import { load } from '../support/scenario-text.ts';
import { itLong } from '../../support/long.ts';

/** Imported from dist/, because worker threads run the built code. */
const { runOnThreads } = (await import(
  new URL('../../../dist/sim/study/pool.js', import.meta.url).href
)) as typeof import('../../../sim/study/pool.ts');
const { buildIdOf } = (await import(
  new URL('../../../dist/sim/study/build.js', import.meta.url).href
)) as typeof import('../../../sim/study/build.ts');

describe('decision metrics', () => {
  it('compare outcomes with the majority’s preference, including absent operators', () => {
    const proposals = [
      '{ at: 10s, by: 2, name: for-one, parameters: { retries: 5 }, for: 2, against: [1, 3, 4] }',
      '{ at: 10s, by: 2, name: for-three, parameters: { retries: 1 }, against: 2 }',
    ];
    const text = DECISIONS.replace(/proposals: .*/, `proposals: [${proposals.join(', ')}]`);
    const measured = (people: string): object =>
      measuresOf(executeRun(load(text.replace('ballot: 20s', `ballot: 20s\n      ${people}`))).measurements);
    expect(measured('quorum: 50%')).to.include({ 'captured, %': 0, 'blocked, %': 0, decisions: 2 });
    const absent = 'people: [{ operators: [1, 3, 4], are: absent }]';
    expect(measured(`quorum: 25%\n      ${absent}`)).to.include({ 'captured, %': 100, 'blocked, %': 100 });
    const missed = { 'captured, %': 0, 'blocked, %': 100, 'no quorum, %': 100 };
    expect(measured(`quorum: 50%\n      ${absent}`)).to.include(missed);
  }).timeout(30_000);
});

describe('the build name', () => {
  it('changes when simulation code changes, and ignores unused files', () => {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-build-'));
    for (const name of ['core', 'formats', 'migrations', 'sim'])
      cpSync(new URL(`../../../dist/${name}`, import.meta.url), join(folder, name), { recursive: true });
    const name = (): string => buildIdOf(pathToFileURL(join(folder, 'sim/')));
    writeFileSync(join(folder, 'core/left-behind.js'), 'export {};');
    expect(name())
      .to.equal(buildIdOf())
      .and.match(/^\d+\.\d+\.\d+-[0-9a-f]{8}$/);
    const rule = join(folder, 'core/requests/decide.js');
    const code = readFileSync(rule, 'utf8');
    writeFileSync(rule, code.replace('candidate.trust < spec.minTrust', 'candidate.trust > 4'));
    expect(readFileSync(rule, 'utf8')).not.to.equal(code);
    expect(name()).not.to.equal(buildIdOf());
    rmSync(folder, { recursive: true });
  });
});

describe('a study', () => {
  const short = { ...withFaults(), durationUs: 20_000_000 };
  const variants: Variant[] = [2, 3].map((podCopies) => ({
    name: `podCopies=${podCopies}`,
    settings: { podCopies: String(podCopies) },
    scenario: { ...short, parameters: { ...short.parameters, podCopies } },
  }));
  const folders: string[] = [];

  /** Runs a study into `folder` and returns the number of new runs. */
  async function run(folder: string, jobs: number, most = Infinity): Promise<number> {
    let made = 0;
    let known = -1;
    const study = new Study(folder, variants, { from: 1, to: 3 });
    await study.run(
      runOnThreads(jobs),
      ({ done }) => {
        if (known < 0) known = done;
        made = done - known;
      },
      () => made >= most,
    );
    writeStudyFolder(study, analyse(variants, study.results));
    return made;
  }

  function contents(folder: string): string[] {
    const names = readdirSync(folder).filter((name) => name.endsWith('.csv'));
    return names.sort().map((name) => `${name}\n${readFileSync(join(folder, name), 'utf8')}`);
  }

  after(() => folders.forEach((folder) => rmSync(folder, { recursive: true })));

  itLong('writes the same tables on one or two cores, and after being stopped and resumed', async () => {
    for (let i = 0; i < 2; i++) folders.push(mkdtempSync(join(tmpdir(), 'watershed-study-')));
    const [stopped, whole] = folders;
    expect(await run(stopped, 1, 2)).to.equal(2);
    expect(readFileSync(join(stopped, 'runs.csv'), 'utf8').split('\n')).to.have.length(4);
    expect(await run(stopped, 1)).to.equal(4);
    expect(await run(whole, 2)).to.equal(6);
    expect(contents(stopped)).to.deep.equal(contents(whole));
    const [header, ...rows] = readFileSync(join(whole, 'runs.csv'), 'utf8').trim().split('\n');
    expect(header).to.match(/,set\.podCopies,variant$/);
    expect(rows.map((row) => row.at(-1))).to.deep.equal(['2', '2', '2', '3', '3', '3']);
  });
});
