import type { Tariff } from '../../../../core/economy/ledger/documents.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import type { Begun } from './accounts.ts';

const YEAR_US = 365 * 86_400_000_000;
const MILLION = 1_000_000n;

/** R2-8: which rule a tariff breaks that follows these, in order of time; null: none. */
export function findBrokenRule(
  tariff: Tariff,
  before: readonly Begun[],
  { lifelineRequests, tariffNoticeUs, tariffRisePpm, billingMonthUs }: Parameters,
): string | null {
  const { blocks, renewalPpm, jobsPpm, levyPpm, fromWallUs, noticeUs, currency } = tariff;
  if (tariff.lifelineRequests < lifelineRequests) return 'it leaves too few requests free';
  if (renewalPpm + jobsPpm + levyPpm > 1_000_000) return 'it sets more aside than comes in';
  const isFalling = blocks.some(({ microsPerThousand }, i) => microsPerThousand < priceOf(blocks[i - 1]));
  const ends = blocks.slice(0, -1).map(({ upToTokens }) => upToTokens);
  if (isFalling || ends.some((end, i) => i > 0 && end <= ends[i - 1]))
    return 'who uses more would pay less for it';
  if (before.length === 0) return null;
  const last = before[before.length - 1];
  if (currency !== last.tariff.currency) return 'it is in other money';
  if (fromWallUs <= last.fromWallUs) return 'it comes before another one';
  if (noticeUs < tariffNoticeUs) return 'it gives too little notice';
  const sinceWallUs = fromWallUs - (billingMonthUs === 0 ? YEAR_US : 12 * billingMonthUs);
  // Whatever was in force at any time of the year before.
  const ofYear = before.filter((_, i) => (before[i + 1]?.fromWallUs ?? Infinity) > sinceWallUs);
  const isTooMuch = (micros: number, earlier: number): boolean =>
    (BigInt(micros) - BigInt(earlier)) * MILLION > BigInt(earlier) * BigInt(tariffRisePpm);
  for (const { tariff: other } of ofYear) {
    if (tariff.lifelineRequests < other.lifelineRequests) return 'fewer requests are free than before';
    if (isTooMuch(tariff.fixedMicros, other.fixedMicros)) return 'its fixed charge rises too much';
    const { storageMicros } = other;
    if (storageMicros !== null && isTooMuch(tariff.storageMicros ?? 0, storageMicros))
      return 'its price of pods rises too much';
    const steps = [0, ...ends, ...other.blocks.slice(0, -1).map(({ upToTokens }) => upToTokens)];
    if (steps.some((tokens) => isTooMuch(priceAt(tariff, tokens), priceAt(other, tokens))))
      return 'its price rises too much';
  }
  return null;
}

function priceOf(block: Tariff['blocks'][number] | undefined): number {
  return block?.microsPerThousand ?? 0;
}

/** Of the token after so many in a month. */
function priceAt({ blocks }: Tariff, tokens: number): number {
  return priceOf(blocks.slice(0, -1).find(({ upToTokens }) => tokens < upToTokens) ?? blocks.at(-1));
}
