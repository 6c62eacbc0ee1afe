import type { Change } from '../../../core/governance/documents/changes.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee } from '../support/invariant.ts';
import {
  APPROVED,
  CHANGED_PARAMETER,
  writtenLogs,
  EXPORTED,
  IS_READY,
  PASSED,
  PEERED,
  type WrittenLog,
  ADOPTED_TARIFF,
} from './decision-logs.ts';

/** The changes that need no majority of all operators. */
const ROUTINE: readonly number[] = [CHANGED_PARAMETER, EXPORTED, PEERED, APPROVED, IS_READY, ADOPTED_TARIFF];

/** Checks that no track of a charter with `safeguards` lets a minority take control (R8.2-1). */
export class MajorityRuleCheck extends Guarantee {
  readonly name = 'majority-rule';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'under a charter with safeguards, a change of who controls the cluster passes only with yes votes from more than half of all operators';
  readonly watches = { ticks: true } as const;
  /** Number of entries checked, by decision log. Infinity once the operators have voted to drop the rule. */
  private readonly heights = new Map<string, number>();

  override onTick(world: World): void {
    for (const written of writtenLogs(world))
      if (written.scope.governance.hasSafeguards === true) this.check(world, written);
  }

  private check(world: World, { scope, log }: WrittenLog): void {
    for (const { entry } of log.decisions.slice(this.heights.get(scope.name) ?? 0)) {
      const { proposal, count, height } = entry;
      this.heights.set(scope.name, height);
      if (proposal === null || proposal.changes.every(({ what }) => ROUTINE.includes(what))) continue;
      this.checked++;
      const { outcome, yes, electorate } = count!;
      if (outcome !== PASSED) continue;
      if (2 * yes <= electorate)
        this.violate(
          world,
          `${scope.name}, “${proposal.title}”: passed with ${yes} of ${electorate} operators`,
        );
      if (!proposal.changes.some(dropsRule)) continue;
      this.heights.set(scope.name, Infinity);
      return;
    }
  }
}

function dropsRule({ name, value }: Change): boolean {
  return name.endsWith('.yesPpm') && value! <= 500_000;
}
