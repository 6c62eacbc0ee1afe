import type { ResolvedExpectations } from '../../scenario/resolved.ts';

/** Witnesses that no fault excuses. Most others, such as a timeout or a death, are correct responses to some fault. */
const DEFECTS = ['INTERNAL', 'money-billed-twice'];

/** Returns the expectations that each run with random faults must meet. */
export function expectationsUnderFaults({
  never,
  neverUnderFaults = [],
  suspends,
  checks,
}: ResolvedExpectations): ResolvedExpectations {
  return {
    okAtLeastPpm: 0,
    sometimes: [],
    never: [...new Set(['INTERNAL', ...never.filter((name) => DEFECTS.includes(name)), ...neverUnderFaults])],
    ...(neverUnderFaults.length === 0 ? {} : { neverUnderFaults }),
    ...(suspends === undefined ? {} : { suspends }),
    ...(checks === undefined ? {} : { checks }),
  };
}
