/** Resolves the inputs of the serving metrics, and reports those that cannot take effect. */
import { groupBy } from '../base/group-by.ts';
import { objectiveSchema } from './base/serving-schema.ts';
import type { Problems } from './problems.ts';
import type { ResolvedScenario } from './resolved.ts';
import type { Cluster } from './schema.ts';
import type { SectionEntries, SectionReader } from './sections.ts';

export function resolveObjective(
  reader: SectionReader,
  problems: Problems,
): Pick<ResolvedScenario, 'objective'> {
  const item = reader.single('objective', objectiveSchema);
  if (item === null || item.value === null) return {};
  const limits = Object.entries(item.value).map(([name, us]) => [`${name}Us`, us] as const);
  if (limits.length === 0)
    problems.add(item.place, 'the objective has no limit', 'firstToken, perToken or latency');
  return { objective: Object.fromEntries(limits) };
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
      ...new Set(same.flatMap((node) => [...node.installedModels, ...(node.wantedModels ?? [])])),
    ];
    if (models.length < 2) return [];
    const names =
      models.length === 2 ? models.join(' and ') : `${models[0]} and ${models.length - 1} other models`;
    return `profile ${same[0].profile!.name} gives ${names} the same times, whatever their "reads" and "writes"; if they differ in speed, give each its own nodes and profile`;
  });
}

export function listServingNotes({ objective, workloads, nodes, clusters }: ResolvedScenario): string[] {
  const notes: string[] = [];
  const noteMissing = (metric: string, key: string, all: readonly { readonly name: string }[]): void => {
    const more = all.length > 1 ? ` and ${all.length - 1} more` : '';
    if (all.length > 0) notes.push(`${metric} leaves out ${all[0].name}${more}; set "${key}" there`);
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
  const isAllStreamed = workloads.every(({ streaming }) => streaming?.streamedPpm === 1_000_000);
  if ((objective?.firstTokenUs ?? objective?.perTokenUs) !== undefined && !isAllStreamed)
    notes.push(
      'for requests that are not streamed, objective.firstToken limits the whole answer and objective.perToken does not apply; set "streamed: 100%" to time the tokens',
    );
  return notes;
}
