/** The properties of a cluster's people that the input fixes. Every sample is keyed by the person. */
import { sumOf } from '../base/arithmetic.ts';
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import { randomRoot } from '../extensions/random.ts';
import { incomesOf } from '../people/economy/incomes.ts';
import type { ResolvedPayers } from '../scenario/economy/resolved-economy.ts';
import { cohortIndex, ranksOf, UNKNOWN_INCOME } from './cohorts.ts';
import { MICROS, type RunContext } from './context.ts';
import type { IncomeRecord } from './records.ts';
import type { UserGroup } from './user-group.ts';

/** Salts for random sampling. */
const INCOME = 1;
const APPETITE = 2;
const HABIT = 3;
const CLOSES = 4;
const WHEN = 5;
export const CHURN = 6;
export const ATTACHMENT = 7;

const WORDS = 4_294_967_296;
/** The number of levels of demand. People at one level want the same number of requests. */
const LEVELS = 64;
/** Greater than the largest number of people, so that a sample and an index fit into one sortable number. */
const INDEXES = 2_097_152;

/** The people of one group have consecutive indexes. */
export interface Span {
  readonly group: UserGroup;
  readonly from: number;
  readonly until: number;
  readonly spendsPpm: number;
  readonly worthMicros: number;
  /** The income at which an answer has that worth. */
  readonly averageIncomeMicros: number;
}

/** A person's half of the cluster by use, and by income: 1 for the lower, 2 for the upper, and 0 for an unknown income. */
export interface Halves {
  readonly useHalf: number;
  readonly incomeHalf: number;
}

export class Population {
  readonly count: number;
  readonly spans: Span[] = [];
  readonly groupNames: readonly string[];
  /** The keys of their random streams. */
  readonly keys: Int32Array;
  /** A member whose income is unknown behaves like one with the average income. */
  readonly incomeMicros: Float64Array;
  readonly hasBudget: Uint8Array;
  readonly level: Uint8Array;
  readonly cohort: Uint32Array;
  readonly useHalf: Uint8Array;
  readonly incomeHalf: Uint8Array;
  readonly neverPays: Uint8Array;
  /** The last month before the account is closed, or -1. */
  readonly lastMonth: Int16Array;
  readonly incomes: IncomeRecord;
  private readonly appetites: readonly number[];

  constructor(context: RunContext, cluster: string, people: ResolvedPayers, groups: readonly UserGroup[]) {
    const count = (this.count = sumOf(groups, ({ workload }) => workload.users));
    this.appetites = incomesOf(LEVELS, MICROS, context.settings.spreadPpm);
    this.groupNames = [...new Set(groups.map(({ name }) => name))];
    this.keys = new Int32Array(count);
    this.incomeMicros = new Float64Array(count);
    this.hasBudget = new Uint8Array(count).fill(1);
    this.level = new Uint8Array(count);
    this.useHalf = new Uint8Array(count);
    this.incomeHalf = new Uint8Array(count).fill(UNKNOWN_INCOME);
    this.neverPays = new Uint8Array(count);
    this.lastMonth = new Int16Array(count).fill(-1);
    const root = randomRoot(context.scenario.seed, 'subscribers');
    groups.forEach((group, number) =>
      this.addGroup(group, drawKeyed(root, keyOfName(cluster), number), people, context.settings.months),
    );
    const order = this.shuffle(0, count, INCOME);
    const sources = this.assignIncomes(order, people);
    const known = order.filter((i) => sources[i] !== 'unknown');
    // Quintiles of a minority would be mistaken for those of everyone.
    if (known.length > 0 && 2 * known.length < count) {
      sources.fill('unknown');
      context.warn(
        'few-incomes',
        `${cluster}, incomes`,
        `only ${known.length} of ${count} people have one, so there are no results by income; economy.people.inequality states a distribution for the others`,
      );
    }
    this.incomes = countSources(cluster, sources);
    this.cohort = this.assignCohorts(order.filter((i) => sources[i] !== 'unknown'));
  }

  /** Returns a uniform sample in [0, 1). */
  draw(i: number, what: number, month = 0): number {
    return drawKeyed(this.keys[i], what, month) / WORDS;
  }

  /** Divides a group's requests among its people, and returns one person's part at each level of demand. */
  shareDemand({ from, until }: Span, requests: number): number[] {
    let appetite = 0;
    for (let i = from; i < until; i++) appetite += this.appetites[this.level[i]];
    return this.appetites.map((one) => (appetite === 0 ? 0 : (requests * one) / appetite));
  }

  private addGroup(group: UserGroup, key: number, people: ResolvedPayers, months: number): void {
    const { users, traits = {} } = group.workload;
    const { spendsPpm, worthMicros, neverPpm, closesPpm } = { ...people, ...traits };
    const { averageIncomeMicros = people.incomeMicros } = traits;
    const from = this.spans.at(-1)?.until ?? 0;
    const until = from + users;
    this.spans.push({ group, from, until, spendsPpm, worthMicros, averageIncomeMicros });
    for (let i = from; i < until; i++) {
      this.keys[i] = drawKeyed(key, i - from, 0);
      this.neverPays[i] = Number(this.draw(i, HABIT) * MICROS < neverPpm);
      if (this.draw(i, CLOSES) * MICROS < closesPpm)
        this.lastMonth[i] = Math.floor(this.draw(i, WHEN) * months);
    }
    this.shuffle(from, until, APPETITE).forEach((i, rank) => {
      this.level[i] = Math.floor((LEVELS * (rank + 0.5)) / users);
    });
  }

  /** Returns a range of indexes in random order. */
  private shuffle(from: number, until: number, what: number): Float64Array {
    const packed = new Float64Array(until - from).map(
      (_, i) => this.draw(from + i, what) * WORDS * INDEXES + from + i,
    );
    // eslint-disable-next-line no-restricted-syntax -- Typed arrays sort numerically, and much faster without a comparator.
    return packed.sort().map((one) => one % INDEXES);
  }

  /** Takes incomes from the tables, and deals the others in `order` from the distribution of a group or the cluster. */
  private assignIncomes(order: Float64Array, people: ResolvedPayers): Source[] {
    const shared = { meanMicros: people.incomeMicros, inequalityPpm: people.inequalityPpm };
    const pools = new Map([['', { ...shared, people: [] as number[] }]]);
    const poolOf: (number[] | null)[] = [];
    const sources: Source[] = [];
    for (const { group, from, until, averageIncomeMicros } of this.spans) {
      const { members, traits: { income, incomes = 'assumed', hasNoDefaultBudget } = {} } = group.workload;
      if (income !== undefined && !pools.has(group.name)) pools.set(group.name, { ...income, people: [] });
      const pool = pools.get(income === undefined ? '' : group.name)!.people;
      for (let i = from; i < until; i++) {
        const given = members?.incomeMicros?.[i - from] ?? null;
        const isSampled = given === null && (members === undefined || incomes !== 'unknown');
        sources.push(given === null ? incomes : 'table');
        poolOf.push(isSampled ? pool : null);
        this.incomeMicros[i] = given ?? averageIncomeMicros;
        if (sources[i] === 'unknown' && hasNoDefaultBudget === true) this.hasBudget[i] = 0;
      }
    }
    for (const i of order) poolOf[i]?.push(i);
    for (const { people: dealt, meanMicros, inequalityPpm } of pools.values())
      incomesOf(dealt.length, meanMicros, inequalityPpm).forEach((micros, rank) => {
        this.incomeMicros[dealt[rank]] = micros;
      });
    return sources;
  }

  /** `known` are the people with an income. Their order is random, so that the order of a table cannot break ties. */
  private assignCohorts(known: Float64Array): Uint32Array {
    const byIncome = new Uint8Array(this.count).fill(UNKNOWN_INCOME);
    [...known]
      .sort((a, b) => this.incomeMicros[a] - this.incomeMicros[b])
      .forEach((i, rank) => {
        byIncome[i] = 1 + Math.floor((5 * rank) / known.length);
        this.incomeHalf[i] = 1 + Math.floor((2 * rank) / known.length);
      });
    const rates = new Float64Array(this.count);
    for (const span of this.spans) {
      const { members } = span.group.workload;
      const byLevel = this.shareDemand(span, 1 / span.group.meanGapUs);
      for (let i = span.from; i < span.until; i++)
        rates[i] = members ? members.requests[i - span.from] / members.periodUs : byLevel[this.level[i]];
    }
    const ranks = ranksOf(rates);
    const byUse = ranks.map((rank) => Math.floor((5 * rank) / this.count));
    this.useHalf.set(ranks.map((rank) => 1 + Math.floor((2 * rank) / this.count)));
    const cohort = new Uint32Array(this.count);
    for (const { group, from, until } of this.spans) {
      const named = this.groupNames.indexOf(group.name);
      for (let i = from; i < until; i++) cohort[i] = cohortIndex(named, byIncome[i], byUse[i]);
    }
    return cohort;
  }
}

type Source = Exclude<IncomeRecord['source'], 'mixed'>;

function countSources(cluster: string, sources: readonly Source[]): IncomeRecord {
  const counts = { table: 0, stated: 0, assumed: 0, unknown: 0 };
  for (const source of sources) counts[source]++;
  const { table: fromTable, ...others } = counts;
  const used = (['table', 'stated', 'assumed'] as const).filter((source) => counts[source] > 0);
  const source = used.length > 1 ? 'mixed' : (used.at(0) ?? 'unknown');
  return { cluster, source, people: sources.length, fromTable, ...others };
}
