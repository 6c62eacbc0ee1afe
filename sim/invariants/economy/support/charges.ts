import type { Subscription, Tariff, UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import type { EffectiveTariff } from './accounts.ts';

/** One subscriber's charge for one month. */
export interface Charge {
  /** The tariff in force at the start of the month. */
  readonly tariff: Tariff;
  /** When the subscriber's month began. */
  readonly fromWallUs: number;
  /** The usage charge, in billionths of the currency. */
  readonly thousandths: number;
}

/**
 * Recomputes monthly charges independently of the core: the fixed charge, plus tokens beyond lifelines and prepaid
 * tokens (R2-2, R2-8). Requires a scenario that sets the lengths of the billing day and month.
 */
export function chargesOf(
  { billingDayUs, billingMonthUs }: Pick<Parameters, 'billingDayUs' | 'billingMonthUs'>,
  tariffs: readonly EffectiveTariff[],
  subscriptions: readonly Subscription[],
  uses: readonly UsageRecord[],
  untilWallUs: number,
): Charge[] {
  if (tariffs.length === 0 || subscriptions.length === 0) return [];
  const monthOf = (wallUs: number): number => Math.floor(wallUs / billingMonthUs);
  const begins = [...subscriptions, ...tariffs].map(({ fromWallUs }) => fromWallUs);
  const byMonth = new Map<number, UsageRecord[]>();
  for (const use of uses) {
    const ofMonth = byMonth.get(monthOf(use.wallUs));
    if (ofMonth === undefined) byMonth.set(monthOf(use.wallUs), [use]);
    else ofMonth.push(use);
  }
  const charges: Charge[] = [];
  for (let month = monthOf(Math.min(...begins)); month <= monthOf(untilWallUs); month++) {
    const startUs = month * billingMonthUs;
    const changes = begins.filter((wallUs) => wallUs > startUs && wallUs < startUs + billingMonthUs);
    const firstUs = [startUs, ...changes.sort((left, right) => left - right)].find(
      (wallUs) => lastOf(tariffs, wallUs) !== undefined && isCharged(termsAt(subscriptions, wallUs)),
    );
    if (firstUs === undefined) continue;
    charges.push({
      tariff: lastOf(tariffs, firstUs)!.tariff,
      fromWallUs: firstUs,
      thousandths: chargeTokens(billingDayUs, tariffs, subscriptions, byMonth.get(month) ?? []),
    });
  }
  return charges;
}

/** Returns the total charge, rounded up to whole millionths of the currency. */
export function microsOf({ tariff, thousandths }: Charge): number {
  return tariff.fixedMicros + Math.ceil(thousandths / 1_000);
}

function lastOf<T extends { readonly fromWallUs: number }>(all: readonly T[], wallUs: number): T | undefined {
  return all.findLast(({ fromWallUs }) => fromWallUs <= wallUs);
}

function termsAt(subscriptions: readonly Subscription[], wallUs: number): Subscription | undefined {
  const last = lastOf(subscriptions, wallUs);
  return last !== undefined && wallUs < last.untilWallUs ? last : undefined;
}

/** A subscription of one microsecond marks the end of an account, and costs nothing. */
function isCharged(terms: Subscription | undefined): boolean {
  return terms !== undefined && terms.untilWallUs - terms.fromWallUs > 1;
}

function chargeTokens(
  dayUs: number,
  tariffs: readonly EffectiveTariff[],
  subscriptions: readonly Subscription[],
  uses: readonly UsageRecord[],
): number {
  const lifelines = new Map<number, number>();
  let prepaid = 0;
  let metered = 0;
  let thousandths = 0;
  const inOrder = uses.toSorted((left, right) => left.wallUs - right.wallUs || (left.id < right.id ? -1 : 1));
  for (const { wallUs, contextTokens, generatedTokens, mibHours } of inOrder) {
    const tariff = lastOf(tariffs, wallUs)?.tariff;
    const terms = termsAt(subscriptions, wallUs);
    const tokens = contextTokens + generatedTokens;
    if (tariff === undefined || terms === undefined) continue;
    thousandths += (mibHours ?? 0) * (tariff.storageMicros ?? 0);
    if (tokens === 0) continue;
    const day = Math.floor(wallUs / dayUs);
    const free = lifelines.get(day) ?? 0;
    if (free < tariff.lifelineRequests) {
      lifelines.set(day, free + 1);
      continue;
    }
    const covered = Math.min(tokens, Math.max(0, terms.prepaidTokens - prepaid));
    prepaid += covered;
    const before = metered;
    metered += tokens - covered;
    thousandths += priceUpTo(tariff, metered) - priceUpTo(tariff, before);
  }
  return thousandths;
}

/** Returns the price of the first `tokens` tokens of a month, in billionths of the currency. */
function priceUpTo({ blocks }: Tariff, tokens: number): number {
  let sum = 0;
  let from = 0;
  blocks.forEach(({ upToTokens, microsPerThousand }, i) => {
    const end = i === blocks.length - 1 ? tokens : Math.min(tokens, upToTokens);
    if (end > from) sum += (end - from) * microsPerThousand;
    from = Math.max(from, end);
  });
  return sum;
}
