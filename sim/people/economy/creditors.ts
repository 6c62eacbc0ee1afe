import { REMITTANCE, REMITTANCE_RESULT } from '../../../core/economy/settlement/remittances.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import type { Account, Statement, Remittance } from '../../../core/economy/ledger/settlement-documents.ts';
import { SETTLEMENT_QUERY, SETTLEMENT_PAGE } from '../../../core/economy/settlement/messages.ts';
import { accountBetween } from '../../../core/economy/settlement/state.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ResolvedPeering, ResolvedPaying } from '../../scenario/resolved.ts';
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
  /** The next statement's number, and the bridge to query. */
  number: number;
  place: number;
  /** The number of the last statement that was paid from the creditor's own solidarity levy. */
  levied: number;
  /** Reply key of the pending request, or '' if there is none. */
  sentAs: string;
  /** The amount of the last payment entered in the ledger. */
  micros: number;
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
    this.claims = world.scenario.peerings.flatMap((peering) => this.claimsOf(peering));
  }

  private claimsOf({ between, price, pays }: ResolvedPeering): Claim[] {
    const { machines, identities, operators, scenario } = this.world;
    if (price === undefined) return [];
    const machinesOf = (name: string): Machine[] => machines.filter(({ spec }) => spec.cluster === name);
    const keys = between.map((name) => genesisHash(identities, operators.genesisOf(machinesOf(name)[0])));
    const account = accountBetween(keys[0], keys[1], price.currency);
    const placeOf = (name: string): number => scenario.clusters.findIndex((cluster) => cluster.name === name);
    return between.map((name, i) => ({
      cluster: placeOf(name),
      debtor: placeOf(between[1 - i]),
      creditor: operators.operatorOf(machinesOf(name)[0]),
      account,
      isLeft: account.left === keys[i],
      paying: pays?.[1 - i] ?? AT_ONCE,
      bridges: machinesOf(name).filter(({ spec }) => spec.types.includes('bridge')),
      number: 1,
      place: 0,
      levied: 0,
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

  act(slot: number): void {
    const claim = this.claims[slot];
    // Fail over if the previous request got no reply.
    if (claim.sentAs !== '') claim.place++;
    const { account, number } = claim;
    this.say(claim, SETTLEMENT_QUERY, { account, number, untilWallUs: 0, after: '' });
    this.plan(slot);
  }

  private say<K extends Kind>(claim: Claim, kind: K, body: BodyFor<K>): void {
    const { creditor, bridges, place } = claim;
    claim.sentAs = this.world.operators.say(creditor, bridges[place % bridges.length], kind, body);
  }

  hear(key: string, { kind, body }: Envelope): void {
    const claim = this.claims.find(({ sentAs }) => sentAs === key);
    if (claim === undefined) return;
    claim.sentAs = '';
    if (kind === SETTLEMENT_PAGE) this.read(claim, body.statement);
    else if (kind === REMITTANCE_RESULT && body.fault === '') {
      claim.number++;
      this.note(claim);
      if (claim.debt !== null)
        Object.assign(claim.debt, { paidUs: this.world.nowUs, paidMicros: claim.micros });
      claim.debt = null;
    }
  }

  /** Records a payment, unless the creditor's own levy funded it. */
  private note({ cluster, debtor, account, paying, micros }: Claim): void {
    if (paying.isByLevy === true) return;
    const { currency } = account;
    this.remitted.push({ atUs: this.world.nowUs, from: debtor, to: cluster, currency, micros });
  }

  /** Enters the payment for a signed statement once the debtor has paid. */
  private read(claim: Claim, statement: Statement | null): void {
    if (statement === null || statement.signatures.length < 2) return;
    const { nowUs } = this.world;
    const { isLeft, paying } = claim;
    const { leftMicros, rightMicros, wallUs: endWallUs } = statement;
    const owed = isLeft ? leftMicros - rightMicros : rightMicros - leftMicros;
    const micros = Math.floor((owed * paying.sharePpm) / ALL_PPM);
    if (owed > 0) claim.debt ??= this.openDebt(claim, owed, endWallUs - WALL_EPOCH_US);
    if (micros <= 0) {
      claim.number++;
      claim.debt = null;
    } else if (
      nowUs >= Math.max(paying.fromUs, endWallUs - WALL_EPOCH_US + paying.afterUs) &&
      this.hasMoney(claim, micros)
    ) {
      claim.micros = micros;
      const revision = paying.hasCorrections === true ? this.enterWrongTotals(claim, owed) : null;
      this.say(claim, REMITTANCE, this.sign(claim, micros, revision));
    }
  }

  /**
   * Enters a total that is too low, and for some statements a full payment and its cancellation. They race with the right
   * total between the bridges. Returns the revision that the right total needs.
   */
  private enterWrongTotals(claim: Claim, owed: number): number | null {
    const { operators, machines } = this.world;
    const revision = (claim.number + Math.floor(owed / 1_000)) % 2 === 0 ? null : 1;
    const debtor = operators.operatorOf(machines.find(({ cluster }) => cluster === claim.debtor)!);
    const wrong = [
      ...(revision === null ? [] : [this.sign(claim, owed, null), this.sign(claim, 0, revision)]),
      this.sign(claim, Math.ceil(claim.micros / 2), revision),
      // Bridges must refuse an overpayment, and a payment that the debtor confirms.
      this.sign(claim, owed + 1, revision),
      this.sign(claim, owed, 2, debtor),
    ];
    for (const bridge of claim.bridges)
      for (const remittance of wrong) operators.say(claim.creditor, bridge, REMITTANCE, remittance);
    return revision;
  }

  private sign(
    { account, number, creditor }: Claim,
    micros: number,
    revision: number | null,
    operator = creditor,
  ): Remittance {
    const { identities, nowUs } = this.world;
    const terms = {
      ...account,
      number,
      micros,
      wallUs: WALL_EPOCH_US + nowUs,
      reference: `${number}`,
      revision,
    };
    return {
      ...terms,
      operator,
      signature: identities.mint(operator, nameOf(identities, 'remittance', terms)),
    };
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
    const { paying, number, levied, cluster } = claim;
    if (paying.isByLevy !== true || levied === number) return true;
    const { treasurers } = this.world;
    if (!treasurers.payByLevy(cluster, micros)) {
      claim.debt!.levyMicros =
        treasurers.list.find((one) => one.cluster === cluster)?.outlays.levyMicros ?? 0;
      return false;
    }
    claim.levied = number;
    return true;
  }
}

const AT_ONCE: ResolvedPaying = { fromUs: 0, afterUs: 0, sharePpm: ALL_PPM };
