import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { customTable, runsTable } from '../../../sim/study/run-table.ts';
import { writeTables, type LabelledTables } from '../../../sim/study/table-writer.ts';
import { TABLES } from '../../../sim/tables/all.ts';
import { forExcel, lineOf } from '../../../formats/csv-writer.ts';

describe('writing tables', () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-tables-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  const runNamed = (name: string) => ({
    label: { name, settings: {} },
    tables: TABLES.map((table) => ({ name: table.name, csv: `${name}\n` })),
  });
  const write = (runs: Iterable<LabelledTables>) => writeTables(folder, { labels: [], runs });
  const read = (...path: string[]) => readFileSync(join(folder, ...path), 'utf8');
  const contents = () => readdirSync(folder).map((file) => [file, read(file)]);

  it('puts a large run on disk before it asks for the next', () => {
    function* runs() {
      yield runNamed('first'.padStart(70_000, '-'));
      expect(read(readdirSync(folder)[0], 'steps.csv')).to.match(/-first\n$/);
      yield runNamed('second');
    }
    write(runs());
    expect(read('steps.csv')).to.match(/^run,.*\n-+first\nsecond\n$/);
  });

  it('leaves all old tables untouched if it fails halfway', () => {
    write([runNamed('old')]);
    const before = contents();
    function* runs() {
      yield runNamed('new');
      throw new Error('disk full');
    }
    expect(() => write(runs())).to.throw('disk full');
    expect(contents()).to.deep.equal(before);
  });

  it('mixes no new table with the old ones if one of them cannot be replaced', () => {
    write([runNamed('old')]);
    rmSync(join(folder, 'steps.csv'));
    mkdirSync(join(folder, 'steps.csv'));
    expect(() => write([runNamed('new')])).to.throw('steps.csv');
    const left = readdirSync(folder).filter((file) => file !== 'steps.csv');
    expect(left).to.include('load.csv').and.not.include('runs.csv');
    for (const file of left) expect(read(file), file).not.to.match(/^new/m);
  });

  it('removes the unfinished tables of a dead process, but not those of a running one', () => {
    const [dead, alive] = [spawnSync(process.execPath, ['-v']).pid, process.ppid].map(
      (pid) => `.unfinished-tables-${pid}`,
    );
    for (const name of [dead, alive]) mkdirSync(join(folder, name));
    write([]);
    expect(readdirSync(folder).filter((name) => name.startsWith('.'))).to.deep.equal([alive]);
  });

  it('adds custom tables to the codebook, keeps different ones apart, and removes them later', () => {
    const months = (column: string) => ({
      label: { name: column, settings: {} },
      tables: [
        runsTable({ run: column, seed: 4 }),
        customTable('months', column, [{ name: column, type: 'number', meaning: 'M', of: Number }], [1.5]),
      ],
    });
    write([months('a'), months('b'), months('a')]);
    expect([read('months.csv'), read('months_2.csv')]).to.deep.equal([
      'run,a\na,1.5\na,1.5\n',
      'run,b\nb,1.5\n',
    ]);
    expect(read('columns.csv')).to.contain('\nmonths_2,b,number,,M,\n');
    write([]);
    expect(readdirSync(folder)).to.have.members(['columns.csv', 'runs.csv']);
    writeFileSync(join(folder, 'months.csv'), 'mine');
    expect(() => write([months('a')])).to.throw('months.csv: a table would replace this file');
    expect(read('months.csv')).to.equal('mine');
  });

  it('does not mistake an unrelated columns.csv for its own codebook', () => {
    writeFileSync(join(folder, 'columns.csv'), 'file,column\nsurvey,age\n');
    writeFileSync(join(folder, 'survey.csv'), 'mine');
    expect(() => write([])).to.throw('columns.csv: a table would replace this file');
    expect(read('survey.csv')).to.equal('mine');
  });

  it('converts separators and decimals for Excel, but no text', () => {
    const cells = ['a;b', 'c, "d",\n1.5', '0.5', -2.25, null, '0.1.0', 1.5e-7];
    expect(forExcel(lineOf(cells))).to.equal('"a;b";"c, ""d"",\n1.5";0,5;-2,25;;0.1.0;1,5e-7\n');
  });
});
