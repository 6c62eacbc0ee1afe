import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { withFastMode } from '../../../sim/base/fast-mode.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { PartLost } from '../../../sim/study/log-records.ts';
import { compactResultOf } from '../../../sim/study/results.ts';
import { readChunks, RowSpool } from '../../../sim/study/row-spool.ts';
import { RunStore } from '../../../sim/study/run-store.ts';
import type { RunTable } from '../../../sim/study/run-table.ts';
import { executeRun, storedRunOf } from '../../../sim/study/stored-run.ts';
import { RunRecord } from '../../../sim/tables/record.ts';
import { longScenario } from '../support/long-scenario.ts';

function rowsOf(table: RunTable): string[] {
  const rows = [...readChunks(table)].join('').split('\n');
  // Each batch lists its load by node.
  return table.name === 'load' ? rows.sort() : rows;
}

describe('the tables of a long run', function () {
  this.timeout(120_000);
  const scenario = withFastMode(longScenario(125, 3_000_000));
  let folder: string;

  function openStore(): RunStore {
    const store = new RunStore(folder, 'build');
    store.open();
    return store;
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-spool-'));
    const part = executeRun(scenario, undefined, new RowSpool(join(folder, 'a.rows')));
    openStore().add('a', compactResultOf(part), part.tables);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('have the same rows on disk as when the whole run is in memory', () => {
    const stored = openStore().readTables('a');
    expect(stored.filter(({ spooled }) => spooled).map(({ name }) => name)).to.include.members([
      'requests',
      'steps',
    ]);
    const { tables } = storedRunOf(new RunRecord(scenario, hashScenario(scenario)));
    expect(stored.map(rowsOf)).to.deep.equal(tables.map(rowsOf));
  });

  it('are reported as lost, and are not reused, if their file is damaged', () => {
    const stored = openStore().readTables('a');
    truncateSync(join(folder, 'a.rows'), 1_000);
    expect(() => stored.map(rowsOf)).to.throw(PartLost);
    expect(openStore().find('a')).to.equal(null);
  });
});
