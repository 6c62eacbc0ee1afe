import { tariffsOf } from '../../../core/economy/ledger/accounts.ts';
import { minorUnitOf } from '../../../core/economy/billing/currencies.ts';
import { nameOfRequest, nameOfStream } from '../../../core/economy/ledger/names.ts';
import { findTariff, type TariffInForce } from '../../../core/economy/ledger/tariffs.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { READY, type Node } from '../../../core/node/node-state.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { EXPONENTIAL_PPM } from '../../engine/exponential.ts';
import { drawKeyed, valueAtQuantile } from '../../engine/seeds.ts';
import type { ResolvedEconomy, ResolvedPayers } from '../../scenario/economy/resolved-economy.ts';
import { outputTokensOf } from '../../devices/accelerator.ts';
import type { World } from '../../world/world.ts';
import { incomesOf } from './incomes.ts';
import { Payer, type PaymentBehaviour } from './payer.ts';
import type { UserRequest } from '../users/user-request.ts';
import { collectRecords } from '../../../core/economy/ledger/records.ts';
import { CLUSTER } from '../../../core/governance/documents/documents.ts';
import { configure, findActiveEffects } from '../../../core/governance/rules/effects.ts';

/** Salts for random sampling. */
const ACCOUNT = 1;
const INCOME = 2;
const HABIT = 3;
const CLOSES = 5;
const WHEN = 6;
const SAYS_SO = 7;

const MILLION = 1_000_000;

/** A request that a user decided not to send. */
export interface ForgoneRequest {
  readonly user: Peer;
  readonly atUs: number;
  /** The price that the request would have had. */
  readonly micros: number;
  /** Either the price exceeded the request's value to the user, or the budget was exhausted. */
  readonly why: 'too dear' | 'no money';
}

export class Payers {
  readonly forgone: ForgoneRequest[] = [];
  private readonly world: World;
  private readonly byUser = new Map<Peer, Payer>();
  /** The tariffs that each cluster's gateways last showed. */
  private readonly tariffs: (readonly TariffInForce[])[];
  private readonly useIds = new WeakMap<RequestSpec, readonly string[]>();

  constructor(world: World) {
    this.world = world;
    this.tariffs = world.scenario.clusters.map(() => []);
    world.scenario.clusters.forEach(({ economy }, cluster) => {
      if (economy === undefined) return;
      const arePodsPriced = economy.tariffs.some(({ storageMicros }) => storageMicros !== undefined);
      const people = new Set([
        ...world.users.in(cluster),
        ...world.owners.in(cluster),
        ...(arePodsPriced ? world.podOwners.in(cluster) : []),
      ]);
      this.add([...people], economy);
    });
  }

  /** Incomes are assigned by random rank within the cluster. All other traits depend only on the user's name. */
  private add(users: readonly Peer[], { people, prepaidTokens }: ResolvedEconomy): void {
    const incomes = incomesOf(users.length, people.incomeMicros, people.inequalityPpm);
    const inOrder = users.toSorted((left, right) => this.draw(left, INCOME) - this.draw(right, INCOME));
    inOrder.forEach((user, i) => {
      if (this.draw(user, ACCOUNT) >= people.accountsPpm) return;
      const budgetMicros = Math.floor((incomes[i] * people.spendsPpm) / MILLION);
      const who = { user, incomeMicros: incomes[i], budgetMicros, habit: this.habitOf(user, people) };
      this.byUser.set(user, new Payer(who, prepaidTokens));
    });
  }

  private habitOf(user: Peer, { neverPpm, latePpm }: ResolvedPayers): PaymentBehaviour {
    const place = this.draw(user, HABIT);
    if (place < neverPpm) return 'never';
    return place < neverPpm + latePpm ? 'late' : 'in time';
  }

  /** Returns the time at which a user closes their account, or null if they keep it. */
  closesUs(user: Peer, { closesPpm }: ResolvedPayers): number | null {
    if (this.draw(user, CLOSES) >= closesPpm) return null;
    return 1 + Math.floor((this.draw(user, WHEN) * this.world.scenario.durationUs) / MILLION);
  }

  /** Returns true if the closing date is already stated when the account is opened. */
  namesEndAhead(user: Peer): boolean {
    return this.draw(user, SAYS_SO) < MILLION / 2;
  }

  /** Returns true if a user needs an account but has none, or closes it during the run. */
  mayLackAccount(user: Peer, cluster: number): boolean {
    const { economy } = this.world.scenario.clusters[cluster];
    if (economy === undefined) return false;
    const isClosed = this.world.members
      .ordersFor(user, cluster)
      .some(({ action }) => action === 'close' || action === 'replace');
    return isClosed || !this.byUser.has(user) || this.closesUs(user, economy.people) !== null;
  }

  /** Returns a uniform sample in [0, 1,000,000). */
  private draw(user: Peer, what: number): number {
    const { roots } = this.world;
    return (drawKeyed(roots.users, this.world.keyOf(user), what) * MILLION) / 4294967296;
  }

  in(cluster: number): Payer[] {
    const { users, owners, podOwners } = this.world;
    const people = new Set([...users.in(cluster), ...owners.in(cluster), ...podOwners.in(cluster)]);
    return [...people].flatMap((user) => this.byUser.get(user) ?? []);
  }

  /** Decides whether a user sends a request. Both the budget and the request's sampled value to the user must cover the price. */
  asks(user: Peer, cluster: number, want: RequestSpec, draw: () => number): boolean {
    const payer = this.byUser.get(user);
    if (payer === undefined) return true;
    const { scenario, nowUs } = this.world;
    const tariff = findTariff(this.tariffsOf(cluster, user), WALL_EPOCH_US + nowUs);
    if (tariff === null) return true;
    const tokens = want.contextTokens + outputTokensOf(want);
    const micros = payer.priceOf(tokens, tariff, scenario.parameters, WALL_EPOCH_US + nowUs);
    const { worthMicros, incomeMicros } = scenario.clusters[cluster].economy!.people;
    const worth =
      (worthMicros * (payer.incomeMicros / incomeMicros) * valueAtQuantile(EXPONENTIAL_PPM, draw())) /
      MILLION;
    if (micros === 0 || (micros <= worth && payer.canSpend(micros, tariff))) return true;
    this.forgone.push({ user, atUs: nowUs, micros, why: micros > worth ? 'too dear' : 'no money' });
    return false;
  }

  /** Adds an answered request to the user's own usage estimate. */
  note({ user, cluster, askedUs, answer }: UserRequest): void {
    const payer = this.byUser.get(user);
    if (payer === undefined) return;
    const tariff = findTariff(this.tariffsOf(cluster, user), WALL_EPOCH_US + askedUs);
    const { contextTokens, generatedTokens } = answer!;
    const { parameters } = this.world.scenario;
    if (tariff !== null)
      payer.note(contextTokens + generatedTokens, tariff, parameters, WALL_EPOCH_US + askedUs);
  }

  /** The ids that a request's usage record can have. A stream that has begun has a different id at each gateway. */
  useIdsOf({ user, n, want }: Pick<UserRequest, 'user' | 'n' | 'want'>): readonly string[] {
    let ids = this.useIds.get(want);
    if (ids !== undefined) return ids;
    const { identities, machines } = this.world;
    const plain = nameOfRequest(identities, { origin: user, originBoot: 0, n, want });
    const gateways =
      want.isStreamed === true ? machines.filter(({ spec }) => spec.types.includes('gateway')) : [];
    ids = [plain, ...gateways.map(({ peer }) => nameOfStream(identities, plain, peer))];
    this.useIds.set(want, ids);
    return ids;
  }

  /** The smallest amount that can be paid in a currency, in micros. */
  coinOf(currency: string): number {
    return minorUnitOf(currency);
  }

  /** Returns the tariffs on a running gateway, or the last known tariffs if all gateways are down. */
  tariffsOf(cluster: number, person: Peer): readonly TariffInForce[] {
    const { client } = this.world;
    for (let i = 0; i < client.countGateways(cluster); i++) {
      const { isUp, node } = client.gatewayOf(person, cluster, i);
      // A booting gateway answers nobody, and has not applied the decisions on its tariffs yet.
      if (!isUp || node.phase !== READY) continue;
      const tariffs = readTariffs(node, WALL_EPOCH_US + this.world.nowUs);
      if (tariffs.length > 0) return (this.tariffs[cluster] = tariffs);
    }
    return this.tariffs[cluster];
  }
}

/** Derives the tariffs from a gateway's ledger and decisions by the reader's clock, because the gateway's may be late. */
function readTariffs(node: Node, wallUs: number): readonly TariffInForce[] {
  const state = node.features.governance?.scopes.get(CLUSTER);
  const ledger = node.features.ledger;
  if (state === undefined || ledger === null || wallUs < state.inForce.untilWallUs) return tariffsOf(node);
  const { chain, charter } = state.archive;
  const { decided } = configure(findActiveEffects(chain, wallUs), node.given, charter.wallUs);
  return collectRecords(node.pure, ledger.documents.values(), [], decided!.tariffs).tariffs;
}
