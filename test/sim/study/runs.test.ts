import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import Papa from 'papaparse';
import seedrandom from 'seedrandom';
import { analyse } from '../../../sim/study/analysis.ts';
import { Batches, type RunExecutor } from '../../../sim/study/batches.ts';
import { count, proportion } from '../../../sim/study/metric.ts';
import type { StoredRun } from '../../../sim/study/stored-run.ts';
import { runsTable } from '../../../sim/study/run-table.ts';
import type { WidthTarget } from '../../../sim/study/precision.ts';
import { nameColumns } from '../../../sim/study/result-tables.ts';
import { Study } from '../../../sim/study/study.ts';
import { writeStudyFolder } from '../../../sim/study/study-folder.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { load, SMALL } from '../support/scenario-text.ts';

const scenario = load(SMALL);
const variantOf = (about: string) => ({ name: about, settings: { about }, scenario: { ...scenario, about } });

/** A stand-in for a simulation: about `about` of 100 requests are answered. */
function partOf({ about, seed }: ResolvedScenario): StoredRun {
  const run = `${about}-${seed}`;
  const answered = Number(about) + Math.floor(20 * seedrandom(run)());
  const measurements = [proportion('answered, %', answered, 100), proportion('answered late, %', 0, 0)];
  if (seed === 2) measurements.push(count('OVERLOADED', 3));
  return { run, seed, digest: '', verdict: 'pass', reason: '', measurements, tables: [runsTable({ run })] };
}

describe('the runs of a study', () => {
  let folder: string;
  let made: number;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-study-runs-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Keeps `width` runs in flight, and finishes them in reverse order. */
  const inFlight =
    (width: number): RunExecutor =>
    async (scenarios, onPart, shouldStop) => {
      for (let first = 0; first < scenarios.length && !shouldStop(); first += width)
        for (let i = Math.min(first + width, scenarios.length) - 1; i >= first; i--, made++)
          onPart(i, partOf(scenarios.at(i)!));
    };

  interface Plan {
    to?: number;
    width?: number;
    most?: number;
    target?: WidthTarget;
    out?: string;
  }

  async function run({ to = 3, width = 1, most = Infinity, target, out = '' }: Plan = {}) {
    const study = new Study(join(folder, out), ['40', '60'].map(variantOf), { from: 1, to }, target);
    made = 0;
    await study.run(
      inFlight(width),
      () => undefined,
      () => made >= most,
    );
    return study;
  }

  const write = (study: Study) => writeStudyFolder(study, analyse(study.variants, study.results));
  const table = (name: string) =>
    Papa.parse<Record<string, string>>(readFileSync(join(folder, `${name}.csv`), 'utf8'), {
      header: true,
      skipEmptyLines: true,
    }).data;
  const log = () => join(folder, 'parts', readdirSync(join(folder, 'parts'))[0]!);

  it('are written to measures.csv with denominators, missing counts as 0 and missing shares empty', async () => {
    write(await run());
    const rows = table('measures');
    expect(rows.map(({ run }) => run)).to.deep.equal(['40-1', '40-2', '40-3', '60-1', '60-2', '60-3']);
    expect(rows.map(({ overloaded }) => overloaded).join()).to.equal('0,3,0,0,3,0');
    expect(rows[0]).to.include({
      answered_pct_numerator: rows[0]!['answered_pct'],
      answered_pct_denominator: '100',
      answered_late_pct: '',
      answered_late_pct_denominator: '0',
    });
    for (const name of ['measures', 'estimates', 'differences']) {
      const described = table('columns').filter((row) => row['table'] === name);
      expect(described.map(({ column }) => column)).to.deep.equal(Object.keys(table(name)[0]!));
    }
  });

  it('get distinct columns for metrics with similar names', () => {
    const metrics = ['Seed', 'a b', 'a-b', 'a b numerator', '?'].map((name) => count(name, 0).metric);
    expect([...nameColumns(metrics).values()]).to.deep.equal([
      'seed_2',
      'a_b',
      'a_b_2',
      'a_b_numerator_2',
      'metric',
    ]);
  });

  it('are tested only in the selected metrics', async () => {
    const { variants, results } = await run({ to: 10 });
    const all = analyse(variants, results);
    const one = analyse(variants, results, { metrics: ['OVERLOADED'] });
    expect(all.variants[1]!.differences['answered, %']).to.include({ isSignificant: true });
    expect(one.variants[1]!.differences['answered, %']).to.include({ isSignificant: false, adjustedP: null });
  });

  it('are reused, except from the first damaged or incomplete record on', async () => {
    const { results } = await run();
    expect((await run()).results).to.deep.equal(results);
    expect(made).to.equal(0);
    const path = log();
    truncateSync(path, statSync(path).size - 1);
    expect((await run()).results).to.deep.equal(results);
    expect(made).to.equal(1);
    writeFileSync(path, readFileSync(path, 'latin1').replace('"run":"60-2"', '"run":"60-7"'), 'latin1');
    expect((await run()).results).to.deep.equal(results);
    expect(made).to.equal(2);
  });

  it('give an error if they are gone when the tables are written', async () => {
    const study = await run();
    rmSync(log());
    expect(() => write(study)).to.throw('is missing or damaged');
  });

  describe('with a target width', () => {
    const target = { metric: 'answered', width: 4, maxSeeds: 500 };

    it('stop at the same seed however many are in flight, and when the study is resumed', async () => {
      const first = await run({ target, out: 'first' });
      const { seeds, widest } = first.progress.precision!;
      expect(widest).to.be.within(2.8, 4);
      expect(made).to.equal(2 * seeds);
      const parallel = await run({ target, width: 77, out: 'parallel' });
      expect(made).to.be.above(2 * seeds);
      const stopped = await run({ target, most: 41 });
      expect(stopped.progress).to.include({ done: 41, total: 50 });
      const resumed = await run({ target });
      expect(made).to.equal(2 * seeds - 41);
      for (const other of [parallel, resumed, await run({ target, out: 'parallel' })])
        expect([other.progress, other.results]).to.deep.equal([first.progress, first.results]);
      expect(made).to.equal(0);
    });

    it('stop at the cap', async () => {
      const { progress } = await run({ target: { ...target, maxSeeds: 27 } });
      expect(progress.precision).to.include({ seeds: 27, isReached: false });
      expect([progress.done, progress.total, made]).to.deep.equal([54, 54, 54]);
    });

    it('stop at the first check if the metric is unknown or ambiguous', async () => {
      for (const [metric, problem] of [
        ['sreved', 'no metric matches "sreved"'],
        ['answer', 'several metrics match'],
      ] as const) {
        const error = await run({ target: { ...target, metric }, out: metric }).catch(
          (one: Error) => one.message,
        );
        expect(error).to.contain(problem).and.contain('answered, %; answered late, %');
      }
    });
  });

  it('are sent in batches only while they are short', () => {
    const batches = new Batches(Array.from({ length: 100 }, () => scenario));
    const sizes = [1, 1, 1, 1, 50, 500, 500].map((runMs) => {
      const batch = batches.take()!;
      const parts = batches.scenariosOf(batch).map(() => ({}) as StoredRun);
      batches.finish(batch, { parts, tookMs: runMs * parts.length }, () => undefined);
      return batch.size;
    });
    expect(sizes).to.deep.equal([1, 2, 4, 8, 16, 2, 1]);
  });
});
