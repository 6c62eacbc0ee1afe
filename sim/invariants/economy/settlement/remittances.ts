import type { Remittance } from '../../../../core/economy/ledger/settlement-documents.ts';
import type { AccountState } from '../../../../core/economy/settlement/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf, NOTE_PAID, type NOTED } from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { accountsAt } from './agreed-prices.ts';

const REMITTANCE = kindOf('REQUEST', 12);
const REMITTANCE_RESULT = kindOf('RESPONSE', 27);

/** Checks the payments that bridges record against the totals that creditors signed (R2-9). */
export class RemittancesCheck extends InternalCheck {
  readonly name = 'remittances-merged';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge accepts exactly the valid payments that a creditor signs, and keeps the highest total of the latest revision';
  readonly watches = { handled: [REMITTANCE], sent: [REMITTANCE_RESULT], notes: [NOTE_PAID] } as const;
  /** The submitted remittances, by signature. */
  private readonly signed = new Map<string, Remittance>();
  /** The remittance that the current step handles, until it is answered. */
  private submitted: Remittance | null = null;
  /** Each account's remittances after its last change. A restart replaces the account's state. */
  private readonly recorded = new WeakMap<AccountState, ReadonlyMap<number, Remittance>>();

  override onHandled(_world: World, { body }: Handled<RemittancesCheck>): void {
    this.submitted = body;
    this.signed.set(this.submitted.signature, this.submitted);
  }

  override onSent(world: World, { from, to, body }: Sent<RemittancesCheck>): void {
    const bridge = world.machines[from];
    const { submitted } = this;
    // A further copy of a reply, such as a replay, says nothing about the latest remittance.
    if (submitted === null) return;
    this.submitted = null;
    const { fault: error } = body;
    const { left, right, currency, number, micros, operator } = submitted;
    const held = accountsAt(bridge).find(
      ({ account }) => account.left === left && account.right === right && account.currency === currency,
    );
    const statement = held?.statements[number - 1];
    if (statement === undefined || codeOf(error) === 'signer-left-office') return;
    this.checked++;
    const isByLeft = (left === bridge.node.bridge!.agreements.own) === (operator === to);
    const owed = (statement.leftMicros - statement.rightMicros) * (isByLeft ? 1 : -1);
    const isValid = owed > 0 && micros <= owed;
    const kept = held!.remittances.get(number);
    if (isValid && (kept === undefined || compareRemittances(kept, submitted) < 0))
      this.violate(world, `${bridge.spec.name} does not record a valid payment of statement ${number}`);
    if (!isValid && kept?.signature === submitted.signature)
      this.violate(world, `${bridge.spec.name} records an invalid payment of statement ${number}`);
    if (error === '' && kept?.micros !== micros)
      this.violate(world, `${bridge.spec.name} acknowledges a total that it does not record`);
  }

  override onNoted(world: World, { from }: Envelope<typeof NOTED>): void {
    const { name } = world.machines[from].spec;
    for (const held of accountsAt(world.machines[from])) {
      for (const [number, kept] of held.remittances) {
        this.checked++;
        if (compareRemittances(kept, this.signed.get(kept.signature) ?? kept) !== 0)
          this.violate(world, `${name} records an altered payment of statement ${number}`);
        if (compareRemittances(kept, this.recorded.get(held)?.get(number) ?? kept) < 0)
          this.violate(world, `${name} replaces the payment of statement ${number} with an outdated total`);
      }
      this.recorded.set(held, new Map(held.remittances));
    }
  }
}

export function compareRemittances(one: Remittance, other: Remittance): number {
  return (one.revision ?? 0) - (other.revision ?? 0) || one.micros - other.micros;
}
