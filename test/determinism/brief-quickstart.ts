import { fileURLToPath } from 'node:url';
import { loadScenario } from '../../sim/run/load.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';

const QUICKSTART = fileURLToPath(new URL('../../scenarios/quickstart.yaml', import.meta.url));

/** Start time of the transatlantic partition. */
export const BRIEF_CUT_US = 40_000_000;

/** Returns the quickstart scenario shortened to 90 s, with a transatlantic partition of 20 s. */
export function briefQuickstart(): ResolvedScenario {
  const scenario = loadScenario(QUICKSTART);
  const faults = scenario.faults.map((fault) => ({
    ...fault,
    atUs: BRIEF_CUT_US,
    untilUs: BRIEF_CUT_US + 20_000_000,
  }));
  return { ...scenario, durationUs: 90_000_000, faults };
}
