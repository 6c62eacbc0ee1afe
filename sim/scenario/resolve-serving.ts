/** Resolves the inputs of the serving metrics, and reports those that cannot take effect. */
import { isTraced, sendsUntilUs } from '../base/trace-rows.ts';
import { groupBy } from '../base/group-by.ts';
import { objectiveSchema } from './base/serving-schema.ts';
import type { Problems } from './problems.ts';
import type { ResolvedScenario, ResolvedWorkload } from './resolved.ts';
import type { Cluster } from './schema.ts';
import { resolveLimits } from './places/resolve-group.ts';
import { SourcePath, type Source } from '../../formats/source.ts';
import { formatDuration } from '../../formats/units.ts';
import type { Item, SectionEntries, SectionReader } from './sections.ts';

export function resolveObjective(
  reader: SectionReader,
  problems: Problems,
): Pick<ResolvedScenario, 'objective'> {
  const item = reader.single('objective', objectiveSchema);
  return item?.value ? resolveLimits(item.value, item.place, problems) : {};
}

export function resolveWarmUp(
  item: Item<number | undefined> | null,
  workloads: readonly ResolvedWorkload[],
  problems: Problems,
): Pick<ResolvedScenario, 'warmUpUs'> {
  if (!item?.value || problems.list.length > 0) return {};
  const lastUs = workloads.reduce((most, one) => Math.max(most, sendsUntilUs(one)), 0);
  if (item.value >= lastUs)
    problems.add(
      item.place,
      'no request would be sent after the warm-up',
      lastUs === 0
        ? 'users or traces'
        : `less than ${formatDuration(lastUs)}, or ${workloads.some(isTraced) ? 'rows after that time' : 'a longer duration'}`,
    );
  return { warmUpUs: item.value };
}

export function checkCarbon(
  clusters: SectionEntries<Cluster>,
  series: ResolvedScenario['series'],
  problems: Problems,
): void {
  const { seriesNames } = problems.data;
  for (const { place, value } of clusters.values()) {
    const name = value?.carbon;
    if (typeof name !== 'string') continue;
    if (!seriesNames.has(name)) problems.addUnknown(place.at('carbon'), 'series', name, seriesNames);
    else if (series?.[name]?.values.some((grams) => grams < 0))
      problems.add(place.at('carbon'), `the series ${name} has a negative value`, 'at least 0 grams per kWh');
  }
}

/** Names the profiles that time several models, whose own token rates then have no effect. */
export function listProfileNotes({ nodes }: ResolvedScenario): string[] {
  const profiled = nodes.filter(({ profile }) => profile !== undefined);
  return groupBy(profiled, ({ profile }) => profile!.name).flatMap((same) => {
    const models = [
      ...new Set(
        same.flatMap((node) =>
          [...node.installedModels, ...(node.wantedModels ?? [])].filter(
            (model) => !Object.hasOwn(node.modelProfiles ?? {}, model),
          ),
        ),
      ),
    ];
    if (models.length < 2) return [];
    const names =
      models.length === 2 ? models.join(' and ') : `${models[0]} and ${models.length - 1} other models`;
    return `profile ${same[0].profile!.name} gives ${names} the same times, whatever their "reads" and "writes"; to time them separately, set "modelProfiles"`;
  });
}

/** Refuses an objective that every answer would meet, however slow its tokens are. */
export function checkTokenObjectives(scenario: ResolvedScenario, main: Source, problems: Problems): void {
  const timed = scenario.workloads.filter(
    ({ objective = scenario.objective }) => objective?.perTokenUs !== undefined,
  );
  if (timed.some(({ streaming }) => (streaming?.streamedPpm ?? 0) > 0)) return;
  if (timed.some(({ objective = scenario.objective }) => objective?.firstTokenUs === undefined))
    problems.addOfKey(
      new SourcePath(main, ['objective']),
      'objective.perToken times only streams, and none of its requests is streamed',
      '"streamed: 100%" on the users or the trace',
    );
}

export function listServingNotes(scenario: ResolvedScenario): string[] {
  const { workloads, nodes, clusters, warmUpUs, pods, agents } = scenario;
  const notes: string[] = [];
  const noteMissing = (metric: string, key: string, all: readonly { readonly name: string }[]): void => {
    const more = all.length > 1 ? ` and ${all.length - 1} more` : '';
    if (all.length > 0)
      notes.push(`the total ${metric} is not reported; set "${key}" on ${all[0].name}${more}`);
  };
  const servers = nodes.filter(({ compute }) => compute !== null);
  const unmetered = servers.filter(({ accelerator }) => accelerator?.power === undefined);
  const hasCarbon = clusters.some(({ carbon }) => carbon !== undefined);
  if (hasCarbon || unmetered.length < servers.length) noteMissing('energy', 'power', unmetered);
  if (hasCarbon) {
    const serving = new Set(servers.map(({ cluster }) => cluster));
    noteMissing(
      'carbon',
      'carbon',
      clusters.filter(({ name, carbon }) => serving.has(name) && carbon === undefined),
    );
  }
  if (warmUpUs !== undefined && (pods || agents || clusters.some((one) => one.economy ?? one.governance)))
    notes.push('warmUp does not apply to the metrics of money, votes, pods and agents');
  const lacksTimings = ({ streaming, objective = scenario.objective }: ResolvedWorkload): boolean =>
    (objective?.firstTokenUs ?? objective?.perTokenUs) !== undefined && streaming?.streamedPpm !== 1_000_000;
  if (workloads.some(lacksTimings))
    notes.push(
      'for requests that are not streamed, objective.firstToken limits the whole answer and objective.perToken does not apply; set "streamed: 100%" to time the tokens',
    );
  return notes;
}
