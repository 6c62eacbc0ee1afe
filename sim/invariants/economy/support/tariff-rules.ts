import type { Tariff } from '../../../../core/economy/ledger/documents.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import type { EffectiveTariff } from './accounts.ts';

const YEAR_US = 365 * 86_400_000_000;
const MILLION = 1_000_000n;

/** Returns the rule that a tariff breaks, or null. `before` lists the earlier tariffs in chronological order (R2-8). */
export function findBrokenRule(
  tariff: Tariff,
  before: readonly EffectiveTariff[],
  { lifelineRequests, tariffNoticeUs, tariffRisePpm, billingMonthUs }: Parameters,
): string | null {
  const { blocks, renewalPpm, jobsPpm, levyPpm, fromWallUs, noticeUs, currency } = tariff;
  if (tariff.lifelineRequests < lifelineRequests) return 'it has too few free requests';
  if (renewalPpm + jobsPpm + levyPpm > 1_000_000) return 'its set-asides exceed the income';
  const isFalling = blocks.some(({ microsPerThousand }, i) => microsPerThousand < priceOf(blocks[i - 1]));
  const ends = blocks.slice(0, -1).map(({ upToTokens }) => upToTokens);
  if (isFalling || ends.some((end, i) => i > 0 && end <= ends[i - 1]))
    return 'its price falls as usage rises';
  if (before.length === 0) return null;
  const last = before[before.length - 1];
  if (currency !== last.tariff.currency) return 'it uses a different currency';
  if (fromWallUs <= last.fromWallUs) return 'it starts before the previous tariff';
  if (noticeUs < tariffNoticeUs) return 'it gives too little notice';
  const sinceWallUs = fromWallUs - (billingMonthUs === 0 ? YEAR_US : 12 * billingMonthUs);
  // The tariffs in force at any time during the preceding year.
  const ofYear = before.filter((_, i) => (before[i + 1]?.fromWallUs ?? Infinity) > sinceWallUs);
  const isTooMuch = (micros: number, earlier: number): boolean =>
    (BigInt(micros) - BigInt(earlier)) * MILLION > BigInt(earlier) * BigInt(tariffRisePpm);
  for (const { tariff: other } of ofYear) {
    if (tariff.lifelineRequests < other.lifelineRequests) return 'it has fewer free requests than before';
    if (isTooMuch(tariff.fixedMicros, other.fixedMicros)) return 'its fixed charge rises too much';
    const { storageMicros } = other;
    if (storageMicros !== null && isTooMuch(tariff.storageMicros ?? 0, storageMicros))
      return 'its storage price rises too much';
    const steps = [0, ...ends, ...other.blocks.slice(0, -1).map(({ upToTokens }) => upToTokens)];
    if (steps.some((tokens) => isTooMuch(priceAt(tariff, tokens), priceAt(other, tokens))))
      return 'its price rises too much';
  }
  return null;
}

function priceOf(block: Tariff['blocks'][number] | undefined): number {
  return block?.microsPerThousand ?? 0;
}

function priceAt({ blocks }: Tariff, tokens: number): number {
  return priceOf(blocks.slice(0, -1).find(({ upToTokens }) => tokens < upToTokens) ?? blocks.at(-1));
}
