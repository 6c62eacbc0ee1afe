import type { SourcePath } from '../../../formats/source.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedScenario, ResolvedWorkload } from '../resolved.ts';
import type { Users } from '../users-schema.ts';
import type { WorkloadContext } from './workload-context.ts';

export function resolveLimits(
  value: NonNullable<Users['objective']>,
  place: SourcePath,
  problems: Problems,
): Pick<ResolvedScenario, 'objective'> {
  if (Object.keys(value).length === 0)
    problems.add(place, 'the objective has no limit', 'firstToken, perToken or latency');
  return { objective: limitsOf(value) };
}

export function limitsOf(value: NonNullable<Users['objective']>): NonNullable<ResolvedScenario['objective']> {
  return Object.fromEntries(Object.entries(value).map(([name, us]) => [`${name}Us`, us]));
}

/** Resolves the name and the objective of an entry under `users` or `traces`. */
export function resolveGroup(
  { name, objective }: Pick<Users, 'name' | 'objective'>,
  place: SourcePath,
  { clusters, problems }: WorkloadContext,
): Pick<ResolvedWorkload, 'group' | 'objective'> {
  if (name !== undefined && clusters.has(name))
    problems.add(
      place.at('name'),
      `the cluster ${name} already has metrics under this name`,
      `another name, e.g. ${name}-users`,
    );
  return {
    ...(name === undefined ? {} : { group: name }),
    ...(objective && resolveLimits(objective, place.at('objective'), problems)),
  };
}
