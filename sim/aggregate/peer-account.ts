import { shareOf } from '../../core/economy/ledger/amounts.ts';
import { arrearsOf, RECENT_STATEMENTS } from '../../core/economy/settlement/arrears.ts';
import { sumOf } from '../base/arithmetic.ts';
import type { ResolvedPaying, ResolvedPeering } from '../scenario/resolved.ts';
import type { Cluster } from './cluster.ts';
import { MICROS, type RunContext } from './context.ts';
import { priceOfTokens } from './treasury.ts';

const AT_ONCE: ResolvedPaying = { afterUs: 0, fromUs: 0, sharePpm: MICROS };

/** One month's statement that is not fully paid. */
interface Debt {
  readonly endUs: number;
  readonly billedMicros: number;
  /** The unpaid part. */
  micros: number;
  /** The part that the buyer will pay at `paysUs`. */
  plannedMicros: number;
  readonly paysUs: number;
}

/** One direction of a peering: a buyer's debts to its peer, and the protocol's sanction for arrears. */
export class PeerAccount {
  readonly peer: Cluster;
  readonly peering: ResolvedPeering;
  private readonly context: RunContext;
  private readonly buyer: Cluster;
  private readonly paying: ResolvedPaying;
  private debts: Debt[] = [];
  /** The price of the peer's work in each month so far. */
  private readonly servedMicros: number[] = [];

  constructor(context: RunContext, peering: ResolvedPeering, buyer: Cluster, peer: Cluster) {
    this.context = context;
    this.peering = peering;
    this.buyer = buyer;
    this.peer = peer;
    this.paying = peering.pays?.[peering.between.indexOf(buyer.name)] ?? AT_ONCE;
  }

  private get reverse(): PeerAccount {
    return this.peer.peers.find(({ peering }) => peering === this.peering)!;
  }

  get owedMicros(): number {
    return sumOf(this.debts, ({ micros }) => micros);
  }

  private get monthMicros(): number {
    const { price, between } = this.peering;
    const tokens = this.buyer.work.tokensBought.get(this.peer) ?? 0;
    return priceOfTokens(tokens, price?.micros[between.indexOf(this.peer.name)] ?? 0);
  }

  /** Issues the month's statement, which nets the two directions, and makes the payments that are due. */
  settle(): void {
    const { endUs } = this.context;
    const { sharePpm, fromUs, afterUs } = this.paying;
    const micros = this.monthMicros - this.reverse.monthMicros;
    this.servedMicros.push(this.monthMicros);
    const paysUs = Math.max(fromUs, endUs + afterUs);
    if (micros > 0)
      this.debts.push({
        endUs,
        billedMicros: micros,
        micros,
        plannedMicros: shareOf(micros, sharePpm),
        paysUs,
      });
    if (this.buyer.status === 'insolvent') return;
    for (const debt of this.debts) if (debt.paysUs > endUs || !this.pay(debt)) break;
    this.debts = this.debts.filter((debt) => debt.micros > 0);
  }

  /** Returns false if the peer's levy fund should pay, but cannot. */
  private pay(debt: Debt): boolean {
    const { buyer, peer } = this;
    const micros = debt.plannedMicros;
    if (this.paying.isByLevy === true) {
      if (buyer.status !== 'member' || peer.treasury.levyFundMicros < micros) return false;
      peer.treasury.grantLevy(buyer.treasury, micros);
    }
    buyer.treasury.payPeer(peer.treasury, micros);
    debt.micros -= micros;
    debt.plannedMicros = 0;
    return true;
  }

  /** The times at which a limit may start or end. */
  get changesUs(): number[] {
    const { debtDueUs, debtNoticeUs } = this.context.scenario.parameters;
    return this.debts.flatMap(({ endUs, paysUs }) => [paysUs, endUs + debtDueUs + debtNoticeUs]);
  }

  /** Returns true if the peer serves only lifeline requests at a time in this month. */
  isLimitedAt(us: number): boolean {
    if (this.debts.length === 0) return false;
    const { scenario, settings } = this.context;
    const billed = this.debts.map(({ endUs, billedMicros }) => ({ endUs, micros: billedMicros }));
    // Payments, and whatever the peer itself owes, cover the oldest statements first.
    const credit = sumOf(billed, ({ micros }) => micros) - this.unpaidAt(us) + this.reverse.unpaidAt(us);
    const owed = [{ endUs: -Infinity, micros: -credit }, ...billed];
    const served = sumOf(this.servedMicros.slice(-RECENT_STATEMENTS), (micros) => micros);
    const arrears = arrearsOf(owed, served, settings.currency, scenario.parameters, us);
    return arrears !== null && arrears.limitedWallUs <= us;
  }

  /** A payment is booked at the end of its month, but lifts a limit at its own time. */
  private unpaidAt(us: number): number {
    let fundsMicros = this.paying.isByLevy === true ? this.peer.treasury.levyFundMicros : Infinity;
    return sumOf(this.debts, ({ micros, plannedMicros, paysUs }) => {
      fundsMicros -= plannedMicros;
      return paysUs <= us && fundsMicros >= 0 ? micros - plannedMicros : micros;
    });
  }
}
