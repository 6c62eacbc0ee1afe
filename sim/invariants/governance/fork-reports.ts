import type { Voters } from '../../people/governance/voters.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { quietForUs } from '../fault-model/settled.ts';
import { InternalCheck } from '../support/invariant.ts';
import { acceptsFrom, SECOND_US } from '../support/node-conditions.ts';
import { writtenLogs, type WrittenLog } from './decision-logs.ts';

/** Time for two members to find each other after a fault, and for several rounds of anti-entropy. */
const REPORTED_US = 35 * SECOND_US;

/** Checks that a second history is never silent, however many validators have failed (R8.2-5, R8.2-12). */
export class ForkReportCheck extends InternalCheck {
  readonly name = 'forks-reported';
  readonly holds = onceSettled();
  override readonly subject = 'decisions';
  readonly promise =
    'if members that can reach each other apply different decisions, both sides report a fork or a conflict';
  readonly watches = { ticks: true } as const;
  /** Since when each branch has been contradicted without a report, by its last entry. */
  private silentSinceUs = new Map<string, number>();

  override onTick(world: World): void {
    const logs = writtenLogs(world).filter(({ scope }) => scope.cluster !== null);
    const branches = new Map<string, WrittenLog[]>();
    for (const one of logs) {
      const head = one.log.chain.names.at(-1)!;
      if (branches.has(head)) branches.get(head)!.push(one);
      else branches.set(head, [one]);
    }
    const silentSinceUs = new Map<string, number>();
    for (const [head, side] of branches) {
      this.checked++;
      const opponent = logs.find(
        (other) => differ(side[0], other) && side.some((one) => canTalk(world, one, other)),
      );
      if (opponent === undefined || side.some((one) => isReporting(world, one))) continue;
      const sinceUs = this.silentSinceUs.get(head) ?? world.nowUs;
      silentSinceUs.set(head, sinceUs);
      if (world.nowUs - sinceUs >= REPORTED_US)
        this.violate(
          world,
          `${side[0].machine.spec.name} applies other decisions than ${opponent.machine.spec.name}, and reports no fork`,
        );
    }
    this.silentSinceUs = silentSinceUs;
  }
}

function differ(left: WrittenLog, right: WrittenLog): boolean {
  const height = Math.min(left.log.chain.names.length, right.log.chain.names.length) - 1;
  return left.scope === right.scope && left.log.chain.names[height] !== right.log.chain.names[height];
}

function canTalk(world: World, { machine: left }: WrittenLog, { machine: right }: WrittenLog): boolean {
  return (
    acceptsFrom(world, left, right.peer) &&
    acceptsFrom(world, right, left.peer) &&
    quietForUs(world, [left, right]) > 0
  );
}

function isReporting({ populations }: World, { machine }: WrittenLog): boolean {
  const health = populations.find((one): one is Voters => 'deciding' in one)!.readStatus(machine);
  return health !== null && (health.fork !== null || health.conflicts.length > 0);
}
