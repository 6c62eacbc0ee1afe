import type { Voucher } from '../../../../core/economy/ledger/documents.ts';
import type { Redeem } from '../../../../core/economy/ledger/vouchers.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import { codeOf, explain } from '../../../../core/wording/reason.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { isHonest, ownPeerOf } from '../../support/node-conditions.ts';
import { indexOfWrittenLedger } from '../support/ledger-index.ts';
import { writtenBy } from '../../support/written-records.ts';

const REDEEM = kindOf('REQUEST', 15);
const REDEEMED = kindOf('ANNOUNCE', 14);

export class VoucherCheck extends Guarantee {
  readonly name = 'voucher-single-use';
  readonly holds = ALWAYS;
  readonly promise =
    'a voucher opens at most one account, only at its gateway and before it expires or is withdrawn, and never a closed one; a confirmed account is on disk and is confirmed again on a retry';
  readonly watches = { handled: [REDEEM], sent: [REDEEMED], ticks: true } as const;
  /** The request that is being handled. Its reply is sent in the same step. */
  private request: Redeem | null = null;
  private readonly confirmed = new Set<Peer>();
  /** The keys that asked while their gateway had stored neither a withdrawal nor their closure. */
  private readonly eligible = new Set<Peer>();
  /** The nonces for which a node has tried to write an account. */
  private readonly begun = new Set<string>();
  private readonly holders = new Map<Peer, Voucher>();
  /** The first account that any disk held for each voucher, by nonce. */
  private readonly accounts = new Map<string, { subscriber: Peer; fromWallUs: number }>();

  override onHandled(world: World, { from, body }: Handled<VoucherCheck>): void {
    this.request = world.operators.holds(from) ? body : null;
    if (this.request !== null) this.holders.set(this.request.subscriber, this.request.redemption.voucher);
  }

  override onSent(world: World, { from, body }: Sent<VoucherCheck>): void {
    const machine = world.machines[from];
    if (this.request === null || machine.adversary !== null) return;
    const { subscriber, redemption } = this.request;
    const { gateway, nonce } = redemption.voucher;
    const { fault: error } = body;
    const { name } = machine.spec;
    this.checked++;
    this.checkLedger(world, machine);
    if (from !== gateway) {
      if (codeOf(error) !== 'voucher-other-gateway')
        this.violate(world, `${name} handles another gateway's voucher`);
      return;
    }
    if (hasLostData(machine)) return;
    const entries =
      indexOfWrittenLedger(machine)?.bySubscriber.get(ownPeerOf(world, machine, subscriber)) ?? [];
    if (error === '' && !entries.some((entry) => machine.disk.records.has(`ledger/${entry}`)))
      this.violate(world, `${name} confirms an account that is not on its disk`);
    const isBarred = [...(writtenBy(machine)?.ledger ?? [])].some(
      ([entry, document]) =>
        ((document.kind === 'withdrawal' && document.nonce === nonce) ||
          (entries.includes(entry) && !(document.kind === 'subscription' && document.redemption))) &&
        machine.disk.records.has(`ledger/${entry}`),
    );
    if (!isBarred) this.eligible.add(subscriber);
    if (error === '' && !this.eligible.has(subscriber))
      this.violate(world, `${name} redeems a withdrawn voucher, or reopens a closed account`);
    if (error === '') this.confirmed.add(subscriber);
    else if (this.confirmed.has(subscriber) || (codeOf(error) === 'voucher-used' && !this.begun.has(nonce)))
      this.violate(world, `${name} wrongly refuses a voucher: ${explain(error)}`);
  }

  override onTick(world: World): void {
    if (this.holders.size === 0) return;
    for (const machine of world.own) if (isHonest(machine)) this.checkLedger(world, machine);
  }

  private checkLedger(world: World, machine: Machine): void {
    const index = indexOfWrittenLedger(machine);
    for (const [subscriber, { nonce, untilWallUs }] of this.holders)
      for (const name of index?.bySubscriber.get(ownPeerOf(world, machine, subscriber)) ?? []) {
        const subscription = writtenBy(machine)!.ledger.get(name)!;
        if (subscription.kind !== 'subscription' || !subscription.redemption) continue;
        this.begun.add(nonce);
        if (!machine.disk.records.has(`ledger/${name}`)) continue;
        const { fromWallUs } = subscription;
        this.checked++;
        const first = this.accounts.get(nonce) ?? { subscriber, fromWallUs };
        this.accounts.set(nonce, first);
        if (first.subscriber !== subscriber || first.fromWallUs !== fromWallUs)
          this.violate(world, `${machine.spec.name} has a second account from one voucher`);
        if (fromWallUs >= untilWallUs)
          this.violate(world, `${machine.spec.name} has an account from an expired voucher`);
      }
  }
}
