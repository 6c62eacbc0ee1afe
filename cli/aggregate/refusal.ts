import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { printError } from '../terminal/lines.ts';

/** Returns true, after printing why, if a command that needs messages was given an aggregate scenario. */
export function refusesAggregate(command: string, scenario: ResolvedScenario | null): boolean {
  if (scenario?.aggregate === undefined) return false;
  explain(command, `${scenario.name} has "fidelity: aggregate"`, 'FILE');
  return true;
}

export function isAggregateRun(folder: string): boolean {
  return existsSync(join(folder, 'months.csv')) && existsSync(join(folder, 'scenario.json'));
}

/** Like `refusesAggregate`, for a run folder. */
export function refusesAggregateRun(command: string, folder: string): boolean {
  if (!isAggregateRun(folder)) return false;
  explain(command, `${folder} is an aggregate run, whose results are in months.csv`, folder);
  return true;
}

function explain(command: string, found: string, run: string): void {
  printError(`${command} needs the message level, but ${found}.`);
  printError(`To get one hour of it at the message level, use:\n  watershed zoom ${run} --month N`);
}
