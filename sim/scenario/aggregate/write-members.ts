/** Writes the use of an aggregate scenario back as scenario syntax, without the names and other columns of its files. */
import { csvOf } from '../../../formats/csv-writer.ts';
import { writeDuration } from '../../../formats/write-quantities.ts';
import { isTraced, TraceReader } from '../../base/trace-rows.ts';
import { TRUST_LEVELS } from '../base/domain-fields.ts';
import type { RawScenario } from '../raw-scenario.ts';
import type { ResolvedScenario, ResolvedWorkload } from '../resolved.ts';

/**
 * Returns the sections that replace `members` and `traces`. They give the same results, and need no data files. A trace
 * with users becomes a table. `scenario` is the resolved form of `written`.
 */
export function inlineMembers(written: RawScenario, { workloads }: ResolvedScenario): RawScenario {
  const members = workloads.filter((one) => one.members !== undefined).map(writeTable);
  return {
    ...('members' in written || members.length > 0 ? { members } : {}),
    ...('traces' in written ? { traces: workloads.filter(isTraced).map(writeLog) } : {}),
  };
}

function writeCommon({ cluster, group, fromUs, untilUs, deadlineUs, asks }: ResolvedWorkload): object {
  return {
    in: cluster,
    ...(group === undefined ? {} : { name: group }),
    from: writeDuration(fromUs),
    until: writeDuration(untilUs),
    deadline: writeDuration(deadlineUs),
    minTrust: TRUST_LEVELS[asks[0].minTrust - 1],
    regions: asks[0].allowedRegions,
  };
}

function writeTable(workload: ResolvedWorkload): object {
  const { periodUs, demand, incomeMicros, ...use } = workload.members!;
  const income = incomeMicros?.map((micros) => (micros === null ? '' : micros / 1e6));
  const columns = Object.entries<readonly (number | string)[]>({ ...use, ...(income && { income }) });
  // The numbers keep a row that equals the sum of all others from being taken for a total.
  const rows = use.requests.map((_, row) => [row + 1, ...columns.map(([, values]) => values[row])]);
  return {
    ...writeCommon(workload),
    model: Object.fromEntries(workload.asks.map(({ model, weight }) => [model, weight])),
    ...(demand === undefined ? {} : { demand }),
    period: writeDuration(periodUs),
    decimal: 'point',
    text: csvOf([['id', ...columns.map(([name]) => name)], ...rows]),
  };
}

function writeLog(workload: ResolvedWorkload): object {
  const { asks, users, meanGapUs } = workload;
  const all = [...new TraceReader(workload)];
  // Only the rate matters, so the rows are spaced evenly.
  const rows = all.map((row, i) => [
    i * meanGapUs,
    row.contextTokens,
    row.generatedTokens,
    asks[row.ask].model,
  ]);
  return {
    ...writeCommon(workload),
    people: users,
    period: writeDuration(all.length * meanGapUs),
    text: csvOf([['time_us', 'context_tokens', 'generated_tokens', 'model'], ...rows]),
  };
}
