import type { Warning } from '../base/warnings.ts';
import { listOmissions } from '../scenario/coverage/omissions.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { listAssemblyWarnings } from './assembly-input.ts';
import { listCalendarWarnings } from './calendar.ts';
import { warningOf } from './warning-kinds.ts';

/**
 * Returns the warnings that follow from a scenario without running it. Loading refuses unsupported input, so only a
 * scenario that was saved earlier or built by a program can have it.
 */
export function listInputWarnings(scenario: ResolvedScenario): Warning[] {
  return [
    ...listOmissions(scenario).map(({ kind, text }) => warningOf(kind, text)),
    ...listAssemblyWarnings(scenario).map((text) => warningOf('no-effect', text)),
    ...listCalendarWarnings(scenario).map((text) => warningOf('calendar', text)),
  ];
}
