/** Resolves the sections that refer to data files. The result contains the data, so a run needs no files. */
import { routeLatencies } from '../../base/routes.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { ResolvedFault } from '../faults/resolved-faults.ts';
import type { Problems } from '../problems.ts';
import type { WorkloadContext } from '../places/workload-context.ts';
import type { ResolvedRegion, ResolvedWorkload } from '../resolved.ts';
import type { Region } from '../schema.ts';
import type { SectionEntries, SectionReader } from '../sections.ts';
import { latenciesSchema, outagesSchema, topologySchema, traceSchema, type Series } from './data-schema.ts';
import { resolveLatencies, type RoundTrips } from './resolve-latencies.ts';
import { resolveOutages } from './resolve-outages.ts';
import { resolveSeries } from './resolve-series.ts';
import { resolveTopology } from './resolve-topology.ts';
import { resolveTrace } from './resolve-traces.ts';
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
  const [graph, table] = [
    reader.single('topology', topologySchema),
    reader.single('latencies', latenciesSchema),
  ];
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
  context: WorkloadContext & ResolveContext,
): { workloads: ResolvedWorkload[]; faults: ResolvedFault[]; series: Record<string, ResolvedSeries> } {
  const replays = reader.listed('traces', traceSchema).map((trace) => resolveTrace(trace, context));
  return {
    workloads: replays.flatMap((replay) => replay?.workloads ?? []),
    faults: reader
      .listed('outages', outagesSchema)
      .flatMap((log) => resolveOutages(log, replays[0]?.timeline, context)),
    series: Object.fromEntries(
      [...series].map(([name, item]) => [name, resolveSeries(item, replays[0]?.timeline, context)!]),
    ),
  };
}
