import { SECOND_US } from '../../../core/kernel/time.ts';
import { MAX_OVERRUN_US } from '../../base/run-limits.ts';
import type { WrittenRecoveryPhase, Expect } from './expect-schema.ts';
import type { Problems } from '../problems.ts';
import type {
  GoalName,
  ResolvedCalm,
  ResolvedExpectations,
  ResolvedGoal,
  ResolvedLevel,
} from './resolved-expectations.ts';
import type { ResolvedFault } from '../faults/resolved-faults.ts';
import type { ResolvedSwarm } from '../adversaries/resolved-swarm.ts';
import type { Cluster } from '../schema.ts';
import type { Item, SectionEntries } from '../sections.ts';
import { formatDuration } from '../../../formats/units.ts';
import { isRetiredCheck } from '../../../migrations/results/checks.ts';
import type { InvariantName } from '../../invariants/all.ts';

const WITHIN_US = 60 * SECOND_US;

interface ExpectContext {
  readonly durationUs: number;
  readonly clusters: SectionEntries<Cluster>;
  readonly faults: readonly ResolvedFault[];
  /** Null if the scenario generates no random faults. */
  readonly swarm: ResolvedSwarm | null;
  readonly problems: Problems;
}

/** Omits absent optional fields, so that adding a field to the language does not change existing scenario hashes. */
export function resolveExpect(item: Item<Expect> | null, prospect: ExpectContext): ResolvedExpectations {
  const expect = item?.value ?? null;
  const plain = {
    okAtLeastPpm: expect?.okAtLeast ?? 0,
    sometimes: expect?.sometimes ?? [],
    never: expect?.never ?? ['INTERNAL'],
  };
  if (item === null || expect === null) return plain;
  const { neverUnderFaults, eventually, levels } = expect;
  const always = expect.always && withoutRetired(expect.always, prospect);
  const suspends = expect.suspends && withoutRetired(expect.suspends, prospect);
  return {
    ...plain,
    ...(neverUnderFaults === undefined
      ? {}
      : { never: [...new Set([...plain.never, ...neverUnderFaults])], neverUnderFaults }),
    ...(always === undefined ? {} : { always }),
    ...(suspends === undefined ? {} : { suspends }),
    ...(eventually === undefined ? {} : { eventually: resolveGoals(item, eventually, prospect) }),
    ...(levels === undefined ? {} : { levels: resolveLevels(item, levels, prospect) }),
  };
}

function withoutRetired(names: NonNullable<Expect['always']>, { problems }: ExpectContext): InvariantName[] {
  for (const name of names.filter(isRetiredCheck))
    problems.notes.push(`the internal check ${name} no longer exists; remove it from expect`);
  return names.filter((name): name is InvariantName => !isRetiredCheck(name));
}

function resolveGoals(
  { place }: Item<Expect>,
  eventually: NonNullable<Expect['eventually']>,
  { durationUs, faults, swarm, problems }: ExpectContext,
): ResolvedGoal[] {
  const lastUs = faults.reduce((last, fault) => {
    const untilUs = 'untilUs' in fault ? fault.untilUs : null;
    return Math.max(last, untilUs ?? fault.atUs);
  }, swarm?.untilUs ?? 0);
  return eventually.map(({ goal, within }, i) => {
    const withinUs = within ?? WITHIN_US;
    if (lastUs + withinUs > durationUs) {
      const found = `the last fault ends at ${formatDuration(lastUs)}, and the scenario at ${formatDuration(durationUs)}`;
      problems.add(place.at('eventually', i), found, `at least ${formatDuration(withinUs)} between them`);
    }
    return { goal: goal as GoalName, withinUs };
  });
}

function resolveLevels(
  { place }: Item<Expect>,
  levels: NonNullable<Expect['levels']>,
  { clusters, durationUs, faults, swarm, problems }: ExpectContext,
): ResolvedLevel[] {
  const regions = [...clusters.values()].flatMap(({ value }) => value?.region ?? []);
  return levels.map(({ phase, where, ok, p95, from, until }, i) => {
    const at = place.at('levels', i);
    if (ok === undefined && p95 === undefined)
      problems.add(at, 'this service level has no target', 'ok, p95, or both');
    if (where !== undefined && !regions.some((region) => `${region}/`.startsWith(`${where}/`)))
      problems.addUnknown(at.at('where'), 'cluster region', where, regions);
    if (phase !== undefined && (from !== undefined || until !== undefined))
      problems.add(
        at.at('phase'),
        `phase "${phase}" is combined with from or until`,
        'either a phase or a time range',
      );
    if (from !== undefined && from >= (until ?? durationUs))
      problems.add(
        at.at('from'),
        `${formatDuration(from)} to ${formatDuration(until ?? durationUs)}`,
        'a start before the end',
      );
    if (
      phase !== undefined &&
      phase !== 'before' &&
      phase !== 'always' &&
      faults.length === 0 &&
      swarm === null
    )
      problems.add(at.at('phase'), `phase is "${phase}", and there are no faults`, 'always');
    return {
      phase: phase ?? 'always',
      ...(from === undefined ? {} : { fromUs: from }),
      ...(until === undefined ? {} : { untilUs: until }),
      region: where ?? null,
      okAtLeastPpm: ok ?? null,
      p95Us: p95 ?? null,
    };
  });
}

export function resolveRecoveryPhase(
  item: Item<WrittenRecoveryPhase> | null,
  { durationUs, clusters, problems }: ExpectContext,
): ResolvedCalm | null {
  if (item === null || item.value === null) return null;
  const { place, value } = item;
  const { at, core, within } = value;
  const withinUs = within ?? WITHIN_US;
  if (at !== undefined && (at >= durationUs || at + withinUs > durationUs + MAX_OVERRUN_US)) {
    const found = `calm from ${formatDuration(at)} for ${formatDuration(withinUs)}, and the scenario ends at ${formatDuration(durationUs)}`;
    problems.add(place, found, 'a start before the end of the scenario, and an end at most 2min after it');
  }
  const named = typeof core === 'string' ? undefined : core;
  named?.forEach((name, i) => {
    if (!clusters.has(name)) problems.addUnknown(place.at('core', i), 'cluster', name, clusters.keys());
  });
  return {
    fromUs: at ?? null,
    withinUs,
    clusters: named ?? null,
    settled: null,
    ...(typeof core === 'string' ? { isWhole: true as const } : {}),
    ...(core === 'survivors' ? { omitsLost: true as const } : {}),
  };
}
