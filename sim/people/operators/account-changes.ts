import type { EntryTerms } from '../../../core/economy/ledger/documents.ts';
import type { Action } from '../../../core/economy/ledger/measures.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { NEVER_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { AccountAction, AccountOrder } from '../../scenario/orders/resolved-orders.ts';
import type { World } from '../../world/world.ts';
import { RESTRICTION_US, signClosure, signSubscription } from '../economy/closures.ts';
import type { OwnedKey } from '../economy/key-owners.ts';
import { signMoney } from '../economy/signed-money.ts';
import { Measures } from './measures.ts';

/** A member pays this much in advance, and the operators then move a part of it. */
const ADVANCE_MICROS = 3_000_000;
const MOVED_MICROS = 2_000_000;
/** A new key is created once the gateways know its owner's account, or know that it is unrestricted again. */
const FIRST_KEY_US = SECOND_US;
const NEXT_KEY_US = RESTRICTION_US + 2 * SECOND_US;

/** Carries out one `changeAccount` order, after which the member tries everything again. */
export class AccountChange extends Measures {
  readonly pod = null;
  /** The operators' revocation of one API key. */
  revocation: { readonly name: string; readonly key: OwnedKey } | null = null;
  protected readonly reason: AccountAction;
  /** The member that gets transferred credit. After a replacement, it stands for the new key. */
  private readonly next: Peer;

  constructor(world: World, cluster: number, order: AccountOrder) {
    const members = world.members.in(cluster);
    super(world, cluster, members[order.member - 1]);
    this.reason = order.action;
    this.next = members[order.member % members.length];
    switch (order.action) {
      case 'createKey':
        // Where the cluster bills, its treasurer opens the accounts.
        if (world.scenario.clusters[cluster].economy === undefined)
          this.add(signSubscription(world, cluster, this.account, 0, NEVER_US), 0);
        break;
      case 'dropKey':
      case 'revokeKey':
        this.revokeKey();
        break;
      case 'lock':
        this.impose({ kind: 'lock' }, 0, RESTRICTION_US);
        break;
      case 'close':
        this.close(order);
        break;
      case 'refund':
      case 'refundTwice':
      case 'reverseRefund':
        this.moveCredit(null);
        break;
      case 'transfer':
        this.moveCredit(this.next);
        break;
      case 'replace':
        this.close(order);
        this.moveCredit(this.next);
        this.handOver(`Zoë ${order.member}`);
    }
  }

  protected follow(elapsedUs: number): void {
    const { world, cluster, account, reason } = this;
    const { keyOwners } = world.orders;
    const wantsKey =
      reason === 'createKey'
        ? elapsedUs === FIRST_KEY_US
        : elapsedUs === NEXT_KEY_US && keyOwners.keysOf(account).length > 0;
    if (wantsKey) keyOwners.create(cluster, account);
    keyOwners.submit(cluster);
    if (reason === 'createKey') return;
    this.letRetry(account, elapsedUs);
    if (reason === 'replace' || reason === 'transfer') this.letRetry(this.next, elapsedUs);
  }

  private revokeKey(): void {
    const { keyOwners } = this.world.orders;
    const key = keyOwners.keysOf(this.account).at(-1);
    if (key === undefined) return;
    if (this.reason === 'dropKey') return keyOwners.revoke(key);
    this.revocation = { name: this.enter(this.termsOf({ kind: 'revocation', key: key.id }, 0), 0), key };
  }

  private close(order: AccountOrder): void {
    const [closure, reopening] = signClosure(this.world, this.cluster, this.account, order);
    this.restrictions.push({
      kind: 'closure',
      name: this.add(closure, 0, Infinity),
      wallUs: closure.untilWallUs,
      lifting: reopening === undefined ? '' : this.add(reopening, RESTRICTION_US, Infinity),
      liftedWallUs: reopening?.fromWallUs ?? Infinity,
    });
  }

  /** Enters an advance payment, and refunds or transfers a part of it. A reversed refund never enters the operators' books. */
  private moveCredit(to: Peer | null): void {
    const { world, cluster, account, genesis, reason } = this;
    const { identities, operators, treasurers, orders } = world;
    const earlier = [...orders.accountChanges.values()].filter(
      (one) => one.account === account && MOVES_CREDIT.includes(one.reason),
    );
    const serial = earlier.length + Number(earlier[0]?.reason === 'refundTwice');
    const wallUs = this.wallUsAfter(0);
    const reference = `advance ${serial + 1}`;
    const terms = { genesis, subscriber: account, micros: ADVANCE_MICROS, wallUs, reference };
    const payment = signMoney(identities, 'payment', terms, operators.everyoneOf(cluster));
    this.enter({ kind: 'assignment', payment: this.add(payment, 0, Infinity), wallUs }, 0);
    const isTwice = reason === 'refundTwice' && serial === 0;
    const micros = isTwice ? ADVANCE_MICROS : MOVED_MICROS;
    const limit = { micros: (earlier.length + 1) * ADVANCE_MICROS, salt: '' };
    const action = {
      kind: 'refund',
      serial,
      micros,
      to: to === null ? null : identities.idOf(to),
      limit,
    } as const;
    const name = isTwice
      ? this.enterTwice(action)
      : this.add(this.sign(this.termsOf(action, 0)), 0, Infinity);
    const billing = treasurers.list.find((one) => one.cluster === cluster)?.billing;
    billing?.accounts.find(({ payer }) => payer.user === account)?.payments.push(payment);
    if (reason === 'reverseRefund') this.reverse(name, 'refund', RESTRICTION_US);
    else billing?.refunds.push({ name, from: account, to, micros, wallUs, reference: reason });
  }

  /** Completes two drafts of one refund at different nodes, and returns the hash of the first. */
  private enterTwice(refund: Action): string {
    const [first, ...others] = this.nodes;
    const terms = this.termsOf(refund, 0);
    this.add(this.sign({ ...terms, reason: 'second draft' } as EntryTerms), 0, Infinity, others);
    return this.add(this.sign(terms), 0, Infinity, [first]);
  }

  private handOver(name: string): void {
    const { identities } = this.world;
    const memo = { account: identities.idOf(this.next), wallUs: this.wallUsAfter(0) };
    this.enter({ kind: 'replacement', ...memo, replaced: identities.idOf(this.account) }, 0);
    this.enter({ kind: 'name', ...memo, name }, 0);
  }
}

const MOVES_CREDIT: readonly AccountAction[] = [
  'refund',
  'refundTwice',
  'reverseRefund',
  'transfer',
  'replace',
];
