/** Resolves the sections that refer to data files. The result contains the data, so a run needs no files. */
import { routeLatencies } from '../../base/routes.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { ResolvedFault } from '../faults/resolved-faults.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedRegion, ResolvedWorkload } from '../resolved.ts';
import type { Region } from '../schema.ts';
import type { SectionEntries, SectionReader } from '../sections.ts';
import { Clock } from './clock.ts';
import { latenciesSchema, outagesSchema, topologySchema, traceSchema, type Series } from './data-schema.ts';
import { resolveLatencies, type RoundTrips } from './resolve-latencies.ts';
import { resolveOutages } from './resolve-outages.ts';
import { resolveSeries } from './resolve-series.ts';
import { resolveTopology } from './resolve-topology.ts';
import { resolveTraces, type TraceContext } from './resolve-traces.ts';
import type { ResolvedSeries, ResolvedTopology } from './resolved-data.ts';

export interface MeasuredNetwork {
  /** Undefined if the scenario has no topology, and null if it has an invalid one. */
  readonly topology?: ResolvedTopology | null;
  /** The round trips that replace the `roundTrips` section. Pairs without a value get the latency inside a region. */
  readonly roundTrips?: RoundTrips;
}

const UNKNOWN: RoundTrips = () => undefined;

export function resolveMeasuredNetwork(
  reader: SectionReader,
  regions: readonly ResolvedRegion[],
  known: SectionEntries<Region>,
  insideUs: number,
  problems: Problems,
): MeasuredNetwork {
  const graph = reader.single('topology', topologySchema);
  const table = reader.single('latencies', latenciesSchema);
  for (const [place, names] of [
    [graph?.place.at('sites'), graph?.value?.sites],
    [table?.place.at('regions'), table?.value?.regions],
  ] as const)
    for (const path of Object.keys(names ?? {}))
      if (!known.has(path)) problems.addUnknown(place!.at(path), 'region', path, known.keys(), true);
  if (graph === null)
    return table === null ? {} : { roundTrips: resolveLatencies(table, regions, problems) ?? UNKNOWN };
  if (table !== null)
    problems.addOfKey(table.place, 'both latencies and topology are given', 'only one of them');
  const topology = resolveTopology(graph, regions, problems);
  if (topology === null) return { topology, roundTrips: UNKNOWN };
  const oneWayUs = routeLatencies(topology, []);
  const indexes = new Map(regions.map(({ path }, i) => [path, i]));
  return {
    topology,
    roundTrips: (from, to) =>
      from === to ? undefined : Math.max(insideUs, 2 * oneWayUs[indexes.get(from)!][indexes.get(to)!]),
  };
}

/** Returns the workloads of the `traces` section, the faults of the `outages` section, and the series. */
export function resolveLogs(
  reader: SectionReader,
  series: SectionEntries<Series>,
  context: TraceContext & ResolveContext,
): { workloads: ResolvedWorkload[]; faults: ResolvedFault[]; series: Record<string, ResolvedSeries> } {
  const replays = resolveTraces(reader.listed('traces', traceSchema), context);
  const clock = new Clock(replays.map(({ timeline }) => timeline));
  const logs = reader.listed('outages', outagesSchema);
  const faults: ResolvedFault[][] = [];
  const named: [string, ResolvedSeries][] = [];
  for (const hasStart of [true, false]) {
    for (const [i, log] of logs.entries())
      if ((log.value?.start !== undefined) === hasStart) faults[i] = resolveOutages(log, clock, context);
    for (const [i, item] of [...series.values()].entries())
      if ((item.value?.start !== undefined) === hasStart)
        named[i] = [item.name, resolveSeries(item, clock, context)!];
  }
  return {
    workloads: replays.flatMap(({ workloads }) => workloads),
    faults: faults.flat(),
    series: Object.fromEntries(named),
  };
}
