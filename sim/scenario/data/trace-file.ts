/** Streams a request trace. It reads the time of every row, and the other cells only of the rows that are replayed. */
import type { TraceRow } from '../../base/trace-rows.ts';
import { keyOfName } from '../../engine/seeds.ts';
import { describeSpan, simulatedUs, type Timeline } from './clock.ts';
import { Range } from './column-range.ts';
import { isMissing, numberColumn } from '../../../formats/csv/csv-numbers.ts';
import {
  numberOptions,
  startOf,
  timeColumn,
  withUnits,
  type TimeColumn,
} from '../../../formats/csv/csv-times.ts';
import { matchColumns, plainText, readBatches, type CsvTable, type Texts } from '../../../formats/csv/csv.ts';
import { DataError, listed, quoted } from '../../../formats/csv/data-error.ts';
import type { Trace } from './data-schema.ts';
import { Columns, countUnusedNotes, footerNotes, Names } from './names.ts';
import { parseTimestamp } from '../../../formats/csv/timestamps.ts';
import { numberOf, RowSorter } from './trace-builder.ts';

/** Logs use these names both for the arrival time and for the time that a request took. */
const DURATION_NAMES = withUnits(['request time', 'elapsed', 'offset', 'seconds']);

const COLUMNS = {
  time: withUnits([
    'timestamp',
    'time',
    'datetime',
    'arrival time',
    'arrival timestamp',
    'arrival',
    'arrived at',
    'created at',
    'start time',
    'ts',
    't',
    'started at',
  ]),
  date: ['date'],
  contextTokens: [
    'context tokens',
    'prompt tokens',
    'input tokens',
    'request tokens',
    'tokens in',
    'input length',
    'prompt size',
    'num prefill tokens',
  ],
  generatedTokens: [
    'generated tokens',
    'completion tokens',
    'output tokens',
    'response tokens',
    'tokens out',
    'output length',
    'token size',
    'num decode tokens',
  ],
  model: ['model', 'model name'],
  cluster: ['cluster'],
  user: ['user', 'user id', 'username'],
  // These change routing and caching, so the scenario has to name them.
  session: [],
  prefix: [],
};

const FALLBACKS = {
  time: [...DURATION_NAMES, 'date'],
  date: ['day'],
  cluster: ['region', 'site'],
  user: ['client', 'client id'],
};

/** The names in logged API responses and in OpenTelemetry spans. */
const USAGE = ['usage', 'response.usage', 'response.body.usage', 'gen_ai.usage', 'attributes.gen_ai.usage'];
const API_NAMES = {
  time: ['created'],
  contextTokens: USAGE.flatMap((path) => [`${path}.prompt_tokens`, `${path}.input_tokens`]),
  generatedTokens: USAGE.flatMap((path) => [`${path}.completion_tokens`, `${path}.output_tokens`]),
};

/** Mooncake's traces have exactly these fields, and count milliseconds. */
const MOONCAKE = 'hash_ids,input_length,output_length,timestamp';
export const PREFIX_BLOCK_TOKENS = 512;
const MAX_TOKENS = 10_000_000;
const MINUTE_US = 60_000_000;

type Key = keyof typeof COLUMNS;

interface ReplayWindow {
  readonly fromUs: number;
  readonly untilUs: number;
  /** The time in the file that corresponds to `fromUs`, if another trace sets it. */
  readonly originUs?: number | undefined;
}

/** A model and a cluster that rows name, and the line of the first such row. */
interface Target {
  readonly model: string;
  readonly cluster: string | undefined;
  readonly line: number;
}

export class TraceFile {
  /** The replayed rows. Their `ask` is an index into `targets`. */
  readonly rows = new RowSorter();
  readonly targets: Target[] = [];
  /** The times of all rows, as the file counts them. */
  readonly span = new Range();
  readonly timeline: Timeline;
  /** The numbers of rows before and after the replay. */
  early = 0;
  late = 0;
  private readonly trace: Trace;
  private readonly names: Readonly<Record<'model' | 'cluster', Names<string>>>;
  private readonly columns: Columns<Key>;
  private readonly at: Readonly<Record<Key, number>>;
  private readonly ranges = { contextTokens: new Range(), generatedTokens: new Range(), prefix: new Range() };
  private readonly numbers = {
    user: new Map<string, number>(),
    session: new Map<string, number>(),
    target: new Map<string, number>(),
  };
  /** The latest batch, and its times. */
  private table: CsvTable;
  private times: TimeColumn;
  private isWholeMinutes = true;
  private hasTies = false;

  /** The replay's start depends on the earliest row. If that is not in the first batch, the file is read twice. */
  static read(texts: Texts, trace: Trace, window: ReplayWindow, names: TraceFile['names']): TraceFile {
    const file = new TraceFile(texts, trace, window, names, []).readAll(window);
    return file.isStartRight(window)
      ? file
      : new TraceFile(texts, trace, window, names, [file.span.min]).readAll(window);
  }

  /** Estimates the timeline from the first batch. The result is exact if the file is sorted. */
  static peek(texts: Texts, trace: Trace, window: ReplayWindow): Timeline {
    const none = new Names<string>([]);
    return new TraceFile(texts, trace, window, { model: none, cluster: none }, []).timeline;
  }

  private constructor(
    texts: Texts,
    trace: Trace,
    window: ReplayWindow,
    names: TraceFile['names'],
    knownUs: number[],
  ) {
    this.names = names;
    this.columns = new Columns(COLUMNS, trace.columns, [FALLBACKS, API_NAMES], ['time']);
    [this.table] = readBatches(texts, this.columns.headerNames);
    this.columns.requireAll(this.table, ['time', 'contextTokens', 'generatedTokens']);
    this.at = this.columns.indexes(this.table);
    this.trace = { ...trace, unit: trace.unit ?? (this.isMooncake() ? 'ms' : undefined) };
    this.checkArrivalColumn();
    this.times = this.readTimes(undefined);
    this.span.add(this.times.us).add(knownUs);
    this.timeline = {
      kind: this.times.kind,
      startUs: window.originUs ?? this.ownStartUs(),
      fromUs: window.fromUs,
      speed: trace.speed ?? 1,
      zone: trace.zone ?? this.times.offsetUs,
    };
  }

  private readAll(window: ReplayWindow): this {
    const { batches } = this.table;
    let isFirst = true;
    for (this.table of batches) {
      if (!isFirst) this.times = this.readTimes(this.times);
      isFirst = false;
      this.span.add(this.times.us);
      if (this.isStartRight(window)) this.addBatch(window);
    }
    // `inlineData` writes one late row for a workload without requests.
    if (this.rows.count === 0 && this.trace.file === undefined) this.readRows(this.table, []);
    return this;
  }

  describeColumns(): string[] {
    const { ranges, numbers, targets, trace } = this;
    const named = (key: 'model' | 'cluster'): string =>
      listed([...new Set(targets.flatMap((target) => target[key] ?? []))]);
    const columns = this.columns.describe(this.table, {
      time: this.span.describeTimes(this.times),
      contextTokens: `${ranges.contextTokens.describe()} tokens`,
      generatedTokens: `${ranges.generatedTokens.describe()} tokens`,
      model: named('model'),
      cluster: named('cluster'),
      user: `${numbers.user.size} distinct`,
      session: `${numbers.session.size} distinct`,
      prefix: `${ranges.prefix.describe()} blocks of ${trace.prefixBlock ?? PREFIX_BLOCK_TOKENS} tokens`,
    });
    return [...columns, describeSpan(this.timeline, this.span)];
  }

  get unusedColumns(): string[] {
    return this.columns.listUnused(this.table);
  }

  get hasUsers(): boolean {
    return this.numbers.user.size > 0;
  }

  /** The notes for aggregate mode, in which the times of single requests do not matter. */
  listLogNotes(name: string): string[] {
    return [...footerNotes(this.table, name), ...countUnusedNotes(this.unusedColumns.length, name)];
  }

  listNotes(name: string): string[] {
    // Spreadsheets hide the seconds by default, and then save the file without them.
    const isRounded = this.times.kind !== 'elapsed time' && this.isWholeMinutes && this.hasTies;
    const rounded =
      'the times have no seconds, so requests arrive in bursts; a spreadsheet may have dropped them';
    return [
      ...(isRounded ? [`${name}: ${rounded}`] : []),
      ...this.timeColumnNotes(name),
      ...footerNotes(this.table, name),
      ...this.columns.unusedNotes(this.table, name),
    ];
  }

  private timeColumnNotes(name: string): string[] {
    const { table, at } = this;
    const rivals = matchColumns(table, COLUMNS.time).filter((i) => !Object.values(at).includes(i));
    if (rivals.length === 0 || this.trace.columns?.time !== undefined) return [];
    const [chosen, others] = [[at.time], rivals].map((all) => listed(all.map((i) => table.columns[i])));
    return [
      `${name}: times are read from ${chosen}, not ${others}; to choose, add "columns: { time: NAME }" to the scenario`,
    ];
  }

  /** Other traces have adopted Mooncake's fields with another unit, so a file with further fields must state its unit. */
  private isMooncake(): boolean {
    const { columns, isJson } = this.table;
    if (!isJson || !MOONCAKE.split(',').every((name) => columns.includes(name))) return false;
    if (columns.toSorted().join() === MOONCAKE) return true;
    throw new DataError(
      0,
      '"timestamp" could be seconds or milliseconds; add "unit: s" or "unit: ms" to the scenario',
    );
  }

  /** Refuses a time column that may hold durations while another has timestamps, and two columns of timestamps. */
  private checkArrivalColumn(): void {
    const { table, at } = this;
    if (this.trace.columns?.time !== undefined) return;
    const { cells } = table.rows[0];
    const isStamp = (i: number): boolean =>
      cells[i].includes(':')
        ? parseTimestamp(cells[i]) !== null
        : /^1\d{9}(\d{3})*([.,]\d+)?$/.test(cells[i]);
    const doubtful = matchColumns(table, DURATION_NAMES);
    const mayBeDuration =
      !isStamp(at.time) && [...doubtful, ...matchColumns(table, withUnits(['time']))].includes(at.time);
    const rivals = (mayBeDuration ? [...cells.keys()] : doubtful).filter(
      (i) => isStamp(i) && (i === at.date || !Object.values(at).includes(i)) && i !== at.time,
    );
    if (rivals.length > 0) throw this.columns.ambiguous(table, 'time', [at.time, ...rivals]);
  }

  private readTimes(previous: TimeColumn | undefined): TimeColumn {
    const { time, date } = this.at;
    // A date column completes times of day.
    const needsDate = date >= 0 && date !== time && /^\d\d?:\d\d/.test(this.table.rows[0].cells[time]);
    return timeColumn(this.table, time, this.trace, { previous, date: needsDate ? date : undefined });
  }

  /** The origin that the file would have as the only trace. */
  ownStartUs(): number {
    return startOf({ ...this.times, us: [this.span.min] }, this.trace.start, this.trace);
  }

  private isStartRight({ originUs }: ReplayWindow): boolean {
    return (originUs ?? this.ownStartUs()) === this.timeline.startUs;
  }

  private addBatch({ fromUs, untilUs }: ReplayWindow): void {
    const { us } = this.times;
    this.isWholeMinutes &&= us.every((one) => one % MINUTE_US === 0);
    this.hasTies ||= this.isWholeMinutes && new Set(us).size < us.length;
    const insideUs: number[] = [];
    const rows = this.table.rows.filter((_, i) => {
      const atUs = simulatedUs(this.timeline, us[i]);
      if (atUs < fromUs) this.early++;
      else if (atUs >= untilUs) this.late++;
      else insideUs.push(atUs);
      return atUs >= fromUs && atUs < untilUs;
    });
    if (rows.length > 0) this.rows.add(this.readRows({ ...this.table, rows }, insideUs));
  }

  private readRows(table: CsvTable, atUs: readonly number[]): TraceRow[] {
    const { at, trace } = this;
    const [contextTokens, generatedTokens] = (['contextTokens', 'generatedTokens'] as const).map((key) => {
      const limits = { whole: true, min: 0, max: MAX_TOKENS, units: { token: 1, tokens: 1 } };
      const tokens = numberColumn(table, at[key], { ...numberOptions(trace), ...limits });
      this.ranges[key].add(tokens);
      return tokens;
    });
    const cellOf = (cells: readonly string[], key: Key): string => (at[key] < 0 ? '' : cells[at[key]]);
    // A cell is a slice that keeps its whole batch in memory, so the map gets a copy.
    const numbered = (cells: readonly string[], key: 'user' | 'session'): number | undefined =>
      isMissing(cellOf(cells, key))
        ? undefined
        : numberOf(this.numbers[key], JSON.stringify(plainText(cells[at[key]])));
    return table.rows.map(({ line, cells }, i) => ({
      atUs: atUs[i],
      contextTokens: contextTokens[i],
      generatedTokens: generatedTokens[i],
      ask: this.findTarget(cellOf(cells, 'model'), cellOf(cells, 'cluster'), line),
      user: numbered(cells, 'user'),
      session: numbered(cells, 'session'),
      prefix: this.readPrefix(cellOf(cells, 'prefix'), contextTokens[i], line),
    }));
  }

  private findTarget(modelCell: string, clusterCell: string, line: number): number {
    const index = numberOf(this.numbers.target, `${modelCell}\0${clusterCell}`);
    if (index < this.targets.length) return index;
    const find = (key: 'model' | 'cluster', cell: string): string | undefined => {
      const name = this.names[key].find(cell);
      if (name !== undefined || isMissing(cell)) return name;
      throw new DataError(
        line,
        `${this.names[key].unknown(key, cell)}; map it under "${key}s", or set "columns: { ${key}: none }"`,
      );
    };
    const model = find('model', modelCell) ?? this.trace.model;
    if (model === undefined)
      throw new DataError(line, 'this row names no model; add "model: NAME" to the scenario');
    this.targets.push({ model, cluster: find('cluster', clusterCell), line });
    return index;
  }

  private readPrefix(cell: string, contextTokens: number, line: number): number[] | undefined {
    const hashes = isMissing(cell) ? null : cell.match(/[^\s,;|"'[\]]+/g);
    if (hashes === null) return undefined;
    const { prefixBlock = PREFIX_BLOCK_TOKENS } = this.trace;
    if ((hashes.length - 1) * prefixBlock > contextTokens) {
      const cause = `${quoted(cell)} has ${hashes.length} blocks of ${prefixBlock} tokens, but the prompt has ${contextTokens} tokens`;
      throw new DataError(line, `${cause}; set "prefixBlock" to the number of tokens per hash`);
    }
    this.ranges.prefix.add([hashes.length]);
    return hashes.map((hash) =>
      /^\d+$/.test(hash) && Number(hash) < 2 ** 32 ? Number(hash) : keyOfName(hash) >>> 0,
    );
  }
}
