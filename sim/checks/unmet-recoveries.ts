/** What operators get after they have recovered validators or settled a fork (R8.2-5, R8.2-12). */
import { isSwamped } from '../invariants/fault-model/recovery.ts';
import { decisionsOf } from '../invariants/governance/decision-logs.ts';
import type { Scope } from '../people/governance/scopes.ts';
import type { Voters } from '../people/governance/voters.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Checks that the members apply every decision that an operator has read, unless operators have chosen another instead. */
export function missingReadDecisions(world: World, scope: Scope, members: readonly Machine[]): string[] {
  const voters = world.populations.find((one): one is Voters => 'deciding' in one)!;
  const operators = voters.list.filter(({ deciding }) => deciding.scope === scope);
  return members.flatMap((machine) => {
    const applied = decisionsOf(machine, scope)?.archive.chain.names;
    if (applied === undefined || isSwamped(machine)) return [];
    return operators.flatMap(({ number, knownLogs, deciding }) => {
      const heights = [...knownLogs.values()].map((names) =>
        names.findIndex((name, height) => name !== applied[height]),
      );
      const lost = heights.find((height) => height >= 0 && !deciding.chosen.has(applied[height]));
      return lost === undefined
        ? []
        : `${machine.spec.name} does not apply decision ${lost} of ${scope.name}, which operator ${number} has read`;
    });
  });
}
