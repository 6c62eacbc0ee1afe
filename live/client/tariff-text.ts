/** Parses and formats tariffs. Options and files use the keys of `economy` in scenarios. */
import { MAX_BLOCKS, type Tariff } from '../../core/economy/ledger/documents.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { CURRENCY_CODE, splitAmount } from '../../formats/amounts.ts';
import { readCount } from '../../formats/numbers.ts';
import { CURRENCY, DEFAULT_TARIFF } from '../../formats/default-tariff.ts';
import { parseQuantity, SHARE } from '../../formats/units.ts';
import { groupDigits, readAmount, formatAmount } from './amount-text.ts';

/** The requested tariff terms. Omitted terms keep their current values. */
export interface TariffInput {
  readonly currency?: string;
  readonly fixed?: string;
  readonly lifeline?: string;
  /** Price blocks such as `100000=0.002EUR`, which applies up to 100,000 tokens. The last block has only a price. */
  readonly block?: readonly string[];
  readonly storage?: string;
  readonly renewal?: string;
  readonly jobs?: string;
  readonly levy?: string;
  readonly from?: string;
  /** `file:line` of each term that comes from a file; for blocks, of each block. */
  readonly places?: Readonly<Record<string, readonly string[]>>;
}

export type Prices = Omit<Tariff, 'genesis' | 'signatures' | 'fromWallUs' | 'noticeUs'>;

export const TERMS = [
  'currency',
  'fixed',
  'lifeline',
  'block',
  'storage',
  'renewal',
  'jobs',
  'levy',
  'from',
] as const;
type Term = (typeof TERMS)[number];

const MAX_LIFELINE = 100_000;
export const MAX_TOKENS = 999_999_999_999;

export function mergeTariffOptions(written: TariffInput, typed: TariffInput): TariffInput {
  const places = Object.entries(written.places ?? {}).filter(([term]) => typed[term as Term] === undefined);
  return { ...written, ...typed, places: Object.fromEntries(places) };
}

/** Runs `read`. If it throws, adds the term's origin (an option, or a file and line) to the message. */
export function readTerm<T>({ places }: TariffInput, term: Term, read: () => T, index = 0): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const place = places?.[term]?.[index];
    const flag = term === 'jobs' ? '--local-jobs' : `--${term}`;
    throw new RangeError(`${place === undefined ? flag : `${place}: ${term}`} ${error.message}`, {
      cause: error,
    });
  }
}

/** Reads a cluster's first tariff. The defaults are in euros, so other currencies need explicit prices. */
export function readFirstPrices(wanted: TariffInput): Prices {
  const { fixed, block = [], storage } = wanted;
  const named = [fixed, ...block.map((one) => one.split('=').at(-1)), storage]
    .map((text) => splitAmount(text ?? '').currency)
    .find((code) => CURRENCY_CODE.test(code));
  const prices = readPrices(wanted, { ...DEFAULT_TARIFF, storageMicros: null, currency: named ?? CURRENCY });
  const missing = (['fixed', 'block'] as const).filter((term) => wanted[term] === undefined);
  if (prices.currency === CURRENCY || missing.length === 0) return prices;
  const asked = { fixed: 'the monthly charge (--fixed)', block: 'the price of a thousand tokens (--block)' };
  throw new RangeError(
    `the default prices are in ${CURRENCY}, so a first tariff in ${prices.currency} must state ${missing.map((term) => asked[term]).join(' and ')}`,
  );
}

/** Terms that `wanted` omits keep their values from `last`. Throws RangeError. */
export function readPrices(wanted: TariffInput, last: Prices): Prices {
  const read = <T>(term: Exclude<Term, 'block'>, before: T, parse: (text: string) => T): T => {
    const text = wanted[term];
    return text === undefined ? before : readTerm(wanted, term, () => parse(text));
  };
  const currency = read('currency', last.currency, (text) => readCurrency(text, last.currency));
  const amountOf = (text: string): number => readAmount(text, currency);
  const { block } = wanted;
  if (block !== undefined && block.length > MAX_BLOCKS)
    throw new RangeError(`a tariff has at most ${MAX_BLOCKS} blocks, and this one has ${block.length}`);
  const blocks = block?.map((text, i) =>
    readTerm(wanted, 'block', () => readBlock(text, i === block.length - 1, currency), i),
  );
  return {
    currency,
    fixedMicros: read('fixed', last.fixedMicros, amountOf),
    lifelineRequests: read('lifeline', last.lifelineRequests, (text) => readCount(text, 0, MAX_LIFELINE)),
    blocks: blocks ?? last.blocks,
    renewalPpm: read('renewal', last.renewalPpm, readShare),
    jobsPpm: read('jobs', last.jobsPpm, readShare),
    levyPpm: read('levy', last.levyPpm, readShare),
    storageMicros: read('storage', last.storageMicros, amountOf),
  };
}

/** The cluster's current currency is always valid, even if it has no three-letter code. */
function readCurrency(text: string, current: string): string {
  const code = text.normalize('NFKC').trim().toUpperCase();
  if (CURRENCY_CODE.test(code) || code === current) return code;
  throw new RangeError(`${text}: expected a three-letter code, e.g. EUR or JPY`);
}

function readShare(text: string): number {
  const [, number = ''] = /^(.+?)\s*%$/.exec(text.trim()) ?? [];
  const ppm = parseQuantity(SHARE, `${number.replace(',', '.')}%`);
  if (ppm !== null && ppm <= 1_000_000) return ppm;
  throw new RangeError(`${text}: ${SHARE.expected} is expected, at most 100%`);
}

function readBlock(text: string, isLast: boolean, currency: string): Tariff['blocks'][number] {
  const [, upTo, price = ''] = /^(?:([^=]*)=)?(.*)$/s.exec(text)!;
  if ((upTo === undefined) !== isLast)
    throw new RangeError(
      isLast
        ? `${text}: the last block has no limit: give only its price, e.g. 0.004${currency}`
        : `${text}: expected a monthly token limit and a price, e.g. 100000=0.002${currency}`,
    );
  const upToTokens = upTo === undefined ? NEVER_US : readCount(upTo, 1, MAX_TOKENS);
  return { upToTokens, microsPerThousand: readAmount(price, currency) };
}

/** True if two tariffs have the same prices and shares, whatever their dates. */
export function isSamePrices(one: Prices, other: Prices): boolean {
  return describeTariff(one).join('\n') === describeTariff(other).join('\n');
}

/** Describes a tariff, one price per line. */
export function describeTariff(tariff: Prices): string[] {
  const { currency, fixedMicros, lifelineRequests, blocks, renewalPpm, jobsPpm, levyPpm } = tariff;
  const { storageMicros } = tariff;
  let from = 0;
  const priced = blocks.map(({ upToTokens, microsPerThousand }, i) => {
    const isLast = i === blocks.length - 1;
    const where = isLast
      ? from === 0
        ? ''
        : ` after ${groupDigits(String(from))} a month`
      : ` ${from === 0 ? '' : `after ${groupDigits(String(from))} `}up to ${groupDigits(String(upToTokens))} a month`;
    from = upToTokens;
    return `${formatAmount(microsPerThousand, currency)} for a thousand tokens${where}`;
  });
  const shares = [
    [renewalPpm, 'new machines'],
    [jobsPpm, 'jobs in the region'],
    [levyPpm, 'other regions'],
  ] as const;
  const used = shares.filter(([ppm]) => ppm > 0).map(([ppm, what]) => `${ppm / 10_000}% for ${what}`);
  return [
    `${formatAmount(fixedMicros, currency)} a month`,
    `${groupDigits(String(lifelineRequests))} answers a day are free`,
    ...(priced.length === 0 ? ['further answers cost nothing extra'] : priced),
    ...(priced.length > 1
      ? ["these limits count only the tokens beyond those that an account's fee includes"]
      : []),
    ...(storageMicros === null
      ? []
      : [`${formatAmount(storageMicros, currency)} for a thousand MiB-hours of pod storage`]),
    ...(used.length === 0 ? [] : [`share of income: ${used.join(', ')}`]),
  ];
}
