import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ResolvedFile } from '../../sim/scenario/resolved-file.ts';
import { upgradeScenario } from '../../sim/scenario/upgrade.ts';
import { ViewError } from '../data/view.ts';
import type { AggregateRun } from '../figures/aggregate-charts.ts';
import { marksOf } from '../figures/marks.ts';
import { readRows, recordOf } from './csv-rows.ts';

/**
 * Reads the folder of a run with `fidelity: aggregate`.
 * @throws ViewError if a file is missing or damaged
 */
export async function readAggregateRun(folder: string): Promise<AggregateRun> {
  const readJson = (name: string): unknown => {
    const path = join(folder, name);
    try {
      return JSON.parse(readFileSync(path, 'utf8'));
    } catch {
      throw new ViewError(`${path} is ${existsSync(path) ? 'damaged' : 'missing'}; run the scenario again`);
    }
  };
  const scenario = upgradeScenario((readJson('scenario.json') as ResolvedFile).scenario);
  const summary = readJson('summary.json') as AggregateRun;
  const tables = { months: [] as unknown[], votes: [] as unknown[], quintiles: [] as unknown[] };
  for (const [name, records] of Object.entries(tables))
    await readRows(join(folder, `${name}.csv`), (row) => records.push(recordOf(row)) > 0);
  const run = { ...summary, ...tables } as AggregateRun;
  return { ...run, kind: 'aggregate', about: scenario.about, marks: marksOf(run, scenario) };
}
