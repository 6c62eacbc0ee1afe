/** Resolves `aggregate.groups` and `aggregate.baseline`, and decides where each group's incomes come from. */
import { SourcePath, type Source } from '../../../formats/source.ts';
import { sumOf } from '../../base/arithmetic.ts';
import { defaultEconomy } from '../economy/resolve-economy.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedScenario, ResolvedWorkload } from '../resolved.ts';
import type { WrittenAggregate, WrittenGroup } from './aggregate-schema.ts';
import { resolveBehaviour } from './resolve-behaviour.ts';
import { groupKey, hasMemberRows, type ResolvedTraits } from './resolved-members.ts';
import { findEverywhere, listGroupNames } from './written-keys.ts';

/** Returns the workloads with their traits. */
export function withTraits(
  main: Source,
  written: WrittenAggregate,
  scenario: ResolvedScenario,
  problems: Problems,
): ResolvedWorkload[] {
  const { workloads, clusters } = scenario;
  const place = new SourcePath(main, ['aggregate']);
  const groups = resolveGroups(main, written, scenario, problems);
  const groupOf = ({ group = '' }: ResolvedWorkload): Group | undefined => groups.get(groupKey(group));
  const hasTable = hasMemberRows(scenario);
  if (written.today !== undefined && written.baseline !== 'today' && !hasTable)
    problems.addOfKey(
      place.at('today'),
      "nobody's use depends on today's prices",
      '"baseline: today" or a table of members as well',
    );
  // The incomes of a group that has its own worth or income are not compared with those of the other groups.
  const scaleOf = (workload: ResolvedWorkload): Group | undefined => {
    const group = groupOf(workload);
    return (group?.value.worth ?? group?.value.income) === undefined ? undefined : group;
  };
  return workloads.map((workload) => {
    const { cluster, members } = workload;
    const { people } = clusters.find(({ name }) => name === cluster)!.economy ?? defaultEconomy();
    const isStated = (key: string): boolean =>
      findEverywhere(main, `economy.people.${key}`).some(
        ({ place: { path } }) => path[0] === 'economy' || path[1] === cluster,
      );
    const group = groupOf(workload);
    const { income, inequality, spends, worth, never, close } = group?.value ?? {};
    const keepsToday = members !== undefined || written.baseline === 'today';
    const hasOwnIncomes = (income ?? inequality) !== undefined;
    const scale = scaleOf(workload);
    const listPeers = (): ResolvedWorkload[] =>
      workloads.filter((one) => one.cluster === cluster && scaleOf(one) === scale);
    const isAverageStated = scale === undefined && isStated('income');
    const traits: { [Key in keyof ResolvedTraits]: ResolvedTraits[Key] | undefined } = {
      keepsToday: keepsToday || undefined,
      incomes: hasOwnIncomes || isStated('inequality') ? 'stated' : hasTable ? 'unknown' : undefined,
      income: hasOwnIncomes
        ? { meanMicros: income?.micros ?? people.incomeMicros, inequalityPpm: inequality ?? 0 }
        : undefined,
      averageIncomeMicros:
        income?.micros ?? (members === undefined || isAverageStated ? undefined : meanIncomeOf(listPeers())),
      hasNoDefaultBudget:
        (members !== undefined && spends === undefined && !isStated('spends') && !isStated('income')) ||
        undefined,
      spendsPpm: spends,
      worthMicros: worth?.micros,
      neverPpm: never,
      closesPpm: close,
      use:
        group?.value.use === undefined
          ? undefined
          : resolveBehaviour('use', group.value, group.place, problems),
      churn: resolveChurn(group?.value.churn ? group : { value: written, place }, keepsToday, problems),
    };
    const given = Object.entries(traits).filter(([, value]) => value !== undefined);
    return given.length === 0 ? workload : { ...workload, traits: Object.fromEntries(given) };
  });
}

interface Group {
  readonly value: WrittenGroup;
  readonly place: SourcePath;
}

/** Returns the entries of `aggregate.groups` by `groupKey`. */
function resolveGroups(
  main: Source,
  written: WrittenAggregate,
  { workloads }: ResolvedScenario,
  problems: Problems,
): Map<string, Group> {
  const known = listGroupNames(main, workloads, workloads);
  const groups = new Map<string, Group>();
  for (const [name, value] of Object.entries(written.groups ?? {})) {
    const place = new SourcePath(main, ['aggregate', 'groups', name]);
    const key = groupKey(name);
    if (groups.has(key)) problems.addOfKey(place, `the group ${name} is listed twice`, 'each group once');
    else if (known.length === 0)
      problems.addOfKey(place, `no users are named ${name}`, 'a "name" in "users", or a group in "members"');
    else if (!known.some((one) => groupKey(one) === key))
      problems.addUnknown(place, 'group of users', name, known, true);
    groups.set(key, { value, place });
  }
  return groups;
}

/**
 * Returns the mean income of the group for which the tables give the most incomes, or undefined if they give none. The
 * mean of all groups would make every household look poor beside a few schools.
 */
function meanIncomeOf(workloads: readonly ResolvedWorkload[]): number | undefined {
  const [known = []] = [...new Set(workloads.map(({ group }) => group))]
    .map((name) => workloads.filter(({ group }) => group === name))
    .map((own) => own.flatMap(({ members }) => members?.incomeMicros ?? []).filter((one) => one !== null))
    .sort((a, b) => b.length - a.length);
  return known.length === 0 ? undefined : Math.round(sumOf(known, (one) => one) / known.length);
}

/**
 * Returns undefined if the group follows `aggregate.churn` unchanged. Nobody leaves today's baseline without a reason,
 * unless the scenario states a `base` rate.
 */
function resolveChurn(
  { value, place }: Group,
  keepsToday: boolean,
  problems: Problems,
): ResolvedTraits['churn'] {
  const isShared = place.path.length === 1;
  if (isShared && !keepsToday) return undefined;
  const churn = resolveBehaviour('churn', value, place, problems);
  const hasBase = typeof value.churn === 'object' && 'base' in value.churn;
  if (!keepsToday || churn.name !== 'dissatisfaction' || hasBase) return isShared ? undefined : churn;
  return { ...churn, parameters: { ...churn.parameters, base: 0 } };
}
