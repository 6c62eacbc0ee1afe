/** Parses dates and times of day as spreadsheets, databases and logs write them. */
import { DataError, quoted } from './data-error.ts';

export type DateOrder = 'day-first' | 'month-first';

export interface Timestamp {
  /** Year, month and day. Null for a time of day without a date. */
  readonly date: readonly [number, number, number] | null;
  /** True for a date such as 01/02/2024, whose second and third fields are in the order of the text. */
  readonly needsOrder: boolean;
  /** Time since midnight. */
  readonly us: number;
  /** Offset from UTC, or null if the text has no zone. */
  readonly offsetUs: number | null;
}

const MINUTE_US = 60_000_000;
export const DAY_US = 1440 * MINUTE_US;
const MONTHS = 'january february march april may june july august september october november december'.split(
  ' ',
);
const TIME =
  /(?:^|[ t_:,]+?)(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:([ap])\.?m\.?)? ?(z|utc|gmt)? ?(?:([-+])(\d\d?):?(\d\d)?)?(?: utc)?$/;
/** The format of most large logs, which is parsed without normalising. */
const ISO = /^(\d{4})-(\d\d)-(\d\d)[ T]([01]\d|2[0-3]):([0-5]\d):([0-5]\d(?:\.\d+)?)(Z|\+00:00)?$/;

/** Returns null if the text is not a date, a time of day, or both. */
export function parseTimestamp(cell: string): Timestamp | null {
  if (cell.length > 80) return null;
  const iso = ISO.exec(cell);
  if (iso !== null)
    return {
      date: [Number(iso[1]), Number(iso[2]), Number(iso[3])],
      needsOrder: false,
      us: (Number(iso[4]) * 60 + Number(iso[5])) * MINUTE_US + Math.round(Number(iso[6]) * 1e6),
      offsetUs: iso[7] === undefined ? null : 0,
    };
  const text = cell
    .normalize('NFKC')
    .toLowerCase()
    .replace(/\s+/g, ' ')
    .replace('−', '-')
    .replace(/^(mon|tue|wed|thu|fri|sat|sun)[a-z]*,? /, '')
    .replace(/^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)/, '$1-$2-$3t$4:$5:$6');
  const time = TIME.exec(text);
  const dateText = text.slice(0, time?.index).replace(/,$| at$/, '');
  const date = dateText === '' && time !== null ? { date: null, needsOrder: false } : parseDate(dateText);
  if (date === null) return null;
  if (time === null) return { ...date, us: 0, offsetUs: null };
  const [, h, m, s = '0', fraction = '', half, utc, sign, zoneH, zoneM = '0'] = time;
  if (Number(h) > (half === undefined ? 23 : 12) || Number(m) > 59 || Number(s) > 60) return null;
  const hour = half === undefined ? Number(h) : (Number(h) % 12) + (half === 'p' ? 12 : 0);
  const us = (hour * 60 + Number(m)) * MINUTE_US + Math.round(Number(`${s}.${fraction}0`) * 1e6);
  const offsetUs =
    sign === undefined ? 0 : Number(`${sign}1`) * (Number(zoneH) * 60 + Number(zoneM)) * MINUTE_US;
  return { ...date, us, offsetUs: (utc ?? sign) === undefined ? null : offsetUs };
}

function parseDate(text: string): Pick<Timestamp, 'date' | 'needsOrder'> | null {
  const fields = text
    .replace(/(\d)(st|nd|rd|th)\b/, '$1')
    .split(/[-/., 年月日]+/)
    .filter((field) => field !== '');
  if (fields.length !== 3) return null;
  const named = fields.findIndex((field) => !/^\d{1,4}$/.test(field));
  const [a, b, c] = fields.map((field, i) =>
    i === named
      ? MONTHS.findIndex((month) => field.length >= 3 && month.startsWith(field)) + 1
      : Number(field),
  );
  if (!(a > 0 && b > 0 && c >= 0) || named === 2) return null;
  if (fields[0].length === 4 && named !== 0) return { date: [a, b, c], needsOrder: false };
  // Spreadsheets read the two-digit years 00 to 29 as 2000 to 2029. Only differences between times matter here.
  const year = c < 100 ? 2000 + c : c;
  if (named === 0) return { date: [year, a, b], needsOrder: false };
  // Dates with points, such as 01.02.2024, have the day first wherever they are in use.
  if (named === 1 || text.includes('.')) return { date: [year, b, a], needsOrder: false };
  return { date: [year, a, b], needsOrder: true };
}

/** Returns the order of day and month that a timestamp proves, if any. */
export function orderOf(stamp: Timestamp | null): DateOrder | undefined {
  if (stamp?.needsOrder !== true) return undefined;
  return stamp.date![1] > 12 ? 'day-first' : stamp.date![2] > 12 ? 'month-first' : undefined;
}

/** Returns µs since 1970, as if the timestamp were in UTC. Throws DataError for an ambiguous or impossible date. */
export function wallUs(stamp: Timestamp, order: DateOrder | undefined, cell: string, line: number): number {
  if (stamp.date === null) return stamp.us;
  const [year, first, second] = stamp.date;
  if (stamp.needsOrder && order === undefined && first !== second) {
    const cause = `${quoted(cell)} could have the day or the month first`;
    throw new DataError(line, `${cause}; add "dates: day-first" or "dates: month-first" to the scenario`);
  }
  const [month, day] = stamp.needsOrder && order === 'day-first' ? [second, first] : [first, second];
  const date = new Date(Date.UTC(year, month - 1, day));
  if (date.getUTCMonth() !== month - 1 || date.getUTCDate() !== day || year < 1900 || year > 2200) {
    const reading = stamp.needsOrder ? ` when read ${order ?? 'either way'}` : '';
    throw new DataError(line, `${quoted(cell)} is not a valid date${reading}; correct the cell`);
  }
  return date.getTime() * 1000 + stamp.us;
}

/** Converts local times of an IANA time zone to UTC. */
export class TimeZone {
  private readonly format: Intl.DateTimeFormat;
  private readonly offsets = new Map<number, number>();

  /** @throws RangeError if there is no such zone */
  constructor(name: string) {
    this.format = new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName: 'longOffset' });
  }

  /** Returns every instant with this local time: none or two when daylight saving time begins or ends. */
  instantsOf(localUs: number): number[] {
    const offsets = new Set([this.offsetAt(localUs - DAY_US), this.offsetAt(localUs + DAY_US)]);
    return [...offsets].flatMap((offset) =>
      this.offsetAt(localUs - offset) === offset ? [localUs - offset] : [],
    );
  }

  /** Returns the offset from UTC at an instant. */
  offsetAt(us: number): number {
    // Offsets change only on a quarter of an hour.
    const quarter = Math.floor(us / (15 * MINUTE_US));
    if (!this.offsets.has(quarter)) {
      const [, sign = '+', h = 0, m = 0] =
        /GMT([-+])(\d\d):(\d\d)/.exec(this.format.format(quarter * 900_000)) ?? [];
      this.offsets.set(quarter, Number(`${sign}1`) * (Number(h) * 60 + Number(m)) * MINUTE_US);
    }
    return this.offsets.get(quarter)!;
  }
}
