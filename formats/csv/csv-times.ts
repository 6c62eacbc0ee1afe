/** Converts a CSV column of timestamps or elapsed times to microseconds. */
import { parseDuration } from '../units.ts';
import { isMissing, isNumber, numberColumn, type NumberOptions } from './csv-numbers.ts';
import { findInFile, nameKey, unitOf, type CsvTable } from './csv.ts';
import { DataError, quoted } from './data-error.ts';
import { DAY_US, orderOf, parseTimestamp, TimeZone, wallUs, type DateOrder } from './timestamps.ts';

export const TIME_UNITS = ['ns', 'us', 'ms', 's', 'min', 'h', 'days'] as const;
type TimeUnit = (typeof TIME_UNITS)[number];

/** The scenario keys that say how a file writes its numbers and times. */
export interface Notation {
  readonly decimal?: 'point' | 'comma' | undefined;
  readonly unit?: TimeUnit | undefined;
  readonly dates?: DateOrder | undefined;
  readonly zone?: string | undefined;
}

/** Only times of the same kind can be compared. */
export type TimeKind = 'elapsed time' | 'time of day' | 'date without a time zone' | 'date with a time zone';

export interface TimeColumn {
  readonly kind: TimeKind;
  /** One time per row. NaN for an empty cell in an optional column. */
  readonly us: readonly number[];
  /** The order of day and month, as stated or inferred. */
  readonly dates?: DateOrder | undefined;
  /** The unit of elapsed times and Unix times. */
  readonly unitUs?: number;
  /** The offset from UTC that the first row states. */
  readonly offsetUs?: number | undefined;
}

interface TimeOptions {
  /** Allows empty cells. */
  readonly optional?: boolean;
  /** The column with the dates, if the times have none. */
  readonly date?: number | undefined;
  /** The times of the previous batch, whose format this batch must share. */
  readonly previous?: TimeColumn | undefined;
}

const SPELLINGS: readonly (readonly [number, string])[] = [
  [0.001, 'ns nanoseconds'],
  [1, 'us μs micros microseconds'],
  [1e3, 'ms msec millis milliseconds'],
  [1e6, 's sec secs second seconds'],
  [6e7, 'min mins minute minutes'],
  [36e8, 'h hr hrs hour hours'],
  [DAY_US, 'd day days'],
];
export const US_PER_UNIT: Readonly<Record<string, number>> = Object.fromEntries(
  SPELLINGS.flatMap(([us, names]) => names.split(' ').map((name) => [name, us])),
);

/** Spreadsheets count days from 30 December 1899. This is their number for 1 January 1970. */
const SERIAL_1970 = 25_569;

export function numberOptions({ decimal }: Notation): NumberOptions {
  return {
    decimal: decimal === undefined ? undefined : decimal === 'point' ? '.' : ',',
    decimalRemedy: 'add "decimal: point" or "decimal: comma" to the scenario',
  };
}

/** Returns the µs per unit that a name such as `time (ms)`, `timeMs`, `rtt_us_p95` or `hour_of_day` states, if any. */
function unitInName(name: string, statistics: RegExp): number | undefined {
  const words = name
    .normalize('NFKC')
    .replace(/([a-z])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[\s_.,()[\]-]+/)
    .filter((word) => word !== '' && !statistics.test(word));
  // The last word of `rtt_to_us` or `time of day` is not a unit.
  const isPhrase = unitOf(name) === '' && /^(of|per|to|from)$/.test(words.at(-2) ?? '');
  const unit = words.at(isPhrase ? -3 : -1) ?? '';
  return Object.hasOwn(US_PER_UNIT, unit) ? US_PER_UNIT[unit] : undefined;
}

/** Returns the µs per unit of a latency. No latency is given in minutes or more, so `min` is a minimum. */
export function unitOfLatency(name: string, stated: TimeUnit | undefined): number {
  if (stated !== undefined) return US_PER_UNIT[stated];
  const us = unitInName(name, /^(min|max|avg|mean|median|p\d+)$/);
  return us === undefined || us > 1e6 ? 1000 : us;
}

/** Returns the µs per unit that a column's name states. Throws DataError if that is unclear and no `unit` is given. */
export function unitOfColumn(table: CsvTable, column: number, { unit }: Notation): number | undefined {
  const name = table.columns[column];
  const key = nameKey(name);
  const isPaired = key.endsWith('min') && table.columns.map(nameKey).includes(key.replace(/min$/, 'max'));
  const us = unitInName(name, isPaired ? /^min$/ : /^(max|avg|mean|median)$/);
  if (isPaired && (us ?? unit) === undefined && table.rows.some(({ cells }) => isNumber(cells[column])))
    throw new DataError(
      table.headerLine,
      `${quoted(name)} could be minutes or a minimum; add its unit to the scenario, e.g. "unit: s"`,
    );
  return us;
}

/** Returns each name, and the name followed by each unit of time up to `maxUs`. */
export function withUnits(names: readonly string[], maxUs = DAY_US): string[] {
  const units = Object.keys(US_PER_UNIT).filter((unit) => US_PER_UNIT[unit] <= maxUs);
  return names.flatMap((name) => [name, ...units.map((unit) => `${name} ${unit}`)]);
}

/** Reads lengths of time in µs. `plainUs` is the unit of a cell that states none. */
export function durationColumn(
  table: CsvTable,
  column: number,
  plainUs: number,
  options: NumberOptions,
): number[] {
  return numberColumn(table, column, { ...options, units: { ...US_PER_UNIT, '': plainUs } });
}

/** Throws DataError for the first cell that is not a time of the same kind as the others. */
export function timeColumn(
  table: CsvTable,
  column: number,
  notation: Notation,
  { optional = false, date, previous }: TimeOptions = {},
): TimeColumn {
  if (previous?.unitUs !== undefined) {
    const us = durationColumn(table, column, previous.unitUs, { ...numberOptions(notation), min: 0 });
    return { ...previous, us: us.map(Math.round) };
  }
  const first = findInFile(table, `first of ${column}`, (cells) =>
    isMissing(cells[column]) ? undefined : cells[column],
  );
  if (first === undefined || isNumber(first.replace(/\s*\p{L}+$/u, '')))
    return numericTimes(table, column, notation, optional);
  const textOf = (cells: readonly string[]): string =>
    date === undefined ? cells[column] : `${cells[date]} ${cells[column]}`;
  const findOrder = (): DateOrder | undefined =>
    findInFile(table, `order of ${column}`, (cells) => orderOf(parseTimestamp(textOf(cells))));
  return timestamps(
    table.rows.map(({ line, cells }) => [line, textOf(cells)]),
    notation,
    { optional, previous },
    findOrder,
  );
}

function numericTimes(table: CsvTable, column: number, notation: Notation, optional: boolean): TimeColumn {
  const options = { ...numberOptions(notation), optional, min: 0 };
  const row = table.rows.find(({ cells }) => !isMissing(cells[column]));
  if (row !== undefined && /^\d[.,]\d{1,5}e\+?(09|1\d)$/i.test(row.cells[column])) {
    const cause = `${quoted(row.cells[column])} is a timestamp that a spreadsheet has rounded`;
    throw new DataError(row.line, `${cause}; format the column as a number and save it again`);
  }
  const values = durationColumn(table, column, 1, options);
  const least = values.reduce((low, value) => (value < low ? value : low), Infinity);
  const hasUnits = row === undefined || !isNumber(row.cells[column]);
  const named = unitOfColumn(table, column, notation);
  // A column called `hour` may hold the Unix time of each hour.
  const isBucket = !hasUnits && least >= 1e9 && named !== undefined && named > 1e6;
  const stated = notation.unit !== undefined ? US_PER_UNIT[notation.unit] : isBucket ? undefined : named;
  const findSmall = (cells: readonly string[]): true | undefined =>
    Number(cells[column] || NaN) <= 30_000 || undefined;
  const isSerial =
    !hasUnits &&
    least > 30_000 &&
    least < 80_000 &&
    (stated !== undefined || !findInFile(table, `small in ${column}`, findSmall));
  if (isSerial && stated === undefined) {
    const cause = `${quoted(row.cells[column])} could be seconds or a spreadsheet's date number`;
    throw new DataError(row.line, `${cause}; add "unit: s" or "unit: days" to the scenario`);
  }
  if (isSerial && stated === DAY_US) {
    // A spreadsheet's times are only precise to a millisecond.
    const local = values.map((days) => Math.round((days - SERIAL_1970) * 86_400_000) * 1000);
    if (notation.zone === undefined) return { kind: 'date without a time zone', us: local };
    const zone = new TimeZone(notation.zone);
    const us = local.map((one, i) =>
      Number.isNaN(one) ? NaN : toUtc(one, zone, table.rows[i].cells[column], table.rows[i].line),
    );
    return { kind: 'date with a time zone', us };
  }
  // The size of a Unix time gives away its unit.
  const guessed = hasUnits || least < 1e11 ? 1e6 : least < 1e14 ? 1e3 : least < 1e17 ? 1 : 0.001;
  const unitUs = stated ?? guessed;
  const us = durationColumn(table, column, unitUs, options).map(Math.round);
  return { kind: !hasUnits && least * unitUs >= 1e14 ? 'date with a time zone' : 'elapsed time', us, unitUs };
}

function timestamps(
  cells: readonly (readonly [number, string])[],
  notation: Notation,
  { optional = false, previous }: TimeOptions,
  findOrder: () => DateOrder | undefined,
): TimeColumn {
  const stamps = cells.map(([line, cell]) => {
    const stamp = parseTimestamp(cell);
    if (stamp !== null || (optional && isMissing(cell))) return stamp;
    throw new DataError(
      line,
      `${cell === '' ? 'an empty cell' : quoted(cell)} is not a time; ${remedyFor(cell)}`,
    );
  });
  const dates = notation.dates ?? (stamps.some((stamp) => stamp?.needsOrder) ? findOrder() : previous?.dates);
  const zone = notation.zone === undefined ? null : new TimeZone(notation.zone);
  let kind = previous?.kind;
  let before = previous?.us.at(-1) ?? -Infinity;
  const us = stamps.map((stamp, i) => {
    if (stamp === null) return NaN;
    const [line, cell] = cells[i];
    const isZoned = stamp.offsetUs !== null || zone !== null;
    const own =
      stamp.date === null ? 'time of day' : isZoned ? 'date with a time zone' : 'date without a time zone';
    kind ??= own;
    if (own !== kind) throw new DataError(line, mismatch(quoted(cell), own, 'the first row', kind));
    const wall = wallUs(stamp, dates, cell, line);
    if (own === 'time of day' && wall < before - DAY_US / 2)
      throw new DataError(line, `${quoted(cell)} may be on the next day; add the dates, or sort the rows`);
    before = wall;
    if (stamp.offsetUs !== null) return wall - stamp.offsetUs;
    return zone === null || stamp.date === null ? wall : toUtc(wall, zone, cell, line);
  });
  return { kind: kind!, us, dates, offsetUs: stamps[0]?.offsetUs ?? undefined };
}

function remedyFor(cell: string): string {
  if (/^\d\d:\d\d[.,]\d$/.test(cell))
    return 'a spreadsheet has dropped the date and hour, so format the column as yyyy-mm-dd hh:mm:ss.000 and save it again';
  if (/:\d\d.* (?![AP]M)[A-Z]{3,5}$/.test(cell))
    return 'replace the zone abbreviation with an offset such as +01:00';
  return 'write it like 2024-03-01 09:30:00, or as seconds in every row';
}

function toUtc(localUs: number, zone: TimeZone, cell: string, line: number): number {
  const instants = zone.instantsOf(localUs);
  if (instants.length === 1) return instants[0];
  const cause = instants.length === 0 ? 'does not exist' : 'occurs twice';
  throw new DataError(line, `${quoted(cell)} ${cause} when the clocks change; add an offset such as +01:00`);
}

/** Explains why two times of different kinds cannot be compared. */
export function mismatch(one: string, oneKind: TimeKind, other: string, otherKind: TimeKind): string {
  const isZone = oneKind.startsWith('date') && otherKind.startsWith('date');
  const remedy = isZone
    ? 'state the missing zone in the scenario, e.g. "zone: UTC"'
    : 'use the same format for both';
  const a = (kind: TimeKind): string => (kind === 'elapsed time' ? `an ${kind}` : `a ${kind}`);
  return `${one} is ${a(oneKind)}, but ${other} has ${a(otherKind)}; ${remedy}`;
}

/** Interprets the `start` key, which is a timestamp or an offset from the beginning of the file. Throws DataError. */
export function startOf(times: TimeColumn, start: string | undefined, notation: Notation): number {
  const beginUs = times.kind === 'elapsed time' ? 0 : times.us.reduce((low, us) => Math.min(low, us));
  const offsetUs = start === undefined ? 0 : parseDuration(start);
  if (offsetUs !== null) return beginUs + offsetUs;
  const { kind, us } = timestamps(
    [[0, start!]],
    { ...notation, dates: times.dates ?? notation.dates },
    {},
    () => orderOf(parseTimestamp(start!)),
  );
  if (kind !== times.kind) throw new DataError(0, mismatch('"start"', kind, 'the file', times.kind));
  return us[0];
}
