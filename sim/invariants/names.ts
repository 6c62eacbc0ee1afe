/** `cli/bundle.ts` replaces this module with its values, so that reading a scenario does not load every invariant. */
import { INVARIANTS } from './all.ts';
import { RETIRED_CHECKS } from '../../migrations/results/checks.ts';

/** The invariant names that a scenario may use. */
export const INVARIANT_NAMES = [...RETIRED_CHECKS, ...INVARIANTS] as const;
