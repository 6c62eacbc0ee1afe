import type { Remittance, Statement } from '../../../../core/economy/ledger/settlement-documents.ts';
import { ANSWER, CROSS, REFUSED } from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadFaultBeyond, mayHaveMissedNews } from '../../fault-model/bridges.ts';
import { mayHoldWrongDates } from '../../fault-model/clock-jumps.ts';
import { onceSettled, REPAIR_US } from '../../fault-model/limits.ts';
import { quietForUs } from '../../fault-model/settled.ts';
import { LIFELINE, MILLION } from '../../support/constants.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { LATE_US, parameterRangesOf } from '../../support/node-conditions.ts';
import { hadByzantineBridge } from './agreed-prices.ts';
import { requestOf, tradesBetween, tradesOf, type Trade } from './crossings.ts';
import { describePayment } from './remittances.ts';
import { writtenAccounts, type WrittenAccount } from './written-accounts.ts';

/** Checks whom a creditor serves against the statements and the payments (R2-9). */
export class DebtEnforcementCheck extends Guarantee {
  readonly name = 'debt-enforcement';
  readonly holds = onceSettled('settlements');
  readonly promise =
    'a cluster that pays each statement in time is never refused for debts, whatever happens to the creditor’s bridges, and one that does not pay gets only lifelines';
  readonly watches = { handled: [CROSS], sent: [ANSWER, REFUSED], ticks: true } as const;
  /** When each payment was first seen at a bridge. */
  private readonly paidUs = new Map<string, number>();
  /** By bridge and request: true if the caller's debt was overdue every time that the request arrived. */
  private readonly overdue = new Map<string, boolean>();

  override onTick(world: World): void {
    for (const trade of tradesOf(world))
      for (const payment of paymentsOf(trade).keys())
        if (!this.paidUs.has(payment)) this.paidUs.set(payment, world.nowUs);
  }

  override onHandled(world: World, envelope: Handled<DebtEnforcementCheck>): void {
    const bridge = world.machines[envelope.to];
    const trades = judgedTrades(world, envelope.to, envelope.from);
    if (trades.length === 0) return;
    const key = `${envelope.to} ${requestOf(envelope)}`;
    const isOverdue =
      envelope.body.priority !== LIFELINE && trades.some((trade) => isSurelyOverdue(world, trade, bridge));
    this.overdue.set(key, isOverdue && this.overdue.get(key) !== false);
    this.checked++;
  }

  override onSent(world: World, envelope: Sent<DebtEnforcementCheck>): void {
    const trades = judgedTrades(world, envelope.from, envelope.to);
    if (trades.length === 0) return;
    const bridge = world.machines[envelope.from];
    const debtor = world.machines[envelope.to].spec.cluster;
    const promised = { atUs: world.nowUs };
    if (envelope.kind === ANSWER) {
      if (this.overdue.get(`${envelope.from} ${requestOf(envelope)}`) === true)
        this.violateFor(
          promised,
          world,
          `${bridge.spec.name} still serves ${debtor}, whose debt is long overdue`,
        );
    } else if (
      codeOf(envelope.body.detail) === 'unpaid-bills' &&
      trades.every((trade) => this.hasPaid(world, trade, bridge))
    )
      this.violateFor(
        promised,
        world,
        `${bridge.spec.name} refuses ${debtor}, which has paid each statement in time`,
      );
  }

  /** Returns true if the other cluster has signed and paid all that this bridge's cluster can ask of it by now. */
  private hasPaid(world: World, trade: Trade, bridge: Machine): boolean {
    const { nowUs } = world;
    const [{ debtDueUs, debtNoticeUs, debtToleratedPpm }] = parameterRangesOf(world);
    const isLeft = bridge.spec.cluster === trade.between[0];
    const statements = accountAt(trade, bridge)?.statements ?? [];
    // A cluster whose bridges keep it from signing is held responsible, but only after more than two minutes.
    const signedUs = (statements.at(-1)?.wallUs ?? WALL_EPOCH_US) - WALL_EPOCH_US;
    if (nowUs - signedUs > 2 * REPAIR_US && hadFaultBeyond(world, bridge, trade.bridges, signedUs))
      return false;

    const dueWallUs = WALL_EPOCH_US + nowUs + LATE_US - debtDueUs - debtNoticeUs;
    const due = statements.filter((one) => issuedWallUsOf(one) <= dueWallUs);
    const known = [...paymentsOf(trade)].flatMap(([name, remittance]) => {
      const paidUs = this.paidUs.get(name) ?? nowUs;
      const isKnown = nowUs - paidUs > LATE_US && !mayHaveMissedNews(world, bridge, trade.bridges, paidUs);
      return isKnown || remittance.payment?.isReversal === true ? remittance : [];
    });
    const unpaid = sumOwed(due, isLeft) - sumPaid(known, isLeft) + sumUnsigned(world, trade, bridge);
    const served = statements
      .slice(-12)
      .reduce((sum, one) => sum + (isLeft ? one.leftMicros : one.rightMicros), 0);
    return unpaid * MILLION <= served * debtToleratedPpm;
  }
}

/** Returns the accounts between a bridge's cluster and a peer's, unless dates or a bridge's word cannot be trusted. */
function judgedTrades(world: World, bridge: number, peer: number): readonly Trade[] {
  const own = world.machines[bridge];
  const other = world.machines[peer];
  if (tradesOf(world).length === 0 || own === undefined || other === undefined) return [];
  const trades = tradesBetween(world, own.spec.cluster, other.spec.cluster);
  const isSound = ({ between, bridges }: Trade): boolean =>
    !hadByzantineBridge(world, between) && !bridges.some((one) => mayHoldWrongDates(world, one));
  return trades.every(isSound) ? trades : [];
}

/** Returns true if the other cluster's debt has been overdue for a minute, even with every payment and offset counted. */
function isSurelyOverdue(world: World, trade: Trade, bridge: Machine): boolean {
  const [, { debtDueUs, debtNoticeUs, debtToleratedPpm }] = parameterRangesOf(world);
  const isLeft = bridge.spec.cluster === trade.between[0];
  const statements = accountAt(trade, bridge)?.statements ?? [];
  const dueWallUs = WALL_EPOCH_US + world.nowUs - REPAIR_US - debtDueUs - debtNoticeUs;
  const due = statements.filter((one) => issuedWallUsOf(one) <= dueWallUs);
  const received = [...paymentsOf(trade).values()].filter(
    ({ payment }) => payment?.isReversal !== true || payment.enteredWallUs <= dueWallUs,
  );
  const unpaid = sumOwed(due, isLeft) - sumOwed(statements, !isLeft) - sumPaid(received, isLeft);
  // A bridge that was down when the debt fell due gives the notice when it returns.
  const hasGivenNotice = quietForUs(world, [bridge]) >= REPAIR_US + debtNoticeUs;
  if (unpaid < world.payers.coinOf(trade.account.currency) || !hasGivenNotice) return false;
  let served = 0;
  for (const crossing of trade.crossings.values())
    if (crossing.isLeft === isLeft) served += Math.max(...crossing.costs);
  return unpaid * MILLION > served * debtToleratedPpm;
}

function accountAt(trade: Trade, bridge: Machine): WrittenAccount | undefined {
  const { left, right, currency } = trade.account;
  return writtenAccounts(bridge).find(
    ({ account }) => account.left === left && account.right === right && account.currency === currency,
  );
}

/** Returns the payments that any running bridge has. */
function paymentsOf(trade: Trade): Map<string, Remittance> {
  const all = trade.bridges.flatMap((bridge) => accountAt(trade, bridge)?.remittances ?? []);
  return new Map(all.map((one) => [describePayment(one), one]));
}

function issuedWallUsOf({ wallUs, issuedWallUs }: Statement): number {
  return issuedWallUs ?? wallUs;
}

/** Returns the sum of the statements under which one side is the creditor. */
function sumOwed(statements: readonly Statement[], isLeft: boolean): number {
  const sign = isLeft ? 1 : -1;
  return statements.reduce((sum, one) => sum + Math.max(0, sign * (one.leftMicros - one.rightMicros)), 0);
}

function sumPaid(remittances: readonly Remittance[], isLeft: boolean): number {
  const received = remittances.filter(({ payment }) => payment?.isToLeft === isLeft);
  return received.reduce((sum, { micros, payment }) => sum + (payment!.isReversal ? -micros : micros), 0);
}

/** Returns the most that the creditor has served without getting the debtor's signature. That counts as a debt too. */
function sumUnsigned(world: World, trade: Trade, bridge: Machine): number {
  const isLeft = bridge.spec.cluster === trade.between[0];
  const { settled } = accountAt(trade, bridge) ?? {};
  const amounts = new Map([...(settled?.values() ?? [])].flat().map(({ id, micros }) => [id, micros]));
  let sum = 0;
  for (const { id, costs, delivery, isLeft: isByLeft } of trade.crossings.values()) {
    if (isByLeft !== isLeft) continue;
    const isSigned =
      delivery !== null && !hadFaultBeyond(world, bridge, trade.bridges, delivery.atUs - LATE_US);
    sum += Math.max(...costs) - (amounts.get(id) ?? (isSigned ? Math.min(...costs) : 0));
  }
  return sum;
}
