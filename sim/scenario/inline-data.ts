/** Writes the data of a resolved scenario back as scenario syntax, so that a derived scenario needs no data files. */
import { TraceReplay } from '../base/resampled-trace.ts';
import { isTraced } from '../base/trace-rows.ts';
import { writeFault } from './faults/write-faults.ts';
import type { RawScenario } from './raw-scenario.ts';
import type { ResolvedScenario, ResolvedWorkload } from './resolved.ts';
import { TRUST_LEVELS } from './base/domain-fields.ts';
import { writeDuration, writeShare } from '../../formats/write-quantities.ts';
import type { ResolvedSeries, ResolvedTopology } from './data/resolved-data.ts';
import { csvOf } from '../../formats/csv-writer.ts';

/** Replaces every reference to a data file. `scenario` is the resolved form of `written`. */
export function inlineData(written: RawScenario, scenario: ResolvedScenario): RawScenario {
  const { outages, ...inlined }: Record<string, unknown> = written;
  if (outages !== undefined)
    inlined['faults'] = scenario.faults.flatMap((fault) => writeFault(fault, { nodes: [] }));
  if ('traces' in written)
    inlined['traces'] = scenario.workloads.filter(isTraced).map((one) => writeTrace(one, scenario.seed));
  if ('latencies' in written) inlined['latencies'] = writeLatencies(scenario);
  if (scenario.topology !== undefined) inlined['topology'] = writeTopology(scenario.topology, scenario);
  if (scenario.series !== undefined)
    inlined['series'] = Object.fromEntries(
      Object.entries(scenario.series).map(([name, one]) => [name, writeSeries(one)]),
    );
  return inlined;
}

function writeTrace(workload: ResolvedWorkload, seed: number): object {
  const { cluster, users, fromUs, untilUs, deadlineUs, asks, streaming, prefixBlockTokens } = workload;
  const all = [...new TraceReplay(workload, seed)];
  const optional = (['user', 'session', 'prefix'] as const).filter((key) =>
    all.some((row) => row[key] !== undefined),
  );
  const header = ['time_us', 'context_tokens', 'generated_tokens', 'model', ...optional];
  const rows = all.map((row) => [
    row.atUs - fromUs,
    row.contextTokens,
    row.generatedTokens,
    asks[row.ask].model,
    ...optional.map((key) => [row[key] ?? []].flat().join(' ')),
  ]);
  // A table needs a row. This one is outside the run, so that a workload without requests keeps its place.
  if (rows.length === 0) rows.push([untilUs - fromUs, 0, 0, asks[0].model]);
  return {
    in: cluster,
    from: writeDuration(fromUs),
    until: writeDuration(untilUs),
    deadline: writeDuration(deadlineUs),
    people: users,
    minTrust: TRUST_LEVELS[asks[0].minTrust - 1],
    regions: asks[0].allowedRegions,
    ...(streaming === undefined ? {} : { streamed: writeShare(streaming.streamedPpm) }),
    ...(optional.length === 0 ? {} : { columns: Object.fromEntries(optional.map((key) => [key, key])) }),
    ...(optional.includes('prefix') ? { prefixBlock: prefixBlockTokens } : {}),
    text: csvOf([header, ...rows]),
  };
}

function writeSeries({ atUs, values, repeatUs }: ResolvedSeries): object {
  const text = csvOf([['time_us', 'value'], ...atUs.map((us, i) => [us, values[i]])]);
  return { text, ...(repeatUs === undefined ? {} : { repeat: writeDuration(repeatUs) }) };
}

function writeLatencies({ regions, network }: ResolvedScenario): object {
  const rows = regions.flatMap((from, i) =>
    regions.map((to, j) => [from.path, to.path, network.oneWayP95Us[i][j]]),
  );
  return { text: csvOf([['from', 'to', 'one_way_us'], ...rows]) };
}

function writeTopology(
  { sites, links, siteOfRegion }: ResolvedTopology,
  { regions }: ResolvedScenario,
): object {
  return {
    sites: Object.fromEntries(regions.map(({ path }, i) => [path, sites[siteOfRegion[i]].name])),
    links: links.map(({ between, oneWayP95Us }) => ({
      between: between.map((i) => sites[i].name),
      latency: writeDuration(oneWayP95Us),
    })),
  };
}
