/** Names the expectations that a run does not check. */
import { isSuspended } from '../checks/suspensions.ts';
import { BUILT_IN_INVARIANTS } from './evaluations.ts';
import type { ResolvedExpectations, ResolvedScenario } from '../scenario/resolved.ts';

/** An entry of the `expect` section. `name` is the witness, invariant or goal, if the key lists those. */
export interface Expectation {
  readonly key: 'okAtLeast' | 'levels' | 'eventually' | 'sometimes' | 'never' | 'always';
  readonly name?: string;
}

/** Returns the written expectations that a run of the scenario `run` does not check. */
export function listUnchecked(written: ResolvedExpectations, run: ResolvedScenario): Expectation[] {
  const checked = listExpectations(run.expectations).filter(
    ({ key, name }) =>
      key !== 'always' || BUILT_IN_INVARIANTS.some((one) => one.name === name && !isSuspended(run, one)),
  );
  return listExpectations(written).filter(
    ({ key, name }) => !checked.some((one) => one.key === key && one.name === name),
  );
}

/** Lists the expectations, without the default `never: [INTERNAL]`. */
export function listExpectations(expectations: ResolvedExpectations): Expectation[] {
  const { okAtLeastPpm, levels = [], eventually = [], sometimes, never, always = [] } = expectations;
  const named = (key: Expectation['key'], names: readonly string[]): Expectation[] =>
    names.map((name) => ({ key, name }));
  return [
    ...named(
      'never',
      never.filter((name) => name !== 'INTERNAL'),
    ),
    ...named('always', always),
    ...named('sometimes', sometimes),
    ...named(
      'eventually',
      eventually.map(({ goal }) => goal),
    ),
    ...(okAtLeastPpm > 0 ? [{ key: 'okAtLeast' as const }] : []),
    ...(levels.length > 0 ? [{ key: 'levels' as const }] : []),
  ];
}

/** Returns one text per key, e.g. `expect.never: noted-dead, OVERLOADED`. */
export function describeExpectations(expectations: readonly Expectation[]): string[] {
  return [...new Set(expectations.map(({ key }) => key))].map((key) => {
    const names = expectations.flatMap((one) => (one.key === key ? (one.name ?? []) : []));
    return names.length === 0 ? `expect.${key}` : `expect.${key}: ${names.join(', ')}`;
  });
}
