import { HOUR_US } from '../../kernel/time.ts';
import type { Parameters } from '../../schema/parameters.ts';
import { addCost, shareOf, type Cost } from './amounts.ts';
import type { Tariff } from '../ledger/documents.ts';
import { because, type Reason } from '../../wording/reason.ts';

/** The fields of a tariff that determine a month's bill and how it is booked. */
export type TariffTerms = Pick<
  Tariff,
  'fixedMicros' | 'lifelineRequests' | 'blocks' | 'renewalPpm' | 'jobsPpm' | 'levyPpm'
>;

/** A tariff and its effective start time. It applies until a later tariff starts. */
export interface TariffInForce {
  readonly name: string;
  readonly tariff: Tariff;
  readonly fromWallUs: number;
}

/** Returns the tariff that applies at a time. `tariffs` must be sorted by start time. */
export function findTariff(tariffs: readonly TariffInForce[], wallUs: number): Tariff | null {
  return tariffs.findLast(({ fromWallUs }) => fromWallUs <= wallUs)?.tariff ?? null;
}

/** Adds the tiered price of `tokens` to `cost`, given that `after` tokens were already metered this month (R2-8). */
export function chargeTokens(cost: Cost, { blocks }: TariffTerms, after: number, tokens: number): Cost {
  let sum = cost;
  let from = after;
  for (let i = 0; i < blocks.length; i++) {
    const { upToTokens, microsPerThousand } = blocks[i];
    const end = i === blocks.length - 1 ? after + tokens : Math.min(upToTokens, after + tokens);
    if (end <= from) continue;
    sum = addCost(sum, end - from, microsPerThousand);
    from = end;
  }
  return sum;
}

function priceAfter({ blocks }: Tariff, tokens: number): number {
  const block = blocks.find(({ upToTokens }) => tokens < upToTokens) ?? blocks.at(-1);
  return block?.microsPerThousand ?? 0;
}

type Limits = Pick<Parameters, 'tariffNoticeUs' | 'tariffRisePpm' | 'lifelineRequests' | 'billingMonthUs'>;

/**
 * Validates a tariff against the limits and the earlier tariffs. Returns the error, or null. Only aggregate simulations
 * set `mayFall`, which allows a block to cost less than the one before.
 */
export function findTariffError(
  tariff: Tariff,
  before: readonly TariffInForce[],
  limits: Limits,
  mayFall = false,
): Reason | null {
  const { blocks, renewalPpm, jobsPpm, levyPpm, lifelineRequests, fromWallUs, noticeUs, currency } = tariff;
  if (lifelineRequests < limits.lifelineRequests)
    return because('lifeline-too-small', limits.lifelineRequests);
  const isRising = blocks.every(({ upToTokens, microsPerThousand }, i) => {
    if (i === 0) return true;
    const last = blocks[i - 1];
    const isLonger = i === blocks.length - 1 || upToTokens > last.upToTokens;
    return isLonger && (mayFall || microsPerThousand >= last.microsPerThousand);
  });
  if (!isRising) return because('tariff-block-order');
  if (renewalPpm + jobsPpm + levyPpm > 1_000_000) return because('reserves-exceed-income');
  const last = before.at(-1);
  if (last === undefined) return null;
  if (currency !== last.tariff.currency) return because('other-currency', last.tariff.currency);
  if (fromWallUs <= last.fromWallUs) return because('later-tariff');
  if (noticeUs < limits.tariffNoticeUs)
    return because('tariff-notice-hours', limits.tariffNoticeUs / HOUR_US);
  const yearUs = limits.billingMonthUs === 0 ? 365 * 24 * HOUR_US : 12 * limits.billingMonthUs;
  const yearAgo = before.findLastIndex((one) => one.fromWallUs <= fromWallUs - yearUs);
  for (const one of before.slice(Math.max(0, yearAgo))) {
    const error = findRise(tariff, one.tariff, limits.tariffRisePpm);
    if (error !== null) return error;
  }
  return null;
}

/** Returns an error if a price rises by more than `risePpm` over an earlier tariff, or the lifeline shrinks. */
function findRise(tariff: Tariff, before: Tariff, risePpm: number): Reason | null {
  const mostAfter = (micros: number): number => micros + shareOf(micros, risePpm);
  const mostFixed = mostAfter(before.fixedMicros);
  if (tariff.fixedMicros > mostFixed) return because('fixed-charge-limit', because('micros', mostFixed));
  if (tariff.lifelineRequests < before.lifelineRequests)
    return because('lifeline-reduced', before.lifelineRequests);
  const { storageMicros } = before;
  if (storageMicros !== null && (tariff.storageMicros ?? 0) > mostAfter(storageMicros))
    return because('storage-price-limit', because('micros', mostAfter(storageMicros)));
  const ends = [tariff, before].flatMap(({ blocks }) =>
    blocks.slice(0, -1).map(({ upToTokens }) => upToTokens),
  );
  for (const tokens of [0, ...ends]) {
    const most = mostAfter(priceAfter(before, tokens));
    if (priceAfter(tariff, tokens) > most)
      return because('token-price-limit', tokens, because('micros', most));
  }
  return null;
}
