/** Checks that every kind of workload shares: its gateway, its regions and its end time. */
import type { Problems } from '../problems.ts';
import { checkSelector } from './resolve-network.ts';
import { sourcePathOfName } from './resolve-places.ts';
import type { ResolvedNode } from '../resolved.ts';
import type { Cluster, Demand, Model, Region } from '../schema.ts';
import type { SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';

export const DEADLINE_US = 30_000_000;
/** Default margin between the last deadline and the end of the run, so that the last requests can time out. */
export const REST_US = 10_000_000;

export interface WorkloadContext {
  readonly durationUs: number;
  readonly maxDeadlineUs: number;
  readonly regions: SectionEntries<Region>;
  readonly models: SectionEntries<Model>;
  readonly demands: SectionEntries<Demand>;
  readonly clusters: SectionEntries<Cluster>;
  readonly nodes: ReadonlyMap<string, readonly ResolvedNode[] | null>;
  readonly problems: Problems;
}

/** Returns the default time at which users stop, which lets all requests reach their deadline. A stream can last longer. */
export function usersStopUs(durationUs: number, deadlineUs = DEADLINE_US): number {
  return Math.max(0, durationUs - deadlineUs - REST_US);
}

export function checkDeadline(deadlineUs: number, place: SourcePath, town: WorkloadContext): void {
  const { maxDeadlineUs, problems } = town;
  if (deadlineUs <= maxDeadlineUs) return;
  const expected = `at most ${formatDuration(maxDeadlineUs)}, or a larger parameters.maxDeadline`;
  problems.add(place.at('deadline'), 'gateways would refuse this deadline', expected);
}

export function checkGateway(
  name: string,
  place: SourcePath,
  words: readonly string[],
  town: WorkloadContext,
): void {
  const nodes = town.nodes.get(name) ?? null;
  if (nodes === null || nodes.some(({ types }) => types.includes('gateway'))) return;
  const i = words.indexOf(name);
  const at = sourcePathOfName(place, words, Math.max(0, i));
  town.problems.add(at, `${name} has users but no gateway`, 'a node of type gateway in it');
}

/** Returns the regions in which a cluster's requests may be computed. The default is the cluster's own region. */
export function resolveRegions(
  regions: readonly string[] | 'home' | 'anywhere' | undefined,
  place: SourcePath,
  cluster: string,
  town: WorkloadContext,
): string[] {
  if (regions === 'anywhere') return [...new Set([...town.regions.keys()].map((path) => path.split('/')[0]))];
  if (regions === undefined || regions === 'home') return [town.clusters.get(cluster)?.value?.region ?? ''];
  regions.forEach((selector, i) => checkSelector(place.at(i), selector, town.regions, town.problems));
  return [...regions];
}
