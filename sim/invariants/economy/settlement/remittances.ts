import type { Remittance } from '../../../../core/economy/ledger/settlement-documents.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { writtenAccounts } from './written-accounts.ts';

const REMITTANCE = kindOf('REQUEST', 12);
const REMITTANCE_RESULT = kindOf('RESPONSE', 27);

/** Checks the payments that bridges store against those that operators have entered (R2-9). */
export class RemittancesCheck extends Guarantee {
  readonly name = 'remittances-merged';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge stores only the payments that a creditor has entered, each once, confirms them only when stored, and never drops one';
  readonly watches = { handled: [REMITTANCE], sent: [REMITTANCE_RESULT], ticks: true } as const;
  /** By signature: the payments that an operator has entered at a bridge of its own cluster. */
  private readonly entered = new Map<string, string>();
  /** The payment of each unanswered request. */
  private readonly submitted = new Map<string, string>();
  /** The payments that each bridge had at the last tick. */
  private readonly stored = new PerBoot(() => new Set<string>());

  override onHandled({ machines, operators }: World, envelope: Handled<RemittancesCheck>): void {
    const { from, to, origin, n, body } = envelope;
    if (!operators.holds(from)) return;
    this.submitted.set(`${to} ${origin} ${n}`, describePayment(body));
    if (body.operator === operators.operatorOf(machines[to]))
      this.entered.set(body.signature, describePayment(body));
  }

  override onSent(world: World, { from, origin, n, body }: Sent<RemittancesCheck>): void {
    const bridge = world.machines[from];
    const payment = this.submitted.get(`${from} ${origin} ${n}`);
    this.submitted.delete(`${from} ${origin} ${n}`);
    if (payment === undefined || body.fault !== '' || bridge.adversary !== null) return;
    this.checked++;
    if (!remittancesAt(bridge).some((one) => describePayment(one) === payment))
      this.violate(world, `${bridge.spec.name} confirms a payment that it has not stored`);
  }

  override onTick(world: World): void {
    if (this.submitted.size === 0 && this.entered.size === 0) return;
    for (const machine of world.own) if (writtenAccounts(machine).length > 0) this.check(world, machine);
  }

  private check(world: World, bridge: Machine): void {
    const { name } = bridge.spec;
    const remittances = remittancesAt(bridge);
    const payments = new Set(remittances.map(describePayment));
    const before = this.stored.of(bridge);
    this.checked += remittances.length;
    if (payments.size < remittances.length) this.violate(world, `${name} counts a payment twice`);
    if (remittances.some((one) => this.entered.get(one.signature) !== describePayment(one)))
      this.violate(world, `${name} stores a payment that the creditor has not entered`);
    if ([...before].some((one) => !payments.has(one))) this.violate(world, `${name} drops a payment`);
    for (const one of payments) before.add(one);
  }
}

function remittancesAt(bridge: Machine): Remittance[] {
  return writtenAccounts(bridge).flatMap(({ remittances }) => remittances);
}

/** Remittances that differ only in their date or signer confirm the same payment. */
export function describePayment({ left, right, currency, micros, reference, payment }: Remittance): string {
  return [
    left,
    right,
    currency,
    micros,
    reference,
    payment?.isToLeft,
    payment?.isReversal,
    payment?.repeat,
  ].join();
}
