import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasMemberAssembly } from '../../sim/aggregate/assembly-input.ts';
import type { Pair } from '../../sim/run/divergence.ts';
import { hasMemberRows } from '../../sim/scenario/aggregate/resolved-members.ts';
import { listDifferences } from '../../sim/scenario/differences.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { ResolvedFile } from '../../sim/scenario/resolved-file.ts';
import { upgradeScenario } from '../../migrations/results/scenarios.ts';
import { ViewError } from '../data/view.ts';
import type { AggregatePair } from '../figures/aggregate-pair.ts';
import type { AggregateRun } from '../figures/aggregate-charts.ts';
import { marksOf } from '../figures/marks.ts';
import { readRows, recordOf } from './csv-rows.ts';
import { hasCohorts, upgradeTariffChoice } from '../../migrations/results/runs.ts';

function readJson(folder: string, name: string): unknown {
  const path = join(folder, name);
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    throw new ViewError(`${path} is ${existsSync(path) ? 'damaged' : 'missing'}; run the scenario again`);
  }
}

export function readScenario(folder: string): ResolvedScenario {
  return upgradeScenario((readJson(folder, 'scenario.json') as ResolvedFile).scenario);
}

/** @throws ViewError if a run is unreadable, or the currencies differ */
export async function readAggregatePair(folders: Pair<string>): Promise<AggregatePair> {
  const [a, b] = await Promise.all(folders.map(readAggregateRun));
  if (a.currency !== b.currency)
    throw new ViewError(
      `the runs use ${a.currency} and ${b.currency}, so their amounts cannot be compared; view each alone`,
    );
  const settings = listDifferences(readScenario(folders[0]), readScenario(folders[1]));
  return { kind: 'pair', labels: folders, settings, runs: [a, b] };
}

/**
 * Reads the folder of a run with `fidelity: aggregate`.
 * @throws ViewError if a file is missing or damaged
 */
export async function readAggregateRun(folder: string): Promise<AggregateRun> {
  const scenario = readScenario(folder);
  const summary = readJson(folder, 'summary.json') as Partial<AggregateRun>;
  const tables: Record<string, unknown[]> = { months: [], votes: [], quintiles: [], cohorts: [] };
  if (hasMemberAssembly(scenario)) tables['assembly'] = [];
  if (existsSync(join(folder, 'ballots.csv'))) tables['ballots'] = [];
  for (const [name, records] of Object.entries(tables))
    if (name !== 'cohorts' || hasCohorts(summary))
      await readRows(join(folder, `${name}.csv`), (row) => records.push(recordOf(row)) > 0);
  const run = { events: [], ...summary, ...tables } as AggregateRun;
  return {
    ...run,
    ...(run.tariffChoices && {
      tariffChoices: run.tariffChoices.map((one) => upgradeTariffChoice(one, scenario)),
    }),
    kind: 'aggregate',
    about: scenario.about,
    marks: marksOf(run, scenario),
    isPersonal: hasMemberRows(scenario),
  };
}
