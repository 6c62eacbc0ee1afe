import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../../core/node/version.ts';
import { AggregateSimulation, type AggregateResult } from '../../sim/aggregate/simulation.ts';
import { omitFields } from '../../sim/aggregate/omit-fields.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { holdsPersonalRows, PERSONAL_ROWS } from '../../sim/scenario/personal-rows.ts';
import { wrapResolved } from '../../sim/scenario/resolved-file.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { storedAggregateRun } from '../../sim/study/aggregate-run.ts';
import { lineOf } from '../../formats/csv-writer.ts';
import { RunDestination } from '../terminal/run-folder.ts';
import type { RunOptions } from '../simulation/run.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { advance } from './advance.ts';
import { refusesAggregate } from './refusal.ts';
import { printAggregate } from './report.ts';

/** `watershed run` for a scenario with `fidelity: aggregate`. Returns the exit code of the verdict. */
export async function runAggregate(
  scenario: ResolvedScenario,
  untilUs: number | undefined,
  wanted: string,
  options: RunOptions,
): Promise<number> {
  if (options.trace === true && refusesAggregate('--trace', scenario)) return USAGE;
  if (options.verbose === true && refusesAggregate('--verbose', scenario)) return USAGE;
  const { months, monthUs } = scenario.aggregate!;
  const startMs = performance.now();
  const simulation = new AggregateSimulation(scenario);
  const lastMonth = Math.min(months, Math.ceil((untilUs ?? Infinity) / monthUs));
  if (!(await advance(simulation, lastMonth, options.json !== true && options.quiet !== true)))
    printError('stopped; the results so far are saved');
  const result = simulation.result();
  const wallMs = Math.round(performance.now() - startMs);
  const summary = {
    ...omitFields(result, 'months', 'votes', 'quintiles', 'cohorts', 'assembly', 'ballots'),
    wallMs,
  };
  let place: RunDestination | null = null;
  try {
    place = new RunDestination(wanted, options.out !== undefined);
    writeFolder(place.path, scenario, result, summary);
  } catch (error) {
    const before = place?.giveUp() ?? '';
    printError(
      `the run cannot be written to ${wanted}: ${(error as Error).message}; choose another folder with --out${before}`,
    );
    return USAGE;
  }
  const before = place.settle();
  if (options.json === true) console.log(JSON.stringify(summary));
  else if (options.quiet === true) console.log(`${result.verdict} ${result.digest}`);
  else printAggregate(result, scenario, place.path, wallMs);
  if (before !== null && (before.isLost || options.quiet !== true)) printError(before.notice);
  return EXIT_CODES[result.verdict];
}

/** Writes summary.json last, so that its presence shows that the folder is complete. */
function writeFolder(
  path: string,
  scenario: ResolvedScenario,
  result: AggregateResult,
  summary: object,
): void {
  const notice = holdsPersonalRows(scenario) ? PERSONAL_ROWS : undefined;
  const resolved = { hash: wrapResolved(scenario).hash, notice, version: VERSION, scenario };
  writeFileSync(join(path, 'scenario.json'), `${JSON.stringify(resolved, null, 1)}\n`);
  for (const { name, columns, csv } of storedAggregateRun(scenario, result).tables)
    if (columns !== undefined)
      writeFileSync(join(path, `${name}.csv`), lineOf(columns.map((column) => column.name)) + csv);
  writeFileSync(join(path, 'summary.json'), `${JSON.stringify(summary, null, 1)}\n`);
}
