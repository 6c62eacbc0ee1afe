/** Turns a table of members into workloads, one for each cluster and group. */
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';
import { DataError, quoted } from '../../../formats/csv/data-error.ts';
import { demandOfMembers } from '../data/member-demand.ts';
import { clusterNames, hasGateway } from '../data/resolve-traces.ts';
import { DAY_US } from '../../../formats/csv/timestamps.ts';
import type { Billing } from '../data/usage-log.ts';
import { trustOf } from '../places/resolve-nodes.ts';
import {
  checkDeadline,
  checkGateway,
  DEADLINE_US,
  resolveRegions,
  type WorkloadContext,
} from '../places/workload-context.ts';
import type { ResolvedWorkload } from '../resolved.ts';
import type { Item } from '../sections.ts';
import { MemberTable, type MemberColumns } from './member-table.ts';
import type { WrittenMembers } from './members-schema.ts';
import { groupKey } from './resolved-members.ts';

/** Each group has its own metrics. The limits also keep a column of names or remarks out of the results. */
const MAX_GROUPS = 50;
const MAX_NAME_LENGTH = 60;
const SHORTEST_MONTH_US = 28 * DAY_US;

interface Part {
  readonly cluster: string;
  readonly group: string | undefined;
  readonly rows: number[];
}

/** `others` are the workloads of `users` and `traces`. A table's group can share a name with them. */
export function resolveMembers(
  items: readonly Item<WrittenMembers>[],
  others: readonly ResolvedWorkload[],
  billing: Billing,
  context: WorkloadContext,
): ResolvedWorkload[] {
  const spellings = new Map(others.flatMap(({ group }) => (group ? [[groupKey(group), group]] : [])));
  return items.flatMap(({ place, value }) =>
    value === null ? [] : resolveTable(value, place, spellings, billing, context),
  );
}

function resolveTable(
  written: WrittenMembers,
  place: SourcePath,
  spellings: Map<string, string>,
  { monthUs, currency }: Billing,
  context: WorkloadContext,
): ResolvedWorkload[] {
  const { problems, durationUs, nodes } = context;
  const known = problems.list.length;
  const { period: periodUs = monthUs, deadline: deadlineUs = DEADLINE_US, demand } = written;
  const { from: fromUs = 0, until: untilUs = Math.max(durationUs, monthUs) } = written;
  checkDeadline(deadlineUs, place, context);
  if (fromUs >= Math.min(untilUs, durationUs))
    problems.add(place, 'these members never subscribe', '"from" before "until" and the end of the run');
  if (written.in !== undefined && !context.clusters.has(written.in))
    problems.addUnknown(place.at('in'), 'cluster', written.in, context.clusters.keys());
  else if (written.in !== undefined) checkGateway(written.in, place.at('in'), [written.in], context);
  if (demand !== undefined && !context.demands.has(demand))
    problems.addUnknown(place.at('demand'), 'demand', demand, context.demands.keys());
  if (!problems.areNamesKnown || [...nodes.values()].includes(null)) return [];
  const models = resolveModels(written, place, context);
  const sizes = demand === undefined ? undefined : context.demands.get(demand)?.value;
  if (problems.list.length > known || sizes === null) return [];
  const workloads = problems.data.readPersonal(place, written, (content, name) => {
    const table = new MemberTable(content, written, currency);
    checkSizes(table, written);
    const parts = splitRows(table, written, spellings, context);
    problems.notes.push(...table.listNotes(name));
    if (written.period === undefined && monthUs < SHORTEST_MONTH_US)
      problems.notes.push(
        `${name}: a row is read as the use in one billing month, which lasts only ${formatDuration(monthUs)}; otherwise set "period"`,
      );
    problems.data.onColumns(name, table.describeColumns());
    return parts.map(({ cluster, group, rows }): ResolvedWorkload => {
      const allowedRegions = resolveRegions(written.regions, place.at('regions'), cluster, context);
      const minTrust = trustOf(written.minTrust ?? 'experimental');
      const columns = selectRows(table.values, rows);
      return {
        cluster,
        ...(group === undefined ? {} : { group }),
        fromUs,
        untilUs,
        deadlineUs,
        asks: models.map(([model, weight]) => ({ model, weight, minTrust, allowedRegions })),
        bytesPerToken: 4,
        ...demandOfMembers({ periodUs, ...columns, ...(demand === undefined ? {} : { demand }) }),
        ...(sizes && { contextTokens: sizes.contextTokens, generatedTokens: sizes.generatedTokens }),
      };
    });
  });
  return workloads ?? [];
}

/** Returns the requested models with their weights. */
function resolveModels(
  { model }: WrittenMembers,
  place: SourcePath,
  { models, nodes, problems }: WorkloadContext,
): [string, number][] {
  const held = new Set([...nodes.values()].flatMap((own) => own!.flatMap((node) => node.installedModels)));
  const candidates = [...(models.size === 1 ? models.keys() : held)];
  const chosen = model ?? (candidates.length === 1 ? candidates[0] : {});
  const weights = Object.entries(typeof chosen === 'string' ? { [chosen]: 1 } : chosen);
  if (weights.length === 0)
    problems.addOfKey(place.at('model'), 'model is missing', 'the model that these members use');
  for (const [name] of weights)
    if (!models.has(name)) problems.addUnknown(place.at('model'), 'model', name, models.keys());
  return weights;
}

function checkSizes({ values }: MemberTable, { demand }: WrittenMembers): void {
  if (values.contextTokens === undefined && demand === undefined)
    throw new DataError(
      0,
      'the sizes of requests are missing; add the columns "input_tokens" and "output_tokens", name them under "columns", or add "demand: NAME" to the scenario',
    );
  if (values.contextTokens !== undefined && demand !== undefined)
    throw new DataError(0, 'the table has tokens, so "demand" has no effect; remove it from the scenario');
}

/** Splits the rows by cluster and group. `spellings` holds the first spelling of each group's name. */
function splitRows(
  table: MemberTable,
  written: WrittenMembers,
  spellings: Map<string, string>,
  context: WorkloadContext,
): Part[] {
  const clusters = clusterNames({}, context);
  const withGateway = [...context.nodes.keys()].filter((name) => hasGateway(name, context));
  const usual = written.in ?? (withGateway.length === 1 ? withGateway[0] : undefined);
  const findCluster = (row: number, label: string | undefined): string => {
    const cluster = label === undefined ? usual : clusters.find(label);
    if (cluster !== undefined && withGateway.includes(cluster)) return cluster;
    if (label === undefined)
      throw table.errorAt(row, 'this row names no cluster; add "in: NAME" to the scenario');
    if (cluster !== undefined)
      throw table.errorAt(row, `${quoted(cluster)} has no gateway; add a node of type gateway`);
    throw table.errorAt(
      row,
      `${clusters.unknown('cluster', label)}; correct it, or set "columns: { cluster: none }"`,
    );
  };
  const findGroup = (row: number, label: string): string => {
    const key = groupKey(label);
    if (!spellings.has(key)) spellings.set(key, label);
    const remedy = 'correct the column, or set "columns: { group: none }"';
    if (spellings.size > MAX_GROUPS)
      throw table.errorAt(row, `there are more than ${MAX_GROUPS} groups; ${remedy}`);
    if (label.length > MAX_NAME_LENGTH)
      throw table.errorAt(row, `the group's name is longer than ${MAX_NAME_LENGTH} characters; ${remedy}`);
    if (context.clusters.size > 1 && context.clusters.has(label))
      throw table.errorAt(
        row,
        `the cluster ${label} already has metrics under the name of this group; ${remedy}`,
      );
    return spellings.get(key)!;
  };
  const parts: Part[] = [];
  const byLabels = new Map<string, Part>();
  for (const row of table.values.requests.keys()) {
    const clusterLabel = table.labelOf(row, 'cluster');
    const groupLabel = table.labelOf(row, 'group') ?? written.name;
    const labels = `${clusterLabel ?? ''}\0${groupLabel ?? ''}`;
    if (!byLabels.has(labels)) {
      const cluster = findCluster(row, clusterLabel);
      const group = groupLabel === undefined ? undefined : findGroup(row, groupLabel);
      const isSame = (part: Part): boolean => part.cluster === cluster && part.group === group;
      if (!parts.some(isSame)) parts.push({ cluster, group, rows: [] });
      byLabels.set(labels, parts.find(isSame)!);
    }
    byLabels.get(labels)!.rows.push(row);
  }
  return parts;
}

function selectRows(columns: MemberColumns, rows: readonly number[]): MemberColumns {
  const selected = Object.entries(columns).map(([key, values]) => [key, rows.map((row) => values[row])]);
  return Object.fromEntries(selected) as MemberColumns;
}
