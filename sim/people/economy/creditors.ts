import { REMITTANCE, REMITTANCE_RESULT } from '../../../core/economy/settlement/remittances.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import type { Account, Statement, Remittance } from '../../../core/economy/ledger/settlement-documents.ts';
import { SETTLEMENT_QUERY, SETTLEMENT_PAGE } from '../../../core/economy/settlement/messages.ts';
import { termsOfPayment, type Payment } from '../../../core/economy/settlement/payments.ts';
import { accountBetween } from '../../../core/economy/settlement/state.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { pricedPeeringsOf, type PricedPeering } from '../../invariants/support/priced-peerings.ts';
import type { ResolvedPaying } from '../../scenario/resolved.ts';
import type { Machine } from '../../world/machine.ts';
import type { Actor } from '../population.ts';
import type { World } from '../../world/world.ts';

const POLL_US = 5_000_000;
const ALL_PPM = 1_000_000;

interface Claim {
  readonly cluster: number;
  readonly debtor: number;
  readonly creditor: Peer;
  readonly account: Account;
  /** True if the creditor is the `left` side of the account. */
  readonly isLeft: boolean;
  readonly paying: ResolvedPaying;
  readonly bridges: readonly Machine[];
  /** The statements that have been collected, oldest first, with the amount that the debtor pays for each. */
  readonly collected: { readonly name: string; readonly micros: number }[];
  /** The sum that has arrived from the debtor, and the number of transfers. */
  receivedMicros: number;
  transfers: number;
  /** The payments of the latest transfer that no bridge has confirmed yet, and the transfer's amount. */
  unconfirmed: Payment[];
  micros: number;
  /** The bridge to ask next. */
  place: number;
  /** Reply key of the pending request, or '' if there is none. */
  sentAs: string;
  /** The record of the statement that is being collected, or null if there is none. */
  debt: OpenDebt | null;
}

/** A bill between two clusters. Creditors collect bills in order, so bills after an unpaid one may be missing. */
export interface DebtReport {
  /** The cluster that served the requests. */
  readonly creditor: string;
  /** The cluster that owes the money. */
  readonly debtor: string;
  /** The currency of the peering. */
  readonly currency: string;
  /** The amount of the bill, in millionths of the currency. */
  readonly micros: number;
  /** The end of the billed month. */
  readonly issuedUs: number;
  /** When the creditor recorded a payment. Null if it did not. */
  readonly paidUs: number | null;
  /** The amount of that payment. */
  readonly paidMicros: number;
  /** The balance of the creditor's solidarity levy when it last could not cover the bill. Null if it never fell short. */
  readonly levyMicros: number | null;
}

type OpenDebt = { -readonly [Field in keyof DebtReport]: DebtReport[Field] };

export interface RemittanceRecord {
  readonly atUs: number;
  readonly from: number;
  readonly to: number;
  readonly currency: string;
  readonly micros: number;
}

/** Simulates operators collecting debts between clusters: they read statements from a bridge and enter incoming payments. */
export class Creditors implements Actor {
  readonly remitted: RemittanceRecord[] = [];
  readonly debts: DebtReport[] = [];
  private readonly world: World;
  private readonly claims: readonly Claim[];

  constructor(world: World) {
    this.world = world;
    this.claims = pricedPeeringsOf(world.scenario).flatMap((peering) => this.claimsOf(peering));
  }

  private claimsOf({ between, currency, pays }: PricedPeering): Claim[] {
    const { machines, identities, operators, scenario } = this.world;
    const machinesOf = (name: string): Machine[] => machines.filter(({ spec }) => spec.cluster === name);
    const keys = between.map((name) => genesisHash(identities, operators.genesisOf(machinesOf(name)[0])));
    const account = accountBetween(keys[0], keys[1], currency);
    const placeOf = (name: string): number => scenario.clusters.findIndex((cluster) => cluster.name === name);
    return between.map((name, i) => ({
      cluster: placeOf(name),
      debtor: placeOf(between[1 - i]),
      creditor: operators.operatorOf(machinesOf(name)[0]),
      account,
      isLeft: account.left === keys[i],
      paying: pays?.[1 - i] ?? AT_ONCE,
      bridges: machinesOf(name).filter(({ spec }) => spec.types.includes('bridge')),
      collected: [],
      receivedMicros: 0,
      transfers: 0,
      unconfirmed: [],
      place: 0,
      sentAs: '',
      micros: 0,
      debt: null,
    }));
  }

  start(): void {
    for (const [slot, claim] of this.claims.entries())
      if (this.world.owns(claim) && claim.bridges.length > 0) this.plan(slot);
  }

  private plan(slot: number): void {
    const { world } = this;
    world.schedulePlan(this, Math.max(world.nowUs, 0) + POLL_US, this.claims[slot].creditor, slot);
  }

  /** Each poll goes to the next bridge, because a bridge may be down or behind. */
  act(slot: number): void {
    const claim = this.claims[slot];
    claim.place++;
    this.proceed(claim);
    this.plan(slot);
  }

  private proceed(claim: Claim): void {
    if (claim.unconfirmed.length > 0) this.say(claim, REMITTANCE, this.sign(claim, claim.unconfirmed[0]));
    else this.ask(claim, claim.collected.length + 1);
  }

  private ask(claim: Claim, number: number): void {
    this.say(claim, SETTLEMENT_QUERY, { account: claim.account, number, untilWallUs: 0, after: '' });
  }

  private say<K extends Kind>(claim: Claim, kind: K, body: BodyFor<K>): void {
    const { creditor, bridges, place } = claim;
    claim.sentAs = this.world.operators.say(creditor, bridges[place % bridges.length], kind, body);
  }

  hear(key: string, { kind, body }: Envelope): void {
    const claim = this.claims.find(({ sentAs }) => sentAs === key);
    if (claim === undefined) return;
    claim.sentAs = '';
    if (kind === SETTLEMENT_PAGE) this.read(claim, body.number, body.statement);
    else if (kind === REMITTANCE_RESULT && body.fault === '') {
      claim.unconfirmed.shift();
      if (claim.unconfirmed.length === 0) this.note(claim);
      else claim.place++;
      this.proceed(claim);
    }
  }

  /** Records a confirmed transfer. It is no income if the creditor's own levy funded it. */
  private note(claim: Claim): void {
    const { cluster, debtor, account, paying, micros, debt } = claim;
    const atUs = this.world.nowUs;
    debt!.paidUs = atUs;
    debt!.paidMicros = micros;
    claim.debt = null;
    if (paying.isByLevy !== true)
      this.remitted.push({ atUs, from: debtor, to: cluster, currency: account.currency, micros });
  }

  /** Collects the next statement. If there is none, checks whether a rival has replaced the last one. */
  private read(claim: Claim, number: number, statement: Statement | null): void {
    const { collected } = claim;
    const isNext = number > collected.length;
    if (statement === null || statement.signatures.length < 2) {
      if (isNext && collected.length > 0) this.ask(claim, collected.length);
      return;
    }
    const name = nameOf(this.world.identities, 'statement', statement);
    if ((isNext ? statement.previous : name) !== (collected.at(-1)?.name ?? '')) {
      collected.pop();
      this.proceed(claim);
    } else if (isNext && this.collect(claim, statement, name)) this.proceed(claim);
  }

  /** Returns true once the debtor has paid what it will for a statement. Payments for a replaced statement count. */
  private collect(claim: Claim, statement: Statement, name: string): boolean {
    const { isLeft, paying, collected } = claim;
    const { leftMicros, rightMicros, wallUs } = statement;
    const endUs = wallUs - WALL_EPOCH_US;
    const owed = Math.max(0, isLeft ? leftMicros - rightMicros : rightMicros - leftMicros);
    const share = Math.floor((owed * paying.sharePpm) / ALL_PPM);
    const credit = claim.receivedMicros - collected.reduce((sum, one) => sum + one.micros, 0);
    if (owed > credit) claim.debt ??= this.openDebt(claim, owed - credit, endUs);
    if (share > credit) {
      const isDue = this.world.nowUs >= Math.max(paying.fromUs, endUs + paying.afterUs);
      if (!isDue || !this.hasMoney(claim, share - credit)) return false;
      this.receive(claim, share - credit);
    } else claim.debt = null;
    collected.push({ name, micros: share });
    return true;
  }

  private receive(claim: Claim, micros: number): void {
    claim.micros = micros;
    claim.receivedMicros += micros;
    const payment = {
      isToLeft: claim.isLeft,
      isReversal: false,
      repeat: 0,
      micros,
      wallUs: WALL_EPOCH_US + this.world.nowUs,
      enteredWallUs: WALL_EPOCH_US + this.world.nowUs,
      reference: `transfer ${++claim.transfers}`,
    };
    claim.unconfirmed =
      claim.paying.hasCorrections === true ? this.enterCarelessly(claim, payment) : [payment];
  }

  /**
   * Returns the payments of a careless operator: two instalments, and for every second transfer a mistake and its reversal.
   * A colleague enters the first instalment at every bridge under another date, and the debtor tries to confirm a payment.
   */
  private enterCarelessly(claim: Claim, whole: Payment): Payment[] {
    const { operators, machines } = this.world;
    const first = { ...whole, micros: Math.ceil(whole.micros / 2) };
    const rest = whole.micros - first.micros;
    const second = { ...whole, micros: rest, repeat: rest === first.micros ? 1 : 0 };
    const mistake = { ...whole, reference: `mistaken ${whole.reference}` };
    const debtor = operators.operatorOf(machines.find(({ cluster }) => cluster === claim.debtor)!);
    for (const [i, bridge] of claim.bridges.entries()) {
      const duplicate = this.sign(claim, { ...first, wallUs: first.wallUs - i - 1 });
      operators.say(claim.creditor, bridge, REMITTANCE, duplicate);
      operators.say(claim.creditor, bridge, REMITTANCE, this.sign(claim, whole, debtor));
    }
    const corrected = claim.transfers % 2 === 0 ? [mistake, { ...mistake, isReversal: true }] : [];
    return [first, ...(rest > 0 ? [second] : []), ...corrected];
  }

  private sign({ account, creditor }: Claim, payment: Payment, operator = creditor): Remittance {
    const { identities } = this.world;
    const terms = termsOfPayment(account, payment);
    const signature = identities.mint(operator, nameOf(identities, 'remittance', terms));
    return { ...terms, operator, signature };
  }

  private openDebt({ cluster, debtor, account }: Claim, micros: number, issuedUs: number): OpenDebt {
    const { clusters } = this.world.scenario;
    const debt = {
      creditor: clusters[cluster].name,
      debtor: clusters[debtor].name,
      currency: account.currency,
      micros,
      issuedUs,
      paidUs: null,
      paidMicros: 0,
      levyMicros: null,
    };
    this.debts.push(debt);
    return debt;
  }

  /** Returns true if the payment is funded. If the creditor's levy pays, this deducts the amount from it. */
  private hasMoney(claim: Claim, micros: number): boolean {
    const { paying, cluster } = claim;
    const { treasurers } = this.world;
    if (paying.isByLevy !== true || treasurers.payByLevy(cluster, micros)) return true;
    claim.debt!.levyMicros = treasurers.list.find((one) => one.cluster === cluster)?.outlays.levyMicros ?? 0;
    return false;
  }
}

const AT_ONCE: ResolvedPaying = { fromUs: 0, afterUs: 0, sharePpm: ALL_PPM };
