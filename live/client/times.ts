/** Prints and reads times. Every printed time names its zone, and `readDate` accepts it. */

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

/** Formats a local time with its zone, omitting today's date. Midnight UTC, when billing days start, stays in UTC. */
export function formatTime(wallUs: number, nowUs = Date.now() * 1_000): string {
  const ms = Math.floor(wallUs / 1_000);
  const isMidnight = ms % DAY_MS === 0;
  const offset = isMidnight ? 0 : -Math.round(new Date(ms).getTimezoneOffset());
  const [date, time = ''] = isoAt(ms, offset).split(/[T.]/);
  const zone =
    offset === 0 ? 'UTC' : `UTC${offset < 0 ? '-' : '+'}${isoAt(0, Math.abs(offset)).slice(11, 16)}`;
  if (!isMidnight && date === isoAt(nowUs / 1_000, offset).slice(0, 10)) return `${time} ${zone}`;
  return `${date} ${time.replace(/:00$/, '')} ${zone}`;
}

function isoAt(ms: number, offsetMinutes: number): string {
  return new Date(ms + offsetMinutes * MINUTE_MS).toISOString();
}

const TIME =
  /^(\d{4}-\d\d-\d\d)?(?:(?:^|T|\s+)(\d\d:\d\d(?::\d\d(?:\.\d+)?)?)\s*(Z|UTC|(?:UTC)?([+-])(0\d|1[0-4])(?::?([0-5]\d))?)?)?$/i;

/** Parses a date or time, in UTC unless it names a zone. A zoned time without a date means today. Throws RangeError. */
export function readDate(text: string, nowUs = Date.now() * 1_000): number {
  const [, typed, time = '00:00', zone, sign = '+', hours = '0', minutes = '0'] =
    TIME.exec(text.trim()) ?? [];
  const offset = Number(`${sign}1`) * (60 * Number(hours) + Number(minutes));
  const date = typed ?? (zone === undefined ? '' : isoAt(nowUs / 1_000, offset).slice(0, 10));
  const localMs = date === '' ? NaN : Date.parse(`${date}T${time}Z`);
  // Date.parse turns 30 February into a day in March.
  if (Number.isNaN(localMs) || !isoAt(localMs, 0).startsWith(date))
    throw new RangeError(
      `${text}: a date is expected, e.g. 2027-02-01 or 2027-02-01T10:00 in UTC, or '2027-02-01 10:00 UTC+01:00'`,
    );
  const ms = localMs - offset * MINUTE_MS;
  // Later times cannot be counted exactly in microseconds.
  if (ms < 0 || ms >= Date.UTC(2200, 0))
    throw new RangeError(`${text}: a year from 1970 to 2199 is expected`);
  return ms * 1_000;
}
