import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { count } from '../../sim/study/metric.ts';
import { Study } from '../../sim/study/study.ts';
import { writeTables } from '../../sim/study/table-writer.ts';
import { TABLES } from '../../sim/tables/all.ts';
import { forExcel, lineOf } from '../../sim/tables/table.ts';
import { load, SMALL } from './scenario-text.ts';

describe('writing tables', () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-tables-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  const runNamed = (name: string) => ({
    label: { name, settings: {} },
    part: {
      run: name,
      seed: 1,
      verdict: 'pass',
      measurements: [],
      tables: TABLES.map((table) => ({ name: table.name, csv: `${name}\n` })),
    },
  });
  const read = (...path: string[]) => readFileSync(join(folder, ...path), 'utf8');
  const contents = () => readdirSync(folder).map((file) => [file, read(file)]);

  it('puts each run on disk before it asks for the next', () => {
    function* runs() {
      yield runNamed('first');
      expect(read(readdirSync(folder)[0], 'steps.csv')).to.match(/\nfirst\n$/);
      yield runNamed('second');
    }
    writeTables(folder, [], runs());
    expect(read('steps.csv')).to.match(/^run,.*\nfirst\nsecond\n$/);
  });

  it('leaves all old tables untouched if it fails halfway', () => {
    writeTables(folder, [], [runNamed('old')]);
    const before = contents();
    function* runs() {
      yield runNamed('new');
      throw new Error('disk full');
    }
    expect(() => writeTables(folder, ['duration'], runs())).to.throw('disk full');
    expect(contents()).to.deep.equal(before);
  });

  it('mixes no new table with the old ones if one of them cannot be replaced', () => {
    writeTables(folder, [], [runNamed('old')]);
    rmSync(join(folder, 'steps.csv'));
    mkdirSync(join(folder, 'steps.csv'));
    expect(() => writeTables(folder, [], [runNamed('new')])).to.throw('steps.csv');
    const left = readdirSync(folder).filter((file) => file !== 'steps.csv');
    expect(left).to.include('load.csv').and.not.include('runs.csv');
    for (const file of left) expect(read(file), file).not.to.match(/^new/m);
  });

  it('removes the unfinished tables of a dead process, but not those of a running one', () => {
    const [dead, alive] = [spawnSync(process.execPath, ['-v']).pid, process.ppid].map(
      (pid) => `.unfinished-tables-${pid}`,
    );
    for (const name of [dead, alive]) mkdirSync(join(folder, name));
    writeTables(folder, [], []);
    expect(readdirSync(folder).filter((name) => name.startsWith('.'))).to.deep.equal([alive]);
  });

  it('reads the rows of a study from disk, and fails if a stored run is gone', async () => {
    const study = new Study(folder, [{ name: 'small', settings: {}, scenario: load(SMALL) }], {
      from: 1,
      to: 1,
    });
    const result = {
      run: 'r',
      seed: 1,
      digest: '',
      verdict: 'pass',
      reason: '',
      measurements: [count('messages', 7)],
    };
    await study.run(
      async (_, onPart) => onPart(0, { ...result, tables: runNamed('r').part.tables }),
      () => undefined,
      () => false,
    );
    expect(study.progress.parts).to.deep.equal([[result]]);
    study.writeTables();
    expect(read('runs.csv')).to.match(/\nr,small\n$/);
    rmSync(join(folder, 'parts'), { recursive: true });
    expect(() => study.writeTables()).to.throw('is missing or damaged');
  });

  it('converts separators and decimals for Excel, but no text', () => {
    const cells = ['a;b', 'c, "d",\n1.5', '0.5', -2.25, null, '0.1.0', 7];
    expect(forExcel(lineOf(cells))).to.equal('"a;b";"c, ""d"",\n1.5";0,5;-2,25;;0.1.0;7\n');
  });
});
