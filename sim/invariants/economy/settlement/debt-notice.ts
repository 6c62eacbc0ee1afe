import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, CROSS, NOTE_LIMITED, REFUSED, type NOTED } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { LONGEST_US } from '../support/accounts.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { writtenBy } from '../../support/written-records.ts';
import { pricesOf } from './agreed-prices.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { LIFELINE } from '../../support/constants.ts';
import { mayHoldWrongDates } from '../../fault-model/clock-jumps.ts';

/** Checks that a bridge throttles a debtor cluster only after the notice period (R2-9). */
export class DebtNoticeCheck extends Guarantee {
  readonly name = 'debtors-warned';
  readonly holds = ALWAYS;
  readonly promise =
    'a cluster is refused service for debts only after the payment and notice periods for priced service have passed; from then on only its lifelines are served';
  readonly watches = { handled: [CROSS], sent: [ANSWER, CROSS, REFUSED], notes: [NOTE_LIMITED] } as const;
  /** When one cluster first served another at a price. */
  private readonly servedUs = new Map<string, number>();
  /** The time at which each lifeline request was forwarded to another cluster. */
  private readonly lifelines = new Map<string, number>();

  /** For each incoming request: true if the bridge was throttling the sender's cluster every time that it arrived. */
  private readonly limited = new Map<string, boolean>();
  /** By cluster: the bridge's count of settlement writes when it last announced a limit. Any later write may lift it. */
  private readonly announced = new PerBoot(() => new Map<string, number | undefined>());

  override onNoted({ machines, scenario }: World, { from, body }: Envelope<typeof NOTED>): void {
    const announced = this.announced.of(machines[from]);
    const { model: debtor } = body;
    if (scenario.clusters.some(({ name }) => name === debtor))
      announced.set(debtor, writtenBy(machines[from])?.settlementWrites);
    // A bridge that has just booted lacks the debtor's record, and so cannot name it.
    else for (const { name } of scenario.clusters) announced.set(name, announced.get(name));
  }

  override onHandled(world: World, envelope: Handled<DebtNoticeCheck>): void {
    const asker = world.machines[envelope.from];
    const bridge = world.machines[envelope.to];
    const writes = bridge && writtenBy(bridge)?.settlementWrites;
    if (!writes || asker.cluster === bridge.cluster) return;
    const isLimited = this.announced.of(bridge).get(asker.spec.cluster) === writes && isFixed(world, bridge);
    const key = requestAt(envelope.to, envelope);
    const isRefusable = isLimited && envelope.body.priority !== LIFELINE;
    this.limited.set(key, isRefusable && this.limited.get(key) !== false);
  }

  override onSent(world: World, envelope: Sent<DebtNoticeCheck>): void {
    const { kind, from, to, body } = envelope;
    const speaker = world.machines[from];
    const hearer = world.machines[to];
    if (speaker === undefined || hearer === undefined || speaker.cluster === hearer.cluster) return;
    const own = speaker.spec.cluster;
    const other = hearer.spec.cluster;
    if (kind === ANSWER) {
      const isLimited = this.limited.size > 0 && this.limited.get(requestAt(from, envelope)) === true;
      if (isLimited && speaker.adversary === null)
        this.violate(
          world,
          `${speaker.spec.name} serves non-lifeline requests of ${other} after the debt notice has expired`,
        );
      const isPriced = [...pricesOf(world, own, other).values()].some((micros) => micros > 0);
      if (isPriced && !this.servedUs.has(`${own} ${other}`))
        this.servedUs.set(`${own} ${other}`, world.nowUs);
    } else if (kind === CROSS) {
      // An adversary may also send the same request without lifeline priority.
      if (body.priority === LIFELINE && speaker.adversary === null)
        this.lifelines.set(keyOf(to, from, envelope), world.nowUs);
      // After a gateway restart, a bridge can forward the same request and attempt again at a lower priority.
      else this.lifelines.delete(keyOf(to, from, envelope));
    } else if (codeOf(body.detail) === 'unpaid-bills' && speaker.adversary === null) {
      this.check(world, speaker, other, this.lifelines.get(keyOf(from, to, envelope)));
      if (!this.announced.of(speaker).has(other))
        this.violate(world, `${speaker.spec.name} rejects a request of ${other}, which is not in arrears`);
    }
  }

  private check(world: World, { spec }: Machine, other: string, lifelineUs = -Infinity): void {
    this.checked++;
    const [{ debtDueUs, debtNoticeUs }] = parameterRangesOf(world);
    const sinceUs = this.servedUs.get(`${spec.cluster} ${other}`) ?? Infinity;
    const isClockOdd = world.machines.some(
      (one) => one.spec.types.includes('bridge') && mayHoldWrongDates(world, one),
    );
    if (world.nowUs - lifelineUs < LONGEST_US)
      this.violate(world, `${spec.name} rejects a lifeline request of ${other} because of debts`);
    if (sinceUs === Infinity || (!isClockOdd && world.nowUs < sinceUs + debtDueUs + debtNoticeUs))
      this.violate(world, `${spec.name} rejects a request of ${other} because of debts that are not overdue`);
  }
}

function requestAt(bridge: number, { origin, originBoot, n }: Envelope): string {
  return `${bridge} ${origin} ${originBoot} ${n}`;
}

/** The key includes the sending bridge, because each bridge numbers its attempts separately. */
function keyOf(bridge: number, bringer: number, { origin, originBoot, n, attempt }: Envelope): string {
  return `${bridge} ${bringer} ${origin} ${originBoot} ${n} ${attempt}`;
}

/** Returns true if neither a clock fault nor a change of the rules can lift a limit. */
function isFixed(world: World, machine: Machine): boolean {
  const [least, most] = parameterRangesOf(world);
  const rules = ['debtDueUs', 'debtNoticeUs', 'debtToleratedPpm', 'billingMonthUs'] as const;
  return rules.every((one) => least[one] === most[one]) && !mayHoldWrongDates(world, machine);
}
