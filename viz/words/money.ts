import type { TariffReport } from '../../sim/checks/money.ts';
import { formatSpan } from './clock.ts';
import { listOf } from './lists.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

/** Formats 1_234_500_000 millionths as `1,234.50`. */
export function formatMoney(micros: number): string {
  const cents = Math.round(Math.abs(micros) / 10_000);
  const sign = micros < 0 && cents > 0 ? '-' : '';
  return `${sign}${formatNumber(Math.floor(cents / 100))}.${String(cents % 100).padStart(2, '0')}`;
}

/** Formats a price exactly, with at least two decimals, e.g. `0.002`. */
function formatPrice(micros: number): string {
  const parts = String(micros % 1_000_000).padStart(6, '0');
  return `${formatNumber(Math.floor(micros / 1_000_000))}.${parts.replace(/0{1,4}$/, '')}`;
}

const SHORTEST_MONTH_US = 28 * 86_400e6;

/** Says how long one cluster's billing months last. Returns null for calendar months, or if there is only one. */
export function describeMonthLength(months: readonly { readonly fromUs: number }[]): string | null {
  if (months.length < 2) return null;
  const spanUs = months.at(-1)!.fromUs - months.at(-2)!.fromUs;
  if (spanUs >= SHORTEST_MONTH_US) return null;
  const seconds = Math.round(spanUs / 1e6);
  return `a month lasts ${seconds >= 60 && seconds < 600 ? `${seconds} s` : formatSpan(spanUs)} here`;
}

type Prices = Omit<TariffReport, 'cluster' | 'fromUs'>;

/** Lists a tariff's prices briefly. Those that it shares with `other` are left out, unless it shares all. */
export function summarisePrices(tariff: Prices, other: Prices | null, currency: string): string {
  const partsOf = ({ fixedMicros, lifelineRequests, blocks, storageMicros }: Prices): string[] => {
    const rates = blocks.map(({ microsPerThousand }) => formatPrice(microsPerThousand));
    return [
      `a monthly fee of ${formatPrice(fixedMicros)} ${currency}`,
      `${counted(lifelineRequests, 'free answer')} a day`,
      `${rates.join(' then ') || '0.00'} ${currency} per thousand tokens`,
      storageMicros === null
        ? 'free storage'
        : `${formatPrice(storageMicros)} ${currency} per thousand MiB-hours`,
    ];
  };
  const parts = partsOf(tariff);
  const shared = other === null ? ['free storage'] : partsOf(other);
  const own = parts.filter((part) => !shared.includes(part));
  return listOf(own.length > 0 ? own : parts);
}

export function describePrices(tariff: Prices, currency: string): string {
  const { fixedMicros, lifelineRequests, blocks, storageMicros } = tariff;
  const priced = blocks.map(({ upToTokens, microsPerThousand }, i) => {
    const where =
      i < blocks.length - 1
        ? ` up to ${formatNumber(upToTokens)} tokens a month`
        : i > 0
          ? ' after that'
          : '';
    return `${formatPrice(microsPerThousand)} ${currency}${where}`;
  });
  const more =
    priced.length === 0
      ? 'Further use is free'
      : `Further use costs, per thousand tokens beyond any prepaid ones, ${priced.join(', ')}`;
  const stored =
    storageMicros === null
      ? ''
      : `. A thousand MiB-hours of pod storage cost ${formatPrice(storageMicros)} ${currency}`;
  const free = counted(lifelineRequests, 'answer');
  return `An account costs ${formatPrice(fixedMicros)} ${currency} a month and includes ${free} a day. ${more}${stored}.`;
}
