/** Reads a latency table, either as a matrix or with one row per measurement. */
import { groupBy } from '../../base/group-by.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedRegion } from '../resolved.ts';
import type { Item } from '../sections.ts';
import { quantile } from '../../../core/kernel/quantile.ts';
import { Range } from './column-range.ts';
import { isMissing } from '../../../formats/csv/csv-numbers.ts';
import { durationColumn, numberOptions, unitOfLatency, withUnits } from '../../../formats/csv/csv-times.ts';
import { nameKey, readBatches, readCsv, type CsvTable } from '../../../formats/csv/csv.ts';
import { DataError } from '../../../formats/csv/data-error.ts';
import { MAX_LINK_US, type Latencies } from './data-schema.ts';
import { Columns, footerNotes, Names, namesOfRegion } from './names.ts';

const STEMS = [
  'latency',
  'rtt',
  'round trip',
  'round trip time',
  'rtt p95',
  'p95',
  'ping',
  'delay',
  'one way',
  'one way latency',
];

const COLUMNS = {
  from: ['from', 'source', 'src', 'origin', 'source region', 'from region'],
  to: ['to', 'destination', 'dst', 'dest', 'target', 'destination region', 'to region'],
  latency: withUnits(STEMS, 1e6),
};

/** A ping log often summarises a few pings in each row. */
const FALLBACKS = [
  { latency: withUnits(['avg', 'avg rtt', 'rtt avg', 'avg latency'], 1e6) },
  ...['avg', 'mean', 'min'].map((statistic) => ({
    latency: withUnits(
      STEMS.map((stem) => `${stem} ${statistic}`),
      1e6,
    ),
  })),
];

/** In order of preference. */
export const LATENCY_NAMES = [COLUMNS, ...FALLBACKS].flatMap(({ latency }) => latency);

/** The ways in which tools record a ping without a reply. */
const LOST =
  /^([-−]1([.,]0+)?( ?ms)?|\*|inf(inity)?|lost|loss|failed|no reply|(request )?timed?[ _-]?out|[a-z ]*unreachable)\.?$/i;

interface Cell {
  readonly line: number;
  readonly from: string;
  readonly to: string;
  /** NaN if the cell is empty, and Infinity for a lost ping. */
  readonly roundTripUs: number;
}

/** Returns the round trip between two regions, or undefined if it is not known. */
export type RoundTrips = (from: string, to: string) => number | undefined;

/** Returns what a latency measures according to its name, if the name says so. */
export function measureInName(name: string): 'round-trip' | 'one-way' | undefined {
  const key = nameKey(name);
  return key.includes('oneway') ? 'one-way' : /rtt|roundtrip|ping/.test(key) ? 'round-trip' : undefined;
}

/** The file must have every pair of different regions, in at least one direction. Returns null after an error. */
export function resolveLatencies(
  { place, value }: Item<Latencies>,
  regions: readonly ResolvedRegion[],
  problems: Problems,
): RoundTrips | null {
  if (value === null) return null;
  return problems.data.readEither(place, value, (content, name) => {
    const columns = new Columns(COLUMNS, value.columns, FALLBACKS);
    const ownNames = regions.flatMap((region) => namesOfRegion(region, value.regions));
    const headerNames = [...columns.headerNames, ...ownNames];
    let [table] = readBatches(content, headerNames);
    const isMatrix = columns.optional(table, 'to') < 0;
    if (!isMatrix) columns.requireAll(table, ['from', 'to', 'latency']);
    const at = isMatrix ? null : columns.indexes(table);
    const measured = new Map<string, Cell & { samplesUs: number[] }>();
    let lost = 0;
    for (table of isMatrix ? [readCsv(content, { headerNames })] : table.batches)
      for (const cell of at === null ? readMatrix(table, value) : readPairs(table, at, value)) {
        const pair = `${cell.from}\0${cell.to}`;
        if (!measured.has(pair)) measured.set(pair, { ...cell, samplesUs: [] });
        if (cell.roundTripUs === Infinity) lost++;
        else if (!Number.isNaN(cell.roundTripUs)) measured.get(pair)!.samplesUs.push(cell.roundTripUs);
      }
    const cells = [...measured.values()];
    const names = new Names(
      [...new Set(cells.flatMap(({ from, to }) => [from, to]))].map((one) => [one, nameKey(one)]),
    );
    const keys = new Map(
      regions.map((region) => {
        const wanted = namesOfRegion(region, value.regions);
        const key = wanted.map((one) => names.find(one)).find((one) => one !== undefined);
        if (key !== undefined) return [region.path, key];
        throw new DataError(
          0,
          `${names.unknown('row or column', wanted[0])}; give its name with "regions: { ${region.path}: NAME }"`,
        );
      }),
    );
    const found = new Map<string, Cell>();
    const pairOf = ({ from, to }: Cell): string => `${names.find(from)} ${names.find(to)}`;
    const range = new Range();
    let repeated = 0;
    for (const spellings of groupBy(cells, pairOf)) {
      const samplesUs = spellings.flatMap((cell) => cell.samplesUs);
      range.add(samplesUs);
      if (samplesUs.some((us) => us !== samplesUs[0])) repeated++;
      if (samplesUs.length > 0)
        found.set(pairOf(spellings[0]), { ...spellings[0], roundTripUs: quantile(samplesUs, 0.95) });
    }
    if (lost > 0)
      problems.notes.push(
        `${name}: ${lost} lost ${lost === 1 ? 'ping is' : 'pings are'} skipped; to simulate message loss, set "network.loss"`,
      );
    if (repeated > 0)
      problems.notes.push(
        `${name}: the 95th percentile of repeated measurements is used for ${repeated} of ${found.size} pairs`,
      );
    const latency = `round trips of ${range.describeLengths(1000)}`;
    problems.data.onColumns(
      name,
      isMatrix ? [`latency: matrix, ${latency}`] : columns.describe(table, { latency }),
    );
    const roundTrips: RoundTrips = (from, to) => {
      const a = keys.get(from);
      const b = keys.get(to);
      const cell = found.get(`${a} ${b}`) ?? found.get(`${b} ${a}`);
      // Matrices often have zeros on the diagonal, which stand for no measurement.
      if (a === b) return cell?.roundTripUs || undefined;
      if (cell === undefined)
        throw new DataError(0, `there is no latency between ${from} and ${to}; add it to the file`);
      if (cell.roundTripUs < 2)
        throw new DataError(
          cell.line,
          `the latency between ${from} and ${to} is 0; correct the cell or "unit"`,
        );
      return cell.roundTripUs;
    };
    for (const from of keys.keys()) for (const to of keys.keys()) roundTrips(from, to);
    // A triangular table is symmetric on purpose. In any other table, a missing direction may be a mistake.
    const pairs = [...new Set(keys.values())].flatMap((a, _, all) =>
      all.flatMap((b) => (a === b ? [] : [`${a} ${b}`])),
    );
    const mirrored = pairs.filter((pair) => !found.has(pair)).length;
    if (mirrored > 0 && 2 * mirrored < pairs.length)
      problems.notes.push(
        `${name}: the opposite direction stands in for ${mirrored} of ${pairs.length} latencies`,
      );
    problems.notes.push(...footerNotes(table, name));
    return roundTrips;
  });
}

/** `title` is the name that may state the unit and the measure. */
function roundTripColumn(table: CsvTable, column: number, title: string, latencies: Latencies): number[] {
  const unitUs = unitOfLatency(title, latencies.unit);
  const factor = (latencies.measures ?? measureInName(title)) === 'one-way' ? 2 : 1;
  const options = { ...numberOptions(latencies), optional: true, min: 0, max: 2 * MAX_LINK_US };
  const areLost = table.rows.map(({ cells }) => LOST.test(cells[column]));
  const rows = table.rows.map((row, i) => (areLost[i] ? { ...row, cells: row.cells.with(column, '') } : row));
  return durationColumn({ ...table, rows }, column, unitUs, options).map((us, i) =>
    areLost[i] ? Infinity : Math.round(us * factor),
  );
}

function readPairs(
  table: CsvTable,
  { from, to, latency }: Record<keyof typeof COLUMNS, number>,
  latencies: Latencies,
): Cell[] {
  const us = roundTripColumn(table, latency, table.columns[latency], latencies);
  return table.rows.map(({ line, cells }, i) => ({
    line,
    from: cells[from],
    to: cells[to],
    roundTripUs: us[i],
  }));
}

function readMatrix(table: CsvTable, latencies: Latencies): Cell[] {
  const { columns, rows } = table;
  const heads = new Names(columns.map((name) => [name, true]));
  // The row names are in the first column that repeats a name of the header.
  const first = columns.findIndex((_, i) =>
    rows.some(({ cells }) => !isMissing(cells[i]) && heads.find(cells[i]) === true),
  );
  if (first < 0) {
    const remedy =
      'expected a matrix with the same names in its header and first column, or the columns from, to and latency';
    throw new DataError(table.headerLine, `no row is named like a column; ${remedy}`);
  }
  return columns.flatMap((to, column) => {
    if (column === first || !rows.some(({ cells }) => /^\P{L}/u.test(cells[column]))) return [];
    const us = roundTripColumn(table, column, columns[first], latencies);
    return rows.map(({ line, cells }, i) => ({ line, from: cells[first], to, roundTripUs: us[i] }));
  });
}
