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
import { counted } from '../../../formats/quantity-text.ts';
import { formatDuration, NEVER_US } from '../../../formats/units.ts';
import { shareOrigins, simulatedUs, type LoneTrace, type Timeline } from './clock.ts';
import type { Texts } from '../../../formats/csv/csv.ts';
import { DataError, quoted } from '../../../formats/csv/data-error.ts';
import type { Trace } from './data-schema.ts';
import { demandOfMembers } from './member-demand.ts';
import { describeUnused, Names } from './names.ts';
import { DAY_US } from '../../../formats/csv/timestamps.ts';
import { LogSpan, sumByUser, type Billing } from './usage-log.ts';
import { TraceBuilder } from './trace-builder.ts';
import { PREFIX_BLOCK_TOKENS, TraceFile } from './trace-file.ts';
import { resolveGroup } from '../places/resolve-group.ts';
import { withResampling } from './resolve-resampling.ts';
import { resolveRetry } from '../base/extension-use.ts';

/** Larger traces are packed into strings. Smaller ones stay readable in the resolved scenario. */
const MAX_PLAIN_ROWS = 500_000;
const FROM_US = 10_000_000;
const DEADLINE_US = 30_000_000;

export interface TraceContext extends WorkloadContext {
  readonly billing: Billing;
}

interface Replay {
  readonly workloads: ResolvedWorkload[];
  readonly timeline: Timeline;
  readonly ownStartUs: number;
  readonly columns: readonly string[];
}

/** Resolves all traces on one clock. Returns none if one has an error. */
export function resolveTraces(items: readonly Item<Trace>[], context: TraceContext): Replay[] {
  const { data, notes } = context.problems;
  const traces = items.flatMap((item) => {
    const { place, value } = item;
    if (value === null) return [];
    const window = readWindowOf(value, context);
    const lone = readFile(place, value, context, (content, name): LoneTrace => ({
      ...TraceFile.peek(content, value, window),
      ...window,
      name,
      hasOwnStart: (value.start ?? value.period) !== undefined,
    }));
    if (lone === null) checkReferences(value, place, context);
    return lone === null ? [] : { item, lone };
  });
  const noteCount = notes.length;
  let { originsUs } = shareOrigins(traces.map(({ lone }) => lone));
  // The loop runs a second time only if an unsorted file has an earlier row that moves an origin.
  for (;;) {
    const replays = traces.flatMap(({ item }, i) => resolveTrace(item, originsUs[i], context) ?? []);
    if (replays.length < items.length) return [];
    const exact = shareOrigins(traces.map(({ lone }, i) => ({ ...lone, startUs: replays[i].ownStartUs })));
    if (exact.originsUs.join() === originsUs.join()) {
      if (!context.problems.isAggregate) notes.push(...exact.notes);
      replays.forEach(({ columns }, i) => data.onColumns(traces[i].lone.name, columns));
      return replays;
    }
    originsUs = exact.originsUs;
    notes.length = noteCount;
  }
}

function windowOf(trace: Trace, durationUs: number): Record<'fromUs' | 'untilUs' | 'deadlineUs', number> {
  const { from: fromUs = FROM_US, deadline: deadlineUs = DEADLINE_US } = trace;
  return { fromUs, deadlineUs, untilUs: trace.until ?? usersStopUs(durationUs, deadlineUs) };
}

/** Returns the simulated times of the rows that are read. Aggregate mode reads a whole log, however long the run is. */
function readWindowOf(trace: Trace, context: WorkloadContext): Record<'fromUs' | 'untilUs', number> {
  const { fromUs, untilUs } = windowOf(trace, context.durationUs);
  if (!context.problems.isAggregate) return { fromUs, untilUs };
  return {
    fromUs,
    untilUs: trace.period === undefined ? NEVER_US : fromUs + trace.period / (trace.speed ?? 1),
  };
}

function readFile<T>(
  place: SourcePath,
  trace: Trace,
  { problems: { data, isAggregate } }: WorkloadContext,
  parse: (content: Texts, name: string) => T,
): T | null {
  return isAggregate ? data.readPersonal(place, trace, parse) : data.readEither(place, trace, parse);
}

/** Returns null if the entry has an error. */
function resolveTrace(
  { place, value }: Item<Trace>,
  originUs: number | undefined,
  context: TraceContext,
): Replay | null {
  if (value === null) return null;
  const { problems, durationUs, nodes } = context;
  const known = problems.list.length;
  checkReferences(value, place, context);
  const [hasSessions, hasPrefixes] = [value.columns?.session, value.columns?.prefix].map(
    (name) => (name ?? 'none') !== 'none',
  );
  if (value.prefixBlock !== undefined && !hasPrefixes)
    problems.add(
      place.at('prefixBlock'),
      'prefixBlock has no effect without prefixes',
      '"columns: { prefix: NAME }"',
    );
  const shared =
    value.in === undefined
      ? [...nodes.keys()].filter((name) => hasGateway(name, context))
      : resolvePlaces(value.in, place.at('in'), context.clusters, problems);
  for (const name of shared) checkGateway(name, place.at('in'), value.in ?? [], context);
  const { fromUs, untilUs, deadlineUs } = windowOf(value, durationUs);
  checkDeadline(deadlineUs, place, context);
  const retry = resolveRetry(value.retry, place, problems);
  const group = resolveGroup(value, place, context);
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
  return readFile(place, value, context, (content, name) => {
    const model = new Names([
      ...Object.entries(value.models ?? {}),
      ...[...context.models.keys()].map((one) => [one, one] as const),
    ]);
    const file = TraceFile.read(
      content,
      value,
      { ...readWindowOf(value, context), originUs },
      { model, cluster: clusterNames(value, context) },
    );
    const { isAggregate } = problems;
    const outside = isAggregate ? describeUnread(file) : describeOutside(file, untilUs, durationUs);
    if (file.rows.count === 0 && (value.file !== undefined || isAggregate))
      throw new DataError(0, `no row is inside the run: ${outside.join('; ')}`);
    if (!isAggregate) checkExcerpt(file, value, untilUs, durationUs);
    const notes = isAggregate ? file.listLogNotes(name) : file.listNotes(name);
    problems.notes.push(...outside.map((note) => `${name}: ${note}`), ...notes);
    if (!isAggregate) for (const note of outside) problems.excerptNotes.add(`${name}: ${note}`);
    const isPacked = hasSessions || hasPrefixes || file.early + file.rows.count + file.late > MAX_PLAIN_ROWS;
    const { people, streamed = 0, prefixBlock = PREFIX_BLOCK_TOKENS } = value;
    const span = new LogSpan();
    const builders = distribute(file, shared, span, context);
    const lengthUs = isAggregate ? measureLog(span, value, name, context) : untilUs - fromUs;
    const isTable = isAggregate && file.hasUsers;
    const workloads = builders.map(([cluster, builder]) => {
      const allowedRegions = resolveRegions(value.regions, place.at('regions'), cluster, context);
      const minTrust = trustOf(value.minTrust ?? 'experimental');
      return {
        cluster,
        fromUs,
        untilUs,
        deadlineUs,
        ...retry,
        ...group,
        asks: [...builder.models].map(([one, i]) => ({
          model: one,
          weight: builder.weights[i] ?? 1,
          minTrust,
          allowedRegions,
        })),
        bytesPerToken: 4,
        ...(streamed === 0
          ? {}
          : { streaming: { streamedPpm: streamed, cancelledPpm: 0, cancelWithinUs: 1, invalidPpm: 0 } }),
        ...(hasPrefixes ? { prefixBlockTokens: prefixBlock } : {}),
        ...(isTable
          ? tabulate(builder, cluster, lengthUs, value, file.timeline, context)
          : builder.finish(lengthUs, people, isPacked)),
      };
    });
    if (value.resample !== undefined && (hasSessions || hasPrefixes) && hasPrefixCache(context))
      problems.addOfKey(
        place.at('resample'),
        'resampling repeats prompts, which would add hits in the prefix cache',
        'no "resample", or no "session" and "prefix" under "columns"',
      );
    if (isTable && value.resample !== undefined)
      problems.notes.push(`${name}: aggregate mode ignores "resample"`);
    return {
      workloads: isTable
        ? workloads
        : withResampling(workloads, value.resample, place.at('resample'), problems),
      timeline: file.timeline,
      ownStartUs: file.ownStartUs(),
      columns: [...file.describeColumns(), ...(isAggregate ? describeUnused(file.unusedColumns) : [])],
    };
  });
}

/** Returns the simulated time that a log covers, and tells the user how aggregate mode reads it. */
function measureLog(
  span: LogSpan,
  trace: Trace,
  name: string,
  { problems, durationUs }: TraceContext,
): number {
  const { period, speed = 1, until } = trace;
  const lengthUs =
    period === undefined ? span.lengthUs(DAY_US / speed) : Math.max(1, Math.round(period / speed));
  const covered =
    lengthUs < DAY_US
      ? `only ${Math.round(lengthUs / 1e6)} seconds`
      : `${Number((lengthUs / DAY_US).toFixed(1))} days`;
  if (period === undefined)
    problems.notes.push(
      `${name}: the log covers ${covered}, and its rate applies to every month; to state another span, set "period"`,
    );
  if (until !== undefined && until < durationUs)
    problems.notes.push(
      `${name}: its users leave at "until" (${formatDuration(until)}); to read only a part of the log, set "period" instead`,
    );
  return lengthUs;
}

/** Turns one cluster's rows into a table of members. With `people`, it also has the members who sent nothing. */
function tabulate(
  builder: TraceBuilder,
  cluster: string,
  periodUs: number,
  { people = 1, from = 0, until }: Trace,
  { startUs, fromUs }: Timeline,
  { billing, durationUs }: TraceContext,
) {
  const dayOf = (atUs: number): number => Math.floor((startUs + atUs - fromUs) / billing.dayUs);
  const count = Math.max(builder.userCount, people);
  const sums = sumByUser(builder.rows(), count, billing.lifelineOf(cluster), dayOf);
  const untilUs = until ?? Math.max(durationUs, billing.monthUs);
  return { fromUs: from, untilUs, ...demandOfMembers({ periodUs, ...sums }) };
}

function hasPrefixCache({ nodes, problems }: WorkloadContext): boolean {
  const all = [...nodes.values()].flatMap((ofCluster) => ofCluster ?? []);
  return !problems.isAggregate && all.some(({ accelerator }) => accelerator?.prefixCache !== undefined);
}

export function hasGateway(cluster: string, { nodes }: WorkloadContext): boolean {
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

/** Divides the rows among the clusters. For rows that name none, users take turns, or else sessions, or else single rows. */
function distribute(
  { rows, targets }: TraceFile,
  shared: readonly string[],
  span: LogSpan,
  context: WorkloadContext,
): [string, TraceBuilder][] {
  for (const { cluster = shared[0], line } of targets)
    if (!hasGateway(cluster, context))
      throw new DataError(
        line,
        `${cluster === undefined ? 'no cluster has a' : `${quoted(cluster)} has no`} gateway; add a node of type gateway`,
      );
  const builders = new Map([...context.nodes.keys()].map((name) => [name, new TraceBuilder()]));
  const ofUser: string[] = [];
  const ofSession: string[] = [];
  let turn = 0;
  const next = (): string => shared[turn++ % shared.length];
  for (const row of rows.drain()) {
    span.add(row.atUs);
    let { cluster } = targets[row.ask];
    if (row.user !== undefined) cluster ??= ofUser[row.user] ??= next();
    if (row.session !== undefined) cluster ??= ofSession[row.session] ??= next();
    builders.get(cluster ?? next())!.add(row, targets[row.ask].model);
  }
  if (rows.count === 0) builders.get(targets[0].cluster ?? next())!.models.set(targets[0].model, 0);
  return [...builders].filter(([, { models }]) => models.size > 0);
}

/**
 * A cluster is known by its name, its label and the trace's own mapping. The only cluster of a region is also known by
 * that region's path and label.
 */
export function clusterNames(
  trace: Pick<Trace, 'clusters'>,
  { clusters, regions }: WorkloadContext,
): Names<string> {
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

function describeUnread({ early, late, rows }: TraceFile): string[] {
  const some = (count: number, where: string): string[] =>
    count === 0
      ? []
      : [`${count} of ${early + rows.count + late} rows ${count === 1 ? 'is' : 'are'} left out (${where})`];
  return [...some(early, 'before "start"'), ...some(late, 'after "period"')];
}

/** Returns the duration, in seconds, of a run that replays the last row and then rests as long as this one. */
function neededSecondsOf({ span, timeline }: TraceFile, untilUs: number, durationUs: number): number {
  return Math.ceil((simulatedUs(timeline, span.max) + 1 + durationUs - untilUs) / 1e6);
}

/**
 * An `until`, or a run that is shorter than the trace, chooses an excerpt. If the run is as long as the trace, only the
 * default pauses at its start and end drop rows, so this throws DataError.
 */
function checkExcerpt(file: TraceFile, { until }: Trace, untilUs: number, durationUs: number): void {
  const { late, span, timeline } = file;
  const lengthUs = simulatedUs(timeline, span.max) - timeline.fromUs;
  if (late === 0 || until !== undefined || lengthUs > durationUs) return;
  const stop = `${untilUs / 1e6}s`;
  throw new DataError(
    0,
    `the replay would stop at ${stop}, before the last ${counted(late, 'row')}, to leave time for the answers; ` +
      `set "duration: ${neededSecondsOf(file, untilUs, durationUs)}s" to replay every row, or add "until: ${stop}" to the trace`,
  );
}

function describeOutside(file: TraceFile, untilUs: number, durationUs: number): string[] {
  const { early, late, rows, span, timeline } = file;
  const beginsLate = early + rows.count === 0 && timeline.kind === 'elapsed time';
  const some = (count: number): string =>
    `${count} of ${early + rows.count + late} rows ${count === 1 ? 'is' : 'are'} not replayed`;
  return [
    ...(early === 0 ? [] : [`${some(early)} (before "start")`]),
    ...(late === 0
      ? []
      : [
          `${some(late)} (after the replay stops at ${formatDuration(untilUs)}); a complete replay needs a duration of ${neededSecondsOf(file, untilUs, durationUs)}s`,
        ]),
    ...(beginsLate ? [`to begin at the first row, add "start: ${Math.floor(span.min / 1e6)}s"`] : []),
  ];
}
