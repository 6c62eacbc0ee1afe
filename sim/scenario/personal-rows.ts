import { isTraced, TraceReader } from '../base/trace-rows.ts';
import { hasMemberRows } from './aggregate/resolved-members.ts';
import type { ResolvedScenario, ResolvedWorkload } from './resolved.ts';

/** The notice in a saved scenario for which `holdsPersonalRows` is true. */
export const PERSONAL_ROWS =
  'This scenario holds personal data: the use and any group of each person in its table or log, without their names or ids.';

/** Returns true if a scenario has a table of members, or replays a log that tells its users apart. */
export function holdsPersonalRows(scenario: ResolvedScenario): boolean {
  return hasMemberRows(scenario) || scenario.workloads.filter(isTraced).some(hasUsers);
}

function hasUsers(workload: ResolvedWorkload): boolean {
  for (const { user } of new TraceReader(workload)) if (user !== undefined) return true;
  return false;
}
