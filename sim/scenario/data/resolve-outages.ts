/** Turns the rows of an outage log into faults. */
import { coversRegion } from '../../../core/schema/regions.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { ResolvedFault } from '../faults/resolved-faults.ts';
import { prefixesOf } from '../places/resolve-network.ts';
import type { WorkloadContext } from '../places/workload-context.ts';
import type { ResolvedNode } from '../resolved.ts';
import type { Item } from '../sections.ts';
import { describeSpan, simulatedUs, type Clock } from './clock.ts';
import { Range } from './column-range.ts';
import { isMissing, isNumber } from '../../../formats/csv/csv-numbers.ts';
import {
  durationColumn,
  mismatch,
  numberOptions,
  timeColumn,
  unitOfColumn,
  US_PER_UNIT,
  withUnits,
  type TimeColumn,
} from '../../../formats/csv/csv-times.ts';
import { readCsv, type CsvTable } from '../../../formats/csv/csv.ts';
import { DataError, quoted } from '../../../formats/csv/data-error.ts';
import { OUTAGE_KINDS, type Outages } from './data-schema.ts';
import { Columns, footerNotes, Names } from './names.ts';
import { linksAt, siteNames } from './resolve-topology.ts';
import { orderOf, parseTimestamp } from '../../../formats/csv/timestamps.ts';
import { groupOf } from '../places/node-group.ts';

const COLUMNS = {
  start: withUnits(['start', 'start time', 'started', 'started at', 'begin', 'down at']),
  end: withUnits([
    'end',
    'end time',
    'ended',
    'ended at',
    'resolved',
    'resolved at',
    'restored',
    'up at',
    'until',
  ]),
  duration: withUnits(['duration', 'downtime', 'length', 'for']),
  target: ['target', 'node', 'host', 'component'],
  peer: ['peer', 'other end', 'destination', 'to'],
  kind: ['kind'],
};

const FALLBACKS = {
  start: withUnits(['at', 'timestamp', 'time']),
  target: ['cluster', 'site', 'region', 'source', 'from'],
  kind: ['type', 'fault'],
};

const MAX_FAULTS = 10_000;

type Kind = (typeof OUTAGE_KINDS)[number];
type OutageContext = ResolveContext & Pick<WorkloadContext, 'regions'>;
type OutageColumns = Columns<keyof typeof COLUMNS>;

const KIND_ALIASES = {
  down: 'crash',
  freeze: 'pause',
  partition: 'cut',
  link: 'cutLink',
  'link down': 'cutLink',
} as const;

export function resolveOutages(
  { place, value }: Item<Outages>,
  clock: Clock,
  context: OutageContext,
): ResolvedFault[] {
  const { problems, durationUs } = context;
  // Other errors would cause misleading ones here.
  if (value === null || problems.list.length > 0) return [];
  const read = problems.data.readEither(place, value, (content, name) => {
    const columns = new Columns(COLUMNS, value.columns, [FALLBACKS]);
    const table = readCsv(content, { headerNames: columns.headerNames });
    const needsEnd = columns.optional(table, 'duration') < 0;
    columns.requireAll(table, needsEnd ? ['start', 'end', 'target'] : ['start', 'target']);
    const { starts, endsUs } = readSpans(table, columns, value);
    const timeline = clock.align(starts, value, (note) => problems.notes.push(`${name}: ${note}`));
    const targets = new Targets(value, context);
    const target = columns.required(table, 'target');
    const peer = columns.optional(table, 'peer');
    const kind = columns.optional(table, 'kind');
    const outside: number[] = [];
    const faults = table.rows.flatMap(({ line, cells }, i) => {
      if (endsUs[i] < starts.us[i])
        throw new DataError(line, 'this outage ends before it starts; correct the row');
      const effect = targets.effectOf(cells[kind] ?? '', cells[target], cells[peer] ?? '', line);
      const atUs = simulatedUs(timeline, starts.us[i]);
      const untilUs = Number.isNaN(endsUs[i]) ? null : Math.max(atUs + 1, simulatedUs(timeline, endsUs[i]));
      if (atUs < durationUs && (untilUs ?? 1) > 0)
        return [{ ...effect, atUs: Math.max(0, atUs), untilUs } as ResolvedFault];
      outside.push(line);
      return [];
    });
    if (faults.length > MAX_FAULTS)
      throw new DataError(
        0,
        `more than ${MAX_FAULTS} outages are inside the run, which is the limit; shorten the run`,
      );
    const some = `${outside.length} of ${table.rows.length} outages ${outside.length === 1 ? 'is' : 'are'} outside the run`;
    if (outside.length > 0) problems.notes.push(`${name}: ${some} (the first on line ${outside[0]})`);
    problems.notes.push(...footerNotes(table, name), ...columns.unusedNotes(table, name));
    const ranges = {
      start: new Range().add(starts.us).describeTimes(starts),
      end: new Range().add(endsUs).describeTimes(starts),
      duration: new Range().add(endsUs.map((us, i) => us - starts.us[i])).describeLengths(1e6),
    };
    problems.data.onColumns(name, [
      ...columns.describe(table, ranges),
      describeSpan(timeline, new Range().add(starts.us).add(endsUs)),
    ]);
    return faults;
  });
  return read ?? [];
}

/** An end of NaN means that the outage lasts until the end of the run. */
function readSpans(
  table: CsvTable,
  columns: OutageColumns,
  log: Outages,
): { starts: TimeColumn; endsUs: readonly number[] } {
  const start = columns.required(table, 'start');
  const duration = columns.optional(table, 'duration');
  const end = duration < 0 ? columns.required(table, 'end') : columns.optional(table, 'end');
  // A date in either column can settle the order of day and month for both.
  const stamps = table.rows.flatMap(({ cells }) =>
    [start, end].flatMap((i) => parseTimestamp(cells[i] ?? '') ?? []),
  );
  const notation = { ...log, dates: log.dates ?? stamps.map(orderOf).find((order) => order !== undefined) };
  const starts = timeColumn(table, start, notation);
  const ends = end < 0 ? null : timeColumn(table, end, notation, { optional: true });
  if (ends !== null && ends.kind !== starts.kind && !ends.us.every(Number.isNaN))
    throw new DataError(table.headerLine, mismatch('the end', ends.kind, 'the start', starts.kind));
  if (duration < 0 || ends?.us.some(Number.isNaN) === false) return { starts, endsUs: ends!.us };
  const lengthsUs = readDurations(table, duration, starts, log);
  return {
    starts,
    endsUs: starts.us.map((us, i) =>
      Number.isNaN(ends?.us[i] ?? NaN) ? us + Math.round(lengthsUs[i]) : ends!.us[i],
    ),
  };
}

function readDurations(table: CsvTable, column: number, starts: TimeColumn, log: Outages): number[] {
  const stated =
    unitOfColumn(table, column, log) ?? (log.unit === undefined ? undefined : US_PER_UNIT[log.unit]);
  const plain = table.rows.find(({ cells }) => isNumber(cells[column]));
  if (stated === undefined && plain !== undefined && starts.kind !== 'elapsed time')
    throw new DataError(
      plain.line,
      `the duration ${quoted(plain.cells[column])} has no unit; add one to the scenario, e.g. "unit: min"`,
    );
  // Spreadsheets write durations as h:mm:ss.
  const rows = table.rows.map(({ line, cells }) => {
    const [, h, m, s] = /^(\d+):([0-5]\d):([0-5]\d)$/.exec(cells[column]) ?? [];
    return {
      line,
      cells:
        h === undefined ? cells : cells.with(column, `${Number(h) * 3600 + Number(m) * 60 + Number(s)}s`),
    };
  });
  return durationColumn({ ...table, rows }, column, stated ?? 1e6, {
    ...numberOptions(log),
    optional: true,
    min: 0,
  });
}

/** Looks up the nodes, clusters and sites that a log names. */
class Targets {
  private readonly own: Names<string>;
  private readonly kinds: Names<Kind>;
  private readonly places: Names<string>;
  private readonly sites: Names<number>;
  private readonly nodes: readonly ResolvedNode[];
  private readonly context: ResolveContext;

  constructor(log: Outages, context: OutageContext) {
    this.context = context;
    this.nodes = [...context.nodes.values()].flatMap((own) => own ?? []);
    this.own = new Names(Object.entries(log.targets ?? {}));
    this.kinds = new Names<Kind>([
      ...Object.entries(log.kinds ?? {}),
      ...OUTAGE_KINDS.map((kind) => [kind, kind] as const),
      ...Object.entries(KIND_ALIASES),
    ]);
    const words = this.nodes.flatMap(({ name, cluster, region }) => [
      cluster,
      name,
      groupOf(name),
      ...prefixesOf(region),
    ]);
    const [ofClusters, ofRegions] = [context.clusters, context.regions].map((items) =>
      [...items.values()].flatMap(({ name, value }) =>
        value?.label !== undefined && words.includes(name) ? [[value.label, name] as const] : [],
      ),
    );
    // As in traces, a cluster's label wins over the same label of a region.
    const labels = [
      ...ofClusters,
      ...ofRegions.filter(([label]) => !ofClusters.some(([own]) => own === label)),
    ];
    this.places = new Names(
      words.map((word) => [word, word]),
      labels,
    );
    this.sites = siteNames(context.topology?.sites ?? []);
  }

  /** Without a kind, a row with two ends cuts a link or partitions two places, and a row with one target crashes it. */
  effectOf(kindCell: string, target: string, peer: string, line: number): object {
    const ends = (isMissing(peer) ? [target] : [target, peer]).map((name) => this.own.find(name) ?? name);
    const fail = (cause: string, key = 'targets'): never => {
      throw new DataError(line, `${cause}; correct the row, or map the name under "${key}"`);
    };
    const areSites = ends.every((name) => this.sites.find(name) !== undefined);
    const isPlace = ends.length === 1 && this.places.find(ends[0]) !== undefined;
    const usual = areSites && !isPlace ? 'cutLink' : ends.length === 2 ? 'cut' : 'crash';
    const kind = isMissing(kindCell)
      ? usual
      : (this.kinds.find(kindCell) ?? fail(this.kinds.unknown('kind of outage', kindCell), 'kinds'));
    if (kind === 'cutLink') {
      const { topology } = this.context;
      if (topology === undefined)
        throw new DataError(
          line,
          'a link outage needs a topology; add one to the scenario, or use the kind "cut"',
        );
      const links = linksAt(
        topology!,
        ends.map((name) => this.sites.find(name) ?? fail(this.sites.unknown('site', name))),
      );
      return links.length > 0
        ? { kind, links }
        : fail(`the topology has no link at ${ends.map(quoted).join(' and ')}`);
    }
    const words = ends.map(
      (name) => this.places.find(name) ?? fail(this.places.unknown('node, cluster or region', name)),
    );
    const [first, second] = words.map((word) => this.nodesOf(word));
    if (kind !== 'cut') {
      if (second !== undefined)
        throw new DataError(line, `a ${kind} has one target; clear the other end, or change the kind`);
      return { kind, nodes: first.map(({ name }) => name) };
    }
    const others = (second ?? this.nodes).filter((node) => !first.includes(node));
    if (others.length === 0) fail(`no node is on the other side of ${quoted(words[0])}`);
    return { kind, from: this.sideOf(first), to: this.sideOf(others), bothWays: true };
  }

  private nodesOf(word: string): ResolvedNode[] {
    const named = this.nodes.filter(
      ({ name, cluster }) => word === cluster || word === name || word === groupOf(name),
    );
    return named.length > 0 ? named : this.nodes.filter(({ region }) => coversRegion(word, region));
  }

  /** Lists whole clusters by name, and other nodes singly. */
  private sideOf(nodes: readonly ResolvedNode[]): string[] {
    const chosen = new Set(nodes);
    return [...this.context.nodes].flatMap(([cluster, own]) =>
      own!.every((node) => chosen.has(node))
        ? [cluster]
        : own!.filter((node) => chosen.has(node)).map(({ name }) => name),
    );
  }
}
