import { HOUR_US, MINUTE_US, NEVER_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type { Economy, WrittenSpending, WrittenTariff } from './economy-schema.ts';
import { resolveMovingPrice } from './equal-revenue.ts';
import { checkInheritance, findPredecessors } from './inheritance.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { Money } from '../../../formats/money.ts';
import type {
  ResolvedEconomy,
  ResolvedPayers,
  ResolvedSpending,
  ResolvedTariff,
} from './resolved-economy.ts';
import type { Problems } from '../problems.ts';
import type { Item } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';
import { CURRENCY, DEFAULT_TARIFF } from '../../../formats/default-tariff.ts';
const FIRST_NAME = 'first';
const ALL_PPM = 1_000_000;
export const PREPAID_TOKENS = 20_000;
const PEOPLE: ResolvedPayers = {
  accountsPpm: ALL_PPM,
  incomeMicros: 2_000_000_000,
  inequalityPpm: 350_000,
  spendsPpm: 20_000,
  worthMicros: 100_000,
  latePpm: 100_000,
  neverPpm: 0,
  closesPpm: 0,
};

export function defaultEconomy(): ResolvedEconomy {
  const tariffs = [{ ...DEFAULT_TARIFF, name: 'first', fromUs: 0, announcedUs: 0 }];
  return { currency: CURRENCY, tariffs, prepaidTokens: PREPAID_TOKENS, people: PEOPLE, spending: [] };
}

/** Returns the economy of a cluster without an `economy` section, which charges nothing. */
export function freeEconomy(currency: string): ResolvedEconomy {
  const usual = defaultEconomy();
  const blocks = [{ ...usual.tariffs[0].blocks.at(-1)!, microsPerThousand: 0 }];
  const tariff = { ...usual.tariffs[0], name: 'free', fixedMicros: 0, lifelineRequests: 0, blocks };
  return { ...usual, currency, tariffs: [tariff] };
}

/** Upper bound on the time for an announced tariff to reach all nodes, including clock skew. */
const PROPAGATION_US = 10 * SECOND_US;

/** Default lengths of a billing day and month in scenarios that are shorter than a month. */
const SHORT_DAY_US = MINUTE_US;
const SHORT_MONTH_US = 5 * MINUTE_US;
const MONTH_US = 720 * HOUR_US;

/** Returns the default billing periods for a short scenario. Tariffs and arrears get one billing month of notice. */
export function defaultBilling(durationUs: number, { billingMonthUs = SHORT_MONTH_US }: Partial<Parameters>) {
  if (durationUs >= MONTH_US) return {};
  const noticeUs = billingMonthUs;
  return { billingDayUs: SHORT_DAY_US, billingMonthUs, tariffNoticeUs: noticeUs, arrearsNoticeUs: noticeUs };
}

/** The top-level `economy` section, or that of one cluster. */
interface Written {
  readonly place: SourcePath;
  readonly value: Economy;
}

/** Returns the economy of each cluster. A cluster's own values override the top-level values, and its lists are appended. */
export function resolveEconomy(
  forAll: Item<Economy> | null,
  { tariffNoticeUs, lifelineRequests }: Parameters,
  town: ResolveContext,
): Map<string, ResolvedEconomy> {
  const ground = { ...town, noticeUs: tariffNoticeUs + PROPAGATION_US, leastLifeline: lifelineRequests };
  const found = new Map<string, ResolvedEconomy>();
  for (const { name, place, value } of ground.clusters.values()) {
    const all: Written[] = [];
    if (forAll?.value) all.push({ place: forAll.place, value: forAll.value });
    if (value?.economy !== undefined) all.push({ place: place.at('economy'), value: value.economy });
    if (value === null || all.length === 0) continue;
    found.set(name, resolveOne(all, value.operators?.count ?? 1, ground));
  }
  return found;
}

/** The context for resolving tariffs. `noticeUs` is the minimum time from announcement to effect. */
interface TariffContext extends ResolveContext {
  readonly noticeUs: number;
  readonly leastLifeline: number;
}

function resolveOne(all: readonly Written[], operators: number, ground: TariffContext): ResolvedEconomy {
  const merged = Object.assign({}, ...all.map(({ value }) => value)) as Economy;
  const people = Object.assign({}, ...all.map(({ value }) => value.people)) as NonNullable<Economy['people']>;
  const tariffs = resolveTariffs(all, merged, ground);
  const currency = resolveCurrency(all, ground.problems);
  // Members from a table have their own incomes or none, unless the scenario states a distribution or a budget.
  const { members, users, traces } = all[all.length - 1].place.source.data;
  const needsIncome =
    members === undefined || (users ?? traces ?? people.inequality ?? people.spends) !== undefined;
  const amounts = {
    fixed: merged.fixed,
    blocks: merged.blocks,
    ...(needsIncome ? { 'people.income': people.income } : {}),
    'people.worth': people.worth,
  };
  const missing = Object.entries(amounts).flatMap(([key, value]) => (value === undefined ? [key] : []));
  if (currency !== CURRENCY && missing.length > 0)
    ground.problems.addOfKey(
      all[all.length - 1].place,
      `this economy is in ${currency}, but the default amounts are in ${CURRENCY}`,
      `${missing.join(', ')} in ${currency}`,
    );
  return {
    currency,
    tariffs,
    prepaidTokens: merged.prepaid ?? PREPAID_TOKENS,
    ...(merged.mistakes === undefined ? {} : { mistakesPpm: merged.mistakes }),
    ...(merged.cash === undefined ? {} : { cashMicros: merged.cash.micros }),
    people: {
      accountsPpm: people.accounts ?? PEOPLE.accountsPpm,
      incomeMicros: people.income?.micros ?? PEOPLE.incomeMicros,
      inequalityPpm: people.inequality ?? PEOPLE.inequalityPpm,
      spendsPpm: people.spends ?? PEOPLE.spendsPpm,
      worthMicros: people.worth?.micros ?? PEOPLE.worthMicros,
      latePpm: people.late ?? PEOPLE.latePpm,
      neverPpm: people.never ?? PEOPLE.neverPpm,
      closesPpm: people.close ?? PEOPLE.closesPpm,
    },
    spending: all.flatMap(({ place, value }) =>
      (value.spending ?? []).map((spending, i) =>
        resolveSpending(spending, place.at('spending', i), operators, ground),
      ),
    ),
  };
}

/** Checks that all amounts in a cluster use one currency, because the simulator has no exchange rates. */
export function resolveCurrency(all: readonly Written[], problems: Problems): string {
  let currency: string | null = null;
  const look = (place: SourcePath, value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    if ('currency' in value && 'micros' in value) {
      const { currency: found } = value as Money;
      currency ??= found;
      if (found !== currency)
        problems.add(place, `an amount in ${found}`, `${currency}, like the cluster's other amounts`);
      return;
    }
    for (const [key, item] of Object.entries(value))
      look(place.at(Array.isArray(value) ? Number(key) : key), item);
  };
  for (const { place, value } of all) look(place, value);
  return currency ?? CURRENCY;
}

function resolveTariffs(all: readonly Written[], merged: Economy, ground: TariffContext): ResolvedTariff[] {
  const { place } = all[all.length - 1];
  const later = all
    .flatMap(({ place, value }) =>
      Object.entries(value.tariffs ?? {}).map(([name, written]) => ({
        name,
        written,
        place: place.at('tariffs', name),
      })),
    )
    .sort((left, right) => left.written.from - right.written.from);
  const first: ResolvedTariff = {
    ...DEFAULT_TARIFF,
    ...readTariff(merged),
    name: FIRST_NAME,
    fromUs: 0,
    announcedUs: 0,
  };
  checkTariff(first, merged, place, ground);
  // Nodes would reject such an initial tariff and bill nothing. Later tariffs may be invalid, to test their rejection.
  if (first.lifelineRequests < ground.leastLifeline)
    ground.problems.add(
      all.findLast(({ value }) => value.lifeline !== undefined)?.place.at('lifeline') ?? place,
      `a lifeline of ${first.lifelineRequests} requests a day`,
      `at least ${ground.leastLifeline}, or a lower lifelineRequests parameter`,
    );
  const falls = first.blocks.some(
    (block, i, all) => i > 0 && block.microsPerThousand < all[i - 1].microsPerThousand,
  );
  if (falls && !ground.problems.isAggregate)
    ground.problems.add(place, 'a block that costs less than the one before', 'prices that do not fall');
  const tariffs = [first];
  for (const { name, written, place } of later) {
    const { from: fromUs, announced: announcedUs = Math.max(0, fromUs - ground.noticeUs) } = written;
    const predecessors = findPredecessors(tariffs, fromUs);
    const tariff = { ...predecessors[0], ...readTariff(written), name, fromUs, announcedUs };
    delete tariff.equalRevenue;
    checkTariff(tariff, written, place, ground);
    if (tariffs.some((other) => other.name === name))
      ground.problems.addOfKey(place, `${name} is defined twice`, 'each name once');
    if (written.equalRevenue !== undefined)
      tariff.equalRevenue = resolveMovingPrice(
        written.equalRevenue,
        tariff,
        place.at('equalRevenue'),
        ground.problems,
      );
    checkInheritance(predecessors, tariff, written, place, ground.problems);
    tariffs.push(tariff);
  }
  return tariffs;
}

export function readTariff({
  fixed,
  lifeline,
  blocks,
  renewal,
  jobs,
  levy,
  storage,
}: WrittenTariff): Partial<ResolvedTariff> {
  return {
    ...(fixed === undefined ? {} : { fixedMicros: fixed.micros }),
    ...(lifeline === undefined ? {} : { lifelineRequests: lifeline }),
    ...(blocks === undefined
      ? {}
      : {
          blocks: blocks.map(({ upTo = NEVER_US, price }) => ({
            upToTokens: upTo,
            microsPerThousand: price.micros,
          })),
        }),
    ...(renewal === undefined ? {} : { renewalPpm: renewal }),
    ...(jobs === undefined ? {} : { jobsPpm: jobs }),
    ...(levy === undefined ? {} : { levyPpm: levy }),
    ...(storage === undefined ? {} : { storageMicros: storage.micros }),
  };
}

function checkTariff(
  { name, renewalPpm, jobsPpm, levyPpm, fromUs, announcedUs }: ResolvedTariff,
  written: WrittenTariff,
  place: SourcePath,
  { problems, durationUs, noticeUs }: TariffContext,
): void {
  const sharesPpm = renewalPpm + jobsPpm + levyPpm;
  if (sharesPpm > ALL_PPM)
    problems.add(
      place,
      `renewal, jobs and levy are ${sharesPpm / 10_000}% of the income`,
      'at most 100% in total',
    );
  checkBlocks(written, place, problems);
  if (fromUs >= durationUs)
    problems.add(
      place.at('from'),
      'this time is not before the end of the run',
      `a time before ${formatDuration(durationUs)}`,
    );
  if (name !== FIRST_NAME && announcedUs + noticeUs > fromUs)
    problems.add(
      place.at('from'),
      `the tariff starts ${formatDuration(fromUs - announcedUs)} after it is announced`,
      `at least ${formatDuration(noticeUs)} (the tariffNotice parameter plus ${formatDuration(PROPAGATION_US)} to reach all nodes)`,
    );
}

export function checkBlocks({ blocks = [] }: WrittenTariff, place: SourcePath, problems: Problems): void {
  blocks.forEach(({ upTo = NEVER_US }, i) => {
    const isLast = i === blocks.length - 1;
    const at = place.at('blocks', i);
    if (isLast && upTo !== NEVER_US)
      problems.add(at, 'the last block has an upper limit', 'no upTo on the last block');
    if (!isLast && upTo === NEVER_US) problems.add(at, 'only the last block may be unlimited', 'upTo');
    if (i > 0 && upTo <= (blocks[i - 1].upTo ?? NEVER_US) && upTo !== NEVER_US)
      problems.add(at, `a block up to ${upTo}`, 'a higher upTo than the previous block');
  });
}

function resolveSpending(
  { at, every, until, for: purpose, amount, share, price, to, import: isImport, fair, by }: WrittenSpending,
  place: SourcePath,
  operators: number,
  { problems, durationUs }: ResolveContext,
): ResolvedSpending {
  const given = [amount, share, price].filter((one) => one !== undefined);
  if (given.length !== 1)
    problems.add(
      place,
      given.length === 0 ? 'this payment has no amount' : 'this payment has several amounts',
      'exactly one of amount, share and price',
    );
  if (at >= durationUs)
    problems.add(
      place.at('at'),
      'this time is not before the end of the run',
      `a time before ${formatDuration(durationUs)}`,
    );
  if (until !== undefined && every === undefined)
    problems.addOfKey(place.at('until'), 'this payment does not repeat', '"every" as well');
  if (until !== undefined && until < at)
    problems.add(place.at('until'), 'the payment ends before it starts', `${formatDuration(at)} or later`);
  const note = `spending: the first payment to ${to ?? purpose} covers the whole run before ${formatDuration(at)}; with "until", it covers one interval`;
  if (
    amount === undefined &&
    until === undefined &&
    at >= 2 * (every ?? Infinity) &&
    !problems.notes.includes(note)
  )
    problems.notes.push(note);
  const unknown = by?.find((number) => number > operators);
  if (unknown !== undefined)
    problems.add(place.at('by'), `there is no operator ${unknown}`, `a number from 1 to ${operators}`);
  return {
    atUs: at,
    everyUs: every ?? null,
    ...(until === undefined ? {} : { untilUs: until }),
    purpose,
    micros: amount?.micros ?? null,
    sharePpm: share ?? 0,
    payee: to ?? purpose,
    isImport: isImport ?? false,
    fairMicros: fair?.micros ?? null,
    signers: by ?? null,
    ...(price === undefined ? {} : { microsPerThousand: price.micros }),
  };
}
