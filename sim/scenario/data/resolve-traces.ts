/** Turns request traces into workloads, one for each trace and cluster. */
import { trustOf } from '../places/resolve-nodes.ts';
import { resolvePlaces } from '../places/resolve-places.ts';
import {
  checkDeadline,
  checkGateway,
  resolveRegions,
  usersStopUs,
  type WorkloadContext,
} from '../places/workload-context.ts';
import type { ResolvedWorkload } from '../resolved.ts';
import type { Item } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';
import { isMissing, numberColumn } from './csv-numbers.ts';
import {
  numberOptions,
  simulatedUs,
  startOf,
  timeColumn,
  withUnits,
  type Timeline,
  type TimeColumn,
} from './csv-times.ts';
import { readCsv, type CsvTable } from './csv.ts';
import { DataError, quoted } from './data-error.ts';
import type { Trace } from './data-schema.ts';
import { Columns, footerNotes, Names } from './names.ts';
import { quantileOfSorted } from '../../../core/kernel/quantile.ts';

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
    'request time',
    'start time',
    'elapsed',
    'offset',
    'seconds',
    'ts',
    't',
    'date',
  ]),
  date: ['date', 'day'],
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
  cluster: ['cluster', 'region', 'site'],
  user: ['user', 'user id', 'username', 'client', 'client id'],
};

const MAX_ROWS = 500_000;
const MAX_TOKENS = 10_000_000;
const FROM_US = 10_000_000;
const DEADLINE_US = 30_000_000;
const PEOPLE = 100;
const MINUTE_US = 60_000_000;

interface Row {
  readonly atUs: number;
  readonly contextTokens: number;
  readonly generatedTokens: number;
  readonly model: string;
  readonly cluster: string;
  /** Null if the trace has no user column. */
  readonly user: string | null;
}

export interface Replay {
  readonly workloads: ResolvedWorkload[];
  readonly timeline: Timeline;
}

/** Returns null if the entry has an error. */
export function resolveTrace({ place, value }: Item<Trace>, context: WorkloadContext): Replay | null {
  if (value === null) return null;
  const { problems, durationUs, nodes } = context;
  const known = problems.list.length;
  checkReferences(value, place, context);
  const shared =
    value.in === undefined
      ? [...nodes.keys()].filter((name) => hasGateway(name, context))
      : resolvePlaces(value.in, place.at('in'), context.clusters, problems);
  for (const name of shared) checkGateway(name, place.at('in'), value.in ?? [], context);
  const { from: fromUs = FROM_US, deadline: deadlineUs = DEADLINE_US } = value;
  checkDeadline(deadlineUs, place, context);
  const untilUs = value.until ?? usersStopUs(durationUs, deadlineUs);
  if (untilUs > durationUs)
    problems.add(
      place.at('until'),
      'the replay would continue after the end of the run',
      `at most ${formatDuration(durationUs)}`,
    );
  else if (fromUs >= untilUs) {
    const hint = 'by default, "until" is the end of the run minus the deadline and 10s';
    problems.add(
      place,
      `the replay would last from ${formatDuration(fromUs)} until ${formatDuration(untilUs)}`,
      'a longer duration',
      hint,
    );
  }
  if (problems.list.length > known || !problems.areNamesKnown || [...nodes.values()].includes(null))
    return null;
  return problems.data.readEither(place, value, (content, name) => {
    const columns = new Columns(COLUMNS, value.columns);
    const table = readCsv(content, { headerNames: columns.headerNames, maxRows: MAX_ROWS });
    columns.requireAll(table, ['time', 'contextTokens', 'generatedTokens']);
    const times = readTimes(table, columns, value);
    const timeline = {
      kind: times.kind,
      startUs: startOf(times, value.start, value),
      fromUs,
      speed: value.speed ?? 1,
    };
    const all = readRows(
      table,
      columns,
      times.us.map((us) => simulatedUs(timeline, us)),
      value,
      shared,
      context,
    );
    const rows = all.filter(({ atUs }) => atUs >= fromUs && atUs < untilUs);
    const outside = describeOutside(all, fromUs, untilUs, durationUs);
    if (rows.length === 0 && value.file !== undefined)
      throw new DataError(0, `no row is inside the run: ${outside.join('; ')}`);
    problems.notes.push(
      ...[...outside, ...describeRounding(times)].map((note) => `${name}: ${note}`),
      ...footerNotes(table, name),
      ...columns.unusedNotes(table, name),
    );
    if (problems.isAggregate)
      problems.notes.push(`${name}: aggregate mode uses only the mean rate and sizes of a trace`);
    const byCluster = new Map([...nodes.keys()].map((cluster) => [cluster, [] as Row[]]));
    for (const row of rows) byCluster.get(row.cluster)!.push(row);
    const named = new Set(all.map(({ cluster }) => cluster));
    const workloads = [...byCluster]
      .filter(([cluster]) => named.has(cluster))
      .map(([cluster, own]) => {
        const models = [...new Set(all.filter((row) => row.cluster === cluster).map(({ model }) => model))];
        const allowedRegions = resolveRegions(value.regions, place.at('regions'), cluster, context);
        const minTrust = trustOf(value.minTrust ?? 'experimental');
        const asks = models.map((model) => ({
          model,
          weight: Math.max(1, own.filter((row) => row.model === model).length),
          minTrust,
          allowedRegions,
        }));
        return {
          cluster,
          fromUs,
          untilUs,
          deadlineUs,
          asks,
          ...requestsOf(own, models, untilUs - fromUs, value),
        };
      });
    return { workloads, timeline };
  });
}

function hasGateway(cluster: string, { nodes }: WorkloadContext): boolean {
  return nodes.get(cluster)?.some(({ types }) => types.includes('gateway')) === true;
}

function checkReferences(
  trace: Trace,
  place: SourcePath,
  { models, clusters, problems }: WorkloadContext,
): void {
  if (trace.model !== undefined && !models.has(trace.model))
    problems.addUnknown(place.at('model'), 'model', trace.model, models.keys());
  for (const [key, model] of Object.entries(trace.models ?? {}))
    if (!models.has(model)) problems.addUnknown(place.at('models', key), 'model', model, models.keys());
  for (const [key, cluster] of Object.entries(trace.clusters ?? {}))
    if (!clusters.has(cluster))
      problems.addUnknown(place.at('clusters', key), 'cluster', cluster, clusters.keys());
}

type TraceColumns = Columns<keyof typeof COLUMNS>;

/** Reads the time column. If it holds only times of day, a date column completes it. */
function readTimes(table: CsvTable, columns: TraceColumns, trace: Trace): TimeColumn {
  const [time, date] = [columns.required(table, 'time'), columns.optional(table, 'date')];
  if (date < 0 || date === time || !/^\d\d?:\d\d/.test(table.rows[0].cells[time]))
    return timeColumn(table, time, trace);
  const rows = table.rows.map(({ line, cells }) => ({
    line,
    cells: cells.with(time, `${cells[date]} ${cells[time]}`),
  }));
  return timeColumn({ ...table, rows }, time, trace);
}

/** Returns the rows in order of time. Rows with equal times keep their order. */
function readRows(
  table: CsvTable,
  columns: TraceColumns,
  atUs: readonly number[],
  trace: Trace,
  shared: readonly string[],
  context: WorkloadContext,
): Row[] {
  const tokens = (key: 'contextTokens' | 'generatedTokens'): number[] =>
    numberColumn(table, columns.required(table, key), {
      ...numberOptions(trace),
      whole: true,
      min: 0,
      max: MAX_TOKENS,
      units: { token: 1, tokens: 1 },
    });
  const [contextTokens, generatedTokens] = [tokens('contextTokens'), tokens('generatedTokens')];
  const named = (key: 'model' | 'cluster', names: Names<string>): (string | undefined)[] => {
    const column = columns.optional(table, key);
    const found = new Map<string, string>();
    return table.rows.map(({ line, cells }) => {
      const cell = cells[column] ?? '';
      const name = found.get(cell) ?? names.find(cell);
      if (name !== undefined) found.set(cell, name);
      if (name !== undefined || isMissing(cell)) return name;
      throw new DataError(
        line,
        `${names.unknown(key, cell)}; map it under "${key}s", or set "columns: { ${key}: none }"`,
      );
    });
  };
  const models = named(
    'model',
    new Names([
      ...Object.entries(trace.models ?? {}),
      ...[...context.models.keys()].map((name) => [name, name] as const),
    ]),
  );
  const clusters = named('cluster', clusterNames(trace, context));
  const user = columns.optional(table, 'user');
  const able = new Set([...context.nodes.keys()].filter((name) => hasGateway(name, context)));
  // Users take turns among the shared clusters in order of appearance. Without a user column, rows do.
  const turns = new Map<string | number, number>();
  return [...atUs.keys()]
    .sort((a, b) => atUs[a] - atUs[b])
    .map((i) => {
      const { line, cells } = table.rows[i];
      const model = models[i] ?? trace.model;
      if (model === undefined)
        throw new DataError(line, 'this row names no model; add "model: NAME" to the scenario');
      const key = cells[user] ?? i;
      if (clusters[i] === undefined && !turns.has(key)) turns.set(key, turns.size);
      const cluster = clusters[i] ?? shared[turns.get(key)! % shared.length];
      if (!able.has(cluster))
        throw new DataError(
          line,
          `${cluster === undefined ? 'no cluster has a' : `${quoted(cluster)} has no`} gateway; add a node of type gateway`,
        );
      return {
        atUs: atUs[i],
        contextTokens: contextTokens[i],
        generatedTokens: generatedTokens[i],
        model,
        cluster,
        user: cells[user] ?? null,
      };
    });
}

/**
 * A cluster is known by its name, its label and the trace's own mapping. The only cluster of a region is also known by
 * that region's path and label.
 */
function clusterNames(trace: Trace, { clusters, regions }: WorkloadContext): Names<string> {
  const all = [...clusters.values()];
  const isAlone = (region: string): boolean =>
    all.filter(({ value }) => value?.region === region).length === 1;
  const alone = all.flatMap(({ name, value }) =>
    value !== null && isAlone(value.region) ? [[value.region, name] as const] : [],
  );
  return new Names(
    [
      ...Object.entries(trace.clusters ?? {}),
      ...all.map(({ name }) => [name, name] as const),
      ...all.flatMap(({ name, value }) => (value?.label === undefined ? [] : [[value.label, name] as const])),
      ...alone,
    ],
    alone.map(([region, name]) => [regions.get(region)?.value?.label ?? region, name]),
  );
}

function describeOutside(
  rows: readonly Row[],
  fromUs: number,
  untilUs: number,
  durationUs: number,
): string[] {
  const early = rows.filter(({ atUs }) => atUs < fromUs).length;
  const late = rows.filter(({ atUs }) => atUs >= untilUs).length;
  const neededUs = Math.ceil((rows.at(-1)!.atUs + 1 + durationUs - untilUs) / 1e6) * 1e6;
  const some = (count: number): string =>
    `${count} of ${rows.length} rows ${count === 1 ? 'is' : 'are'} not replayed`;
  return [
    ...(early === 0 ? [] : [`${some(early)} (before "start")`]),
    ...(late === 0
      ? []
      : [
          `${some(late)} (after the replay stops at ${formatDuration(untilUs)}); a complete replay needs a duration of ${neededUs / 1e6}s`,
        ]),
  ];
}

/** Spreadsheets hide the seconds by default, and then save the file without them. */
function describeRounding({ kind, us }: TimeColumn): string[] {
  const isRounded =
    kind !== 'elapsed time' && us.every((one) => one % MINUTE_US === 0) && new Set(us).size < us.length;
  return isRounded
    ? ['the times have no seconds, so requests arrive in bursts; a spreadsheet may have dropped them']
    : [];
}

/** Returns a workload's requests. The rate and the quantiles summarise them for code that only needs an estimate. */
function requestsOf(
  rows: readonly Row[],
  models: readonly string[],
  lengthUs: number,
  { people, streamed = 0 }: Trace,
) {
  const users = new Map([...new Set(rows.flatMap(({ user }) => user ?? []))].map((user, i) => [user, i]));
  const trace = {
    atUs: rows.map(({ atUs }) => atUs),
    contextTokens: rows.map(({ contextTokens }) => contextTokens),
    generatedTokens: rows.map(({ generatedTokens }) => generatedTokens),
    ask: rows.map(({ model }) => models.indexOf(model)),
    ...(users.size === 0 ? {} : { user: rows.map(({ user }) => users.get(user!)!) }),
  };
  return {
    users: Math.max(users.size, people ?? 0) || PEOPLE,
    meanGapUs: Math.max(1, Math.round(lengthUs / Math.max(rows.length, 0.001))),
    gapQuantiles: [1_000_000, 1_000_000],
    contextTokens: quantilesOf(trace.contextTokens),
    generatedTokens: quantilesOf(trace.generatedTokens),
    bytesPerToken: 4,
    ...(streamed === 0
      ? {}
      : { streaming: { streamedPpm: streamed, cancelledPpm: 0, cancelWithinUs: 1, invalidPpm: 0 } }),
    trace,
  };
}

function quantilesOf(values: readonly number[]): number[] {
  const sorted = Float64Array.from(values).sort();
  return Array.from({ length: 101 }, (_, i) => quantileOfSorted(sorted, i / 100) ?? 0);
}
