import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runStudy } from '../../../library/run-study.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { readStudy, scenarioOfRun } from '../../../sim/study/study-folder.ts';
import { findBaselineShift } from '../../../viz/figures/study-data.ts';
import { readStudyData, VIEW_LIMITS } from '../../../viz/study/study-reader.ts';
import { FLEET, readCsv, watershed } from '../../viz/support/study-folders.ts';

describe('a study whose variants need different times', function () {
  this.timeout(60_000);
  let folder: string;
  const sweep = (line: string) =>
    watershed(folder, 'sweep', ...`${line} --fast --jobs 1 --intervals t`.split(' '));

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-invalid-'));
    writeFileSync(join(folder, 'fleet.yaml'), FLEET.replace('count: 1', 'count: 3'));
    writeFileSync(join(folder, 'auto.yaml'), FLEET.replace('60s', 'auto').replace('count: 1', 'count: 3'));
  });
  after(() => rmSync(folder, { recursive: true }));

  it('marks the variant that is too short everywhere, and still compares the others', async () => {
    const { status, output } = sweep('fleet.yaml --set warmUp=15s,20s,39s --seeds 1..3 --out marked');
    expect(status, output).to.equal(2);
    expect(output)
      .to.contain('leaves out warmUp=39s, whose figures are invalid.')
      .and.contain('invalid: warmUp=39s (3 of 3 runs): the run is too short')
      .and.match(/39s [\d.]+ invalid/)
      .and.contain('20s − 15s')
      .and.not.contain('39s − 15s');
    const table = (name: string) => readCsv(join(folder, 'marked', `${name}.csv`));
    const [warning] = table('warnings');
    expect(Object.entries(warning).slice(-2)).to.deep.equal([
      ['type', 'invalid'],
      ['kind', 'too-short'],
    ]);
    const variantsOf = (rows: Record<string, string>[]) => [...new Set(rows.map((row) => row['variant']))];
    expect(variantsOf(table('differences'))).to.deep.equal(['warmUp=20s']);
    expect(variantsOf(table('estimates').filter((row) => /true/i.test(row['is_invalid'])))).to.deep.equal([
      'warmUp=39s',
    ]);
    expect(table('measures')).to.have.length(9);
    const out = join(folder, 'marked');
    const { variants } = await readStudyData(out, readStudy(out), VIEW_LIMITS);
    expect(variants.map(({ label }) => label.endsWith('(invalid)'))).to.deep.equal([false, false, true]);
  });

  it('says that an invalid baseline leaves the differences untested, and how to get them', () => {
    const { output } = sweep(
      'fleet.yaml --set warmUp=39s,15s,20s --seeds 1..2 --metrics answered --out base',
    );
    expect(output.replace(/\s+/g, ' '))
      .to.contain('No difference was tested, because the baseline is invalid.')
      .and.contain('list a valid value or scenario first')
      .and.not.contain('No tested mean differs');
  });

  it('ignores the denominators of an invalid variant', async () => {
    const { output } = sweep('fleet.yaml --set warmUp=39s,15s,20s --seeds 1..2 --out shifted');
    expect(output).not.to.contain('†');
    const out = join(folder, 'shifted');
    const study = await readStudyData(out, readStudy(out), VIEW_LIMITS);
    expect(
      study.metrics.flatMap((_, i) => findBaselineShift(study, study.variants[1], i) ?? []),
    ).to.deep.equal([]);
  });

  it('draws no conclusion if at most one variant is valid', () => {
    expect(sweep('fleet.yaml --set warmUp=39s,15s --seeds 1..2 --out pair').output)
      .to.contain('The variants cannot be compared, because the figures of warmUp=39s are invalid.')
      .and.contain('A (invalid)');
    const single = watershed(
      folder,
      ...'run fleet.yaml --set warmUp=39s --seeds 1..2 --jobs 1 --out one'.split(' '),
    );
    expect(single.output).to.contain('The study has no result');
    expect(single.status).to.equal(2);
  });

  it('exits with the violation of one seed, although another seed is unknown', () => {
    const settings = 'warmUp=47s expect.okAtLeast=100% users.0.deadline=2s users.0.rate=4/s'.split(' ');
    const line = `run fleet.yaml --set ${settings.join(' --set ')} --seeds 1..2 --fast --jobs 1 --out mixed`;
    const { status } = watershed(folder, ...line.split(' '));
    const verdicts = readCsv(join(folder, 'mixed', 'measures.csv')).map((row) => row['verdict']);
    expect(verdicts).to.have.members(['violated', 'unknown']);
    expect(status).to.equal(1);
  });

  it('gives all variants the longest chosen times, and stores them with each run', async () => {
    const { status, output } = sweep('auto.yaml --set users.0.rate=1/s,0.5/s --seeds 1..1 --out auto');
    expect(status, output).to.equal(0);
    expect(output.match(/Each run warms up/g)).to.have.length(1);
    const study = readStudy(join(folder, 'auto'));
    const runs = study.variants.map((variant) => variant.runs[0]);
    const [fast, slow] = runs.map(({ run }) => scenarioOfRun(study, run));
    expect([fast.warmUpUs, fast.durationUs]).to.deep.equal([slow.warmUpUs, slow.durationUs]);
    expect(simulate(fast).summary().digest).to.equal(runs[0].digest);
    const variants = ['1/s', '0.5/s'].map((rate) => ({
      file: join(folder, 'auto.yaml'),
      set: { 'users.0.rate': rate },
    }));
    const report = await runStudy({ variants, seeds: { from: 1, to: 1 }, fast: true, jobs: 1 });
    expect(report.variants[0].runs[0].digest).to.equal(runs[0].digest);
  });

  it('draws the goal and marks the answer in the only chart of a sizing study', () => {
    const line = 'auto.yaml --set clusters.town.nodes.gpu.count=1,3,4 --seeds 1..2 --goal 95% --out sized';
    expect(sweep(`${line} --metrics objective`).output).not.to.match(/\*|significant/);
    expect(watershed(folder, 'view', 'sized', '--figures', 'figures').status).to.equal(0);
    const name = join(folder, 'figures', 'within_objective_pct-means');
    expect(readFileSync(`${name}.svg`, 'utf8'))
      .to.contain('goal: 95 %')
      .and.match(/3 \(recommended\)/)
      .and.not.match(/\*|significant/);
    const means = readCsv(`${name}.csv`).filter((row) => row['kind'] === 'mean');
    expect(means.map((row) => /true/i.test(row['is_smallest']))).to.deep.equal([false, true, false]);
  });
});
