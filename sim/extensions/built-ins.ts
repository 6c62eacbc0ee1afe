import type { Definitions, Kind } from './kinds.ts';
import { VOTER_BEHAVIOURS } from '../people/voter-behaviours.ts';

/** The definitions that need no extension. An extension may not reuse their names. */
export const BUILT_INS: { readonly [K in Kind]: Readonly<Record<string, Definitions[K]>> } = {
  voterBehaviours: VOTER_BEHAVIOURS,
};
