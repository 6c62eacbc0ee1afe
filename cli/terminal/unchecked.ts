import { describeExpectations, listExpectations, type Expectation } from '../../sim/run/expectations.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { printNote } from './lines.ts';

/** Tells the user about expectations that cannot fail this command. `when` completes "not checked …". */
export function noteUnchecked(when: string, expectations: readonly Expectation[]): void {
  if (expectations.length > 0)
    printNote(`not checked ${when}: ${describeExpectations(expectations).join('; ')}`);
}

/** Like `noteUnchecked`, for a command that runs a scenario without a verdict. */
export function noteIgnoredExpectations(command: string, { expectations }: ResolvedScenario): void {
  if (listExpectations(expectations).length > 0)
    printNote(`\`${command}\` does not check the scenario's expectations; \`run\` does`);
}
