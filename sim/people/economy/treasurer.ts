import {
  PURPOSES,
  type LedgerDocument,
  type Payment,
  type Spending,
  type Subscription,
  entriesOf,
  type LedgerEntry,
} from '../../../core/economy/ledger/documents.ts';
import { deriveBooks, type Books } from '../../../core/economy/billing/bookkeeping.ts';
import { LEDGER_QUERY, LEDGER_SUBMIT, LEDGER_PAGE, LEDGER_SUBMITTED } from '../../../core/economy/ledger.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import type { Records } from '../../../core/economy/ledger/records.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { genesisHash, presentSinceWallUs } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import type {
  ResolvedEconomy,
  ResolvedSpending,
  ResolvedTariff,
} from '../../scenario/economy/resolved-economy.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { signClosure } from './closures.ts';
import { Billing } from './billing.ts';
import { signMistake } from './ledger-mistakes.ts';
import { MoneyCourier } from './money-courier.ts';
import { SpendingPlan } from './spending.ts';
import { signMoney } from './signed-money.ts';

/** Task 0 submits documents. The following tasks are bills, then expenses. */
const BRING = 0;
/** Offset of the sampling keys for mistyped payments, which keeps them apart from other samples about the payer. */
const MISTAKES = 1_000;

/** Simulates the operators who manage a cluster's finances. They sign ledger documents and submit them to nodes. */
export class Treasurer {
  readonly cluster: number;
  readonly courier = new MoneyCourier();
  readonly billing: Billing;
  readonly outlays: SpendingPlan;
  /** The books as last closed, and the records (`papers`) that they were computed from. */
  books: Books | null = null;
  papers: (Records & { readonly wallUs: number }) | null = null;
  private readonly economy: ResolvedEconomy;
  private readonly world: World;
  /** The operators in the genesis record. */
  private readonly founders: readonly Peer[];
  /** The hash of the genesis record. */
  readonly genesis: string;
  /** Reply key of the last submission. */
  private broughtAs = '';
  /** Reply key of the pending ledger query. */
  private askedAs = '';
  private wakeUs = Infinity;
  private paymentCount = 0;

  constructor(world: World, cluster: number, economy: ResolvedEconomy) {
    this.world = world;
    this.cluster = cluster;
    this.economy = economy;
    const genesis = world.operators.genesisOf(world.machines.find((one) => one.cluster === cluster)!);
    this.founders = genesis.operators;
    this.genesis = genesisHash(world.identities, genesis);
    const accounts = world.payers.in(cluster).map((payer) => ({
      payer,
      subscriptions: [
        ...this.subscriptionsOf(payer.user),
        ...world.members
          .ordersFor(payer.user, cluster)
          .flatMap((order) => signClosure(world, cluster, payer.user, order)),
      ].sort((left, right) => left.fromWallUs - right.fromWallUs),
      payments: [],
      rebates: [],
      bill: null,
      owesMicros: 0,
      uses: [],
      heard: null,
    }));
    this.billing = new Billing(world, this, accounts);
    this.outlays = new SpendingPlan(world, this, economy.spending);
  }

  private subscriptionsOf(subscriber: Peer): Subscription[] {
    const { world, genesis, economy, founders } = this;
    const sign = (fromWallUs: number, untilWallUs: number): Subscription => {
      const terms = { genesis, subscriber, fromWallUs, untilWallUs, prepaidTokens: economy.prepaidTokens };
      return signMoney(world.identities, 'subscription', terms, [founders[0]]);
    };
    const closesUs = world.payers.closesUs(subscriber, economy.people);
    if (closesUs === null) return [sign(WALL_EPOCH_US, NEVER_US)];
    const endWallUs = WALL_EPOCH_US + closesUs;
    if (closesUs === 1 || world.payers.namesEndAhead(subscriber)) return [sign(WALL_EPOCH_US, endWallUs)];
    // Close the account in the same way as `ledger subscribe --end`.
    return [sign(WALL_EPOCH_US, NEVER_US), sign(endWallUs - 1, endWallUs)];
  }

  /** The current operators, according to the running gateway that knows their latest change. */
  private get operators(): readonly Peer[] {
    const { client, identities } = this.world;
    const [first] = this.founders;
    const sinceOf = ({ node }: Machine): number => presentSinceWallUs(node.config.genesis);
    let best: Machine | undefined;
    for (let i = 0; i < client.countGateways(this.cluster); i++) {
      const gateway = client.gatewayOf(first, this.cluster, i);
      if (gateway.isUp && (best === undefined || sinceOf(gateway) > sinceOf(best))) best = gateway;
    }
    if (best === undefined) return this.founders;
    const { config, pure } = best.node;
    return config.genesis.operators.map((one) => identities.peerOf(pure.idOf(one)));
  }

  /** The acting operator: the first founder who is still in office, or else the first successor. */
  get speaker(): Peer {
    const { founders, operators } = this;
    return founders.find((one) => operators.includes(one)) ?? operators[0];
  }

  start(): void {
    const { world, economy, billing, outlays } = this;
    for (const tariff of economy.tariffs)
      this.bring(this.signTariff(tariff), Math.max(tariff.announcedUs, world.nowUs));
    for (const { subscriptions } of billing.accounts)
      for (const [i, subscription] of subscriptions.entries())
        this.bring(
          { kind: 'subscription', ...subscription },
          i === 0 ? world.nowUs : subscription.fromWallUs - WALL_EPOCH_US,
        );
    billing.start();
    outlays.start();
  }

  nameOfTariff(name: string): string {
    const planned = this.economy.tariffs.find((one) => one.name === name)!;
    return nameOf(this.world.identities, 'tariff', this.signTariff(planned));
  }

  /** Computes the books from the operators' own records, and reads a node's ledger. */
  closeBooks(): void {
    const { world, billing, outlays, cluster, speaker } = this;
    const records = {
      tariffs: world.payers.tariffsOf(cluster, speaker),
      subscriptions: new Map(billing.accounts.map(({ payer, subscriptions }) => [payer.user, subscriptions])),
      payments: billing.accounts.flatMap(({ payments }) => payments),
      spendings: [...outlays.taken],
      refunds: [...billing.refunds],
      uses: new Map(billing.accounts.map(({ payer, uses }) => [payer.user, uses])),
    };
    const wallUs = WALL_EPOCH_US + world.nowUs;
    this.papers = { ...records, wallUs };
    this.books = deriveBooks(world.identities, records, world.scenario.parameters, wallUs);
    this.readLedger('');
  }

  private readLedger(after: string): void {
    const node = this.nodeAt(this.courier.place);
    this.askedAs = this.world.operators.say(this.speaker, node, LEDGER_QUERY, { after });
  }

  private signTariff(planned: ResolvedTariff): LedgerEntry<'tariff'> {
    const { world, genesis, operators, economy } = this;
    const { fromUs, fixedMicros, lifelineRequests, blocks, renewalPpm, jobsPpm, levyPpm } = planned;
    const { storageMicros = null } = planned;
    const terms = {
      genesis,
      currency: economy.currency,
      fromWallUs: WALL_EPOCH_US + fromUs,
      noticeUs: planned === economy.tariffs[0] ? 0 : world.scenario.parameters.tariffNoticeUs,
      fixedMicros,
      lifelineRequests,
      blocks: [...blocks],
      renewalPpm,
      jobsPpm,
      levyPpm,
      storageMicros,
    };
    return signMoney(world.identities, 'tariff', terms, operators);
  }

  enterPayment(subscriber: Peer, micros: number, atUs: number, reference: string): Payment {
    const { world, genesis, speaker } = this;
    const terms = { genesis, subscriber, micros, wallUs: WALL_EPOCH_US + atUs, reference };
    const payment = signMoney(world.identities, 'payment', terms, [speaker]);
    this.bring(payment, atUs);
    const word = drawKeyed(world.roots.users, world.keyOf(subscriber), MISTAKES + this.paymentCount++);
    if ((word * 1_000_000) / 2 ** 32 < (this.economy.mistakesPpm ?? 0))
      for (const [document, afterUs] of signMistake(world.identities, terms, speaker, this.operators, word))
        this.bring(document, atUs + afterUs);
    return payment;
  }

  enterSpending(
    { purpose, payee, isImport, signers }: ResolvedSpending,
    micros: number,
    subscriber: Peer | null,
    reference: string,
  ): Spending {
    const { world, genesis, operators, founders } = this;
    const terms = {
      genesis,
      purpose: PURPOSES.indexOf(purpose),
      micros,
      wallUs: WALL_EPOCH_US + world.nowUs,
      payee,
      subscriber,
      isImport,
      reference,
    };
    const by = signers === null ? operators : signers.map((number) => founders[number - 1]);
    const spending = signMoney(world.identities, 'spending', terms, by);
    this.bring(spending, world.nowUs);
    return spending;
  }

  private bring(document: LedgerDocument, atUs: number): void {
    this.courier.bring(document, atUs);
    this.planBringing();
  }

  private planBringing(): void {
    const atUs = this.courier.nextUs(this.world.nowUs);
    if (atUs >= this.wakeUs) return;
    this.wakeUs = atUs;
    this.world.treasurers.plan(this, atUs, BRING);
  }

  planBill(account: number, atUs: number): void {
    this.world.treasurers.plan(this, atUs, 1 + account);
  }

  planOutlay(place: number, atUs: number): void {
    this.world.treasurers.plan(this, atUs, 1 + this.billing.accounts.length + place);
  }

  act(task: number): void {
    const { accounts } = this.billing;
    if (task === BRING) this.bringDue();
    else if (task <= accounts.length) this.billing.act(task - 1);
    else this.outlays.act(task - 1 - accounts.length);
  }

  private bringDue(): void {
    const { world, courier, speaker } = this;
    // Ignore a wake-up that has been replaced by an earlier wake-up.
    if (world.nowUs !== this.wakeUs) return;
    this.wakeUs = Infinity;
    const documents = courier.speak(world.nowUs);
    if (documents.length > 0) {
      const node = this.nodeAt(courier.place);
      this.broughtAs = world.operators.say(speaker, node, LEDGER_SUBMIT, { documents });
    }
    this.planBringing();
  }

  /** Returns a gateway, or any node if the cluster has no gateway. */
  private nodeAt(place: number): Machine {
    const { world, cluster, speaker } = this;
    if (world.client.countGateways(cluster) > 0) return world.client.gatewayOf(speaker, cluster, place);
    const own = world.machines.filter((one) => one.cluster === cluster);
    return own[place % own.length];
  }

  hear(key: string, envelope: Envelope): void {
    this.billing.hear(key, envelope);
    if (key === this.askedAs && envelope.kind === LEDGER_PAGE) {
      const { next } = envelope.body;
      if (next !== null) this.readLedger(next);
    }
    if (key !== this.broughtAs || envelope.kind !== LEDGER_SUBMITTED) return;
    for (const spending of entriesOf(this.courier.hear(envelope.body, this.world.nowUs), 'spending'))
      this.outlays.onTaken(spending);
    this.planBringing();
  }
}
