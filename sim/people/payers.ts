import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import { smallestCoinOf } from '../../core/economy/billing/currencies.ts';
import { nameOfRequest, nameOfStream } from '../../core/economy/ledger/names.ts';
import { findTariff, type TariffInForce } from '../../core/economy/billing/tariffs.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { EXPONENTIAL_PPM } from '../engine/exponential.ts';
import { drawKeyed, valueAtQuantile } from '../engine/seeds.ts';
import type { ResolvedEconomy, ResolvedPayers } from '../scenario/resolved-economy.ts';
import type { World } from '../world/world.ts';
import { incomesOf } from './incomes.ts';
import { Payer, type Habit } from './payer.ts';
import type { UserRequest } from './users.ts';

/** What draws are for. */
const ACCOUNT = 1;
const INCOME = 2;
const HABIT = 3;
const CLOSES = 5;
const WHEN = 6;
const SAYS_SO = 7;

const MILLION = 1_000_000;

/** A request that was not made. */
export interface Forgone {
  readonly user: Peer;
  readonly atUs: number;
  /** What it would have cost. */
  readonly micros: number;
  /** It was not worth that to whoever would have asked; or it was, but there is no money for it. */
  readonly why: 'too dear' | 'no money';
}

/** People with an account, in clusters where people pay for answers. */
export class Payers {
  readonly forgone: Forgone[] = [];
  private readonly world: World;
  private readonly byUser = new Map<Peer, Payer>();
  /** By cluster, the tariffs that its gateways have shown last. */
  private readonly tariffs: (readonly TariffInForce[])[];
  /** A cache for `useIdsOf`. */
  private readonly useIds = new WeakMap<RequestSpec, readonly string[]>();

  constructor(world: World) {
    this.world = world;
    this.tariffs = world.scenario.clusters.map(() => []);
    world.scenario.clusters.forEach(({ economy }, cluster) => {
      if (economy === undefined) return;
      const arePodsPriced = economy.tariffs.some(({ storageMicros }) => storageMicros !== undefined);
      this.add(
        [
          ...world.users.in(cluster),
          ...world.owners.in(cluster),
          ...(arePodsPriced ? world.podOwners.in(cluster) : []),
        ],
        economy,
      );
    });
  }

  /** How much somebody earns is drawn among all of a cluster; all else by the name. */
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

  private habitOf(user: Peer, { neverPpm, latePpm }: ResolvedPayers): Habit {
    const place = this.draw(user, HABIT);
    if (place < neverPpm) return 'never';
    return place < neverPpm + latePpm ? 'late' : 'in time';
  }

  /** When somebody closes its account; null: it does not. */
  closesUs(user: Peer, { closesPpm }: ResolvedPayers): number | null {
    if (this.draw(user, CLOSES) >= closesPpm) return null;
    return 1 + Math.floor((this.draw(user, WHEN) * this.world.scenario.durationUs) / MILLION);
  }

  /** Whether somebody who closes its account says so when it opens it. */
  namesEndAhead(user: Peer): boolean {
    return this.draw(user, SAYS_SO) < MILLION / 2;
  }

  /** Whether somebody is asked for an account where it has none, or has closed it by the end. */
  mayLackAccount(user: Peer, cluster: number): boolean {
    const { economy } = this.world.scenario.clusters[cluster];
    return economy !== undefined && (!this.byUser.has(user) || this.closesUs(user, economy.people) !== null);
  }

  /** Less than a million. */
  private draw(user: Peer, what: number): number {
    const { roots } = this.world;
    return (drawKeyed(roots.users, this.world.keyOf(user), what) * MILLION) / 4294967296;
  }

  /** Those of a cluster. */
  in(cluster: number): Payer[] {
    const { users, owners, podOwners } = this.world;
    return [...users.in(cluster), ...owners.in(cluster), ...podOwners.in(cluster)].flatMap(
      (user) => this.byUser.get(user) ?? [],
    );
  }

  /**
   * Whether somebody asks for an answer at its price: it has to be worth that, and there must be money for it. To who earns more it is worth
   * more.
   * @param draw a word of chance
   */
  asks(user: Peer, cluster: number, want: RequestSpec, draw: () => number): boolean {
    const payer = this.byUser.get(user);
    if (payer === undefined) return true;
    const { scenario, nowUs } = this.world;
    const tariff = findTariff(this.tariffsOf(cluster, user), WALL_EPOCH_US + nowUs);
    if (tariff === null) return true;
    const tokens = want.contextTokens + want.maxTokens;
    const micros = payer.priceOf(tokens, tariff, scenario.parameters, WALL_EPOCH_US + nowUs);
    const { worthMicros, incomeMicros } = scenario.clusters[cluster].economy!.people;
    const worth =
      (worthMicros * (payer.incomeMicros / incomeMicros) * valueAtQuantile(EXPONENTIAL_PPM, draw())) /
      MILLION;
    if (micros === 0 || (micros <= worth && payer.canSpend(micros, tariff))) return true;
    this.forgone.push({ user, atUs: nowUs, micros, why: micros > worth ? 'too dear' : 'no money' });
    return false;
  }

  /** Who has been answered counts along. */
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
    return smallestCoinOf(currency);
  }

  /** What is in force, as a gateway shows it to whoever looks; while all are down, as one did last. */
  tariffsOf(cluster: number, person: Peer): readonly TariffInForce[] {
    const { client } = this.world;
    for (let i = 0; i < client.countGateways(cluster); i++) {
      const { isUp, node } = client.gatewayOf(person, cluster, i);
      const { tariffs } = recordsOf(node);
      if (isUp && tariffs.length > 0) return (this.tariffs[cluster] = tariffs);
    }
    return this.tariffs[cluster];
  }
}
