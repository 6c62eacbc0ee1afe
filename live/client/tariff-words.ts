/** Tariffs as operators write them, on a line or in a file, in the words of `economy` in scenarios, and as people read them. */
import type { Tariff } from '../../core/economy/documents.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { parseQuantity, SHARE } from '../../sim/scenario/units.ts';
import { groupDigits, readAmount, sayAmount } from './amount-words.ts';
import { hintOf } from './change-words.ts';

/** What a tariff is to be; what is not said stays as it is. */
export interface WantedTariff {
  readonly currency?: string;
  readonly fixed?: string;
  readonly lifeline?: string;
  /** `100000=0.002EUR`: up to so many tokens; the last has its price alone. */
  readonly block?: readonly string[];
  readonly storage?: string;
  readonly renewal?: string;
  readonly jobs?: string;
  readonly levy?: string;
  readonly from?: string;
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
/** The same in a file. */
const WORDS = TERMS.map((term): string => (term === 'block' ? 'blocks' : term));

/** What a file says, as if it had been typed. Throws RangeError. */
export function readTariffFile(fields: Readonly<Record<string, unknown>>, file: string): WantedTariff {
  const unknown = Object.keys(fields).find((word) => !WORDS.includes(word));
  if (unknown !== undefined)
    throw new RangeError(`${file}: a tariff has no ${unknown}${hintOf(unknown, WORDS)}`);
  const empty = Object.keys(fields).find((word) => fields[word] === null);
  if (empty !== undefined)
    throw new RangeError(`${file}: nothing stands after ${empty}: leave it out, and it stays as it is`);
  const { blocks, ...others } = fields;
  const words = Object.fromEntries(Object.entries(others).map(([word, value]) => [word, wordOf(value)]));
  if (blocks === undefined) return words;
  const expected = `${file}: blocks: a list as [{ upTo: 100000, price: 0.002EUR }, { price: 0.004EUR }] is expected`;
  if (!Array.isArray(blocks)) throw new RangeError(expected);
  const block = blocks.map((one: unknown) => {
    const { upTo, price, ...more } = (one ?? {}) as Record<string, unknown>;
    if (price === undefined || Object.keys(more).length > 0) throw new RangeError(expected);
    return upTo === undefined ? wordOf(price) : `${wordOf(upTo)}=${wordOf(price)}`;
  });
  return { ...words, block };
}

/** Dates of YAML are such to the day. */
function wordOf(value: unknown): string {
  return value instanceof Date ? value.toISOString() : String(value);
}

/** Throws RangeError. */
export function readPrices(wanted: WantedTariff, last: Prices): Prices {
  const { fixed, lifeline, block, storage } = wanted;
  const currency = wanted.currency?.toUpperCase() ?? last.currency;
  const shareOf = (what: 'renewal' | 'jobs' | 'levy', before: number): number => {
    const text = wanted[what];
    const ppm = text === undefined ? before : parseQuantity(SHARE, text);
    if (ppm === null || ppm > 1_000_000)
      throw new RangeError(`${what}: ${SHARE.expected} is expected, at most 100%`);
    return ppm;
  };
  if (lifeline !== undefined && !/^\d{1,6}$/.test(lifeline))
    throw new RangeError(`lifeline ${lifeline}: a number of requests a day is expected`);
  return {
    currency,
    fixedMicros: fixed === undefined ? last.fixedMicros : readAmount(fixed, currency),
    lifelineRequests: lifeline === undefined ? last.lifelineRequests : Number(lifeline),
    blocks: block === undefined ? last.blocks : readBlocks(block, currency),
    renewalPpm: shareOf('renewal', last.renewalPpm),
    jobsPpm: shareOf('jobs', last.jobsPpm),
    levyPpm: shareOf('levy', last.levyPpm),
    storageMicros: storage === undefined ? last.storageMicros : readAmount(storage, currency),
  };
}

function readBlocks(texts: readonly string[], currency: string): Tariff['blocks'] {
  return texts.map((text, i) => {
    const [, upTo, price = ''] = /^(?:(\d[\d ]*)=)?(.+)$/.exec(text) ?? [];
    const isLast = i === texts.length - 1;
    if ((upTo === undefined) !== isLast)
      throw new RangeError(
        isLast
          ? `block ${text}: the last one has no end: its price alone is expected, as 0.004${currency}`
          : `block ${text}: up to how many tokens a month? as 100000=0.002${currency}`,
      );
    const upToTokens = upTo === undefined ? NEVER_US : Number(upTo.replaceAll(' ', ''));
    return { upToTokens, microsPerThousand: readAmount(price, currency) };
  });
}

/** What use costs, a line each. */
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
    return `${sayAmount(microsPerThousand, currency)} for a thousand tokens${where}`;
  });
  const shares = [
    [renewalPpm, 'new machines'],
    [jobsPpm, 'jobs in the region'],
    [levyPpm, 'other regions'],
  ] as const;
  const used = shares.filter(([ppm]) => ppm > 0).map(([ppm, what]) => `${ppm / 10_000}% for ${what}`);
  return [
    `${sayAmount(fixedMicros, currency)} a month`,
    `${groupDigits(String(lifelineRequests))} answers a day cost nothing`,
    ...(priced.length === 0 ? ['all others cost nothing more'] : priced),
    ...(storageMicros === null
      ? []
      : [`${sayAmount(storageMicros, currency)} for a thousand MiB-hours of pods`]),
    ...(used.length === 0 ? [] : [`of the income ${used.join(', ')}`]),
  ];
}

const DATE = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?Z?)?$/;

/** `2027-02-01`, in UTC as bills are. Throws RangeError. */
export function readDate(text: string): number {
  const iso = text.includes('T') && !text.endsWith('Z') ? `${text}Z` : text;
  const ms = DATE.test(text) ? Date.parse(iso) : NaN;
  // February has no 30th, whatever a program makes of it.
  if (Number.isNaN(ms) || !new Date(ms).toISOString().startsWith(text.slice(0, 10)))
    throw new RangeError(`${text}: a date is expected, as 2027-02-01 or 2027-02-01T10:00, in UTC`);
  // Later ones cannot be counted in microseconds.
  if (ms < 0 || ms >= Date.UTC(2200, 0))
    throw new RangeError(`${text}: a year from 1970 to 2199 is expected`);
  return ms * 1_000;
}
