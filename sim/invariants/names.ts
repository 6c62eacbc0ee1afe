/** `cli/bundle.ts` replaces this module with its values, so that reading a scenario does not load every invariant. */
import { INVARIANT_ALIASES } from './aliases.ts';
import { INVARIANTS, type InvariantName } from './all.ts';

/** The invariant names that a scenario may use. */
export const INVARIANTS_AND_ALIASES = [...INVARIANTS, ...Object.keys(INVARIANT_ALIASES)] as [
  InvariantName,
  ...InvariantName[],
];
