import { fileURLToPath } from 'node:url';
import { loadScenario } from '../../sim/explore/load.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';

const QUICKSTART = fileURLToPath(new URL('../../scenarios/quickstart.yaml', import.meta.url));

/** When the Atlantic is cut. */
export const BRIEF_CUT_US = 40_000_000;

/** The federation of the quickstart with all its users, for a minute and a half instead of twenty, 20 s of them without the Atlantic. */
export function briefQuickstart(): ResolvedScenario {
  const scenario = loadScenario(QUICKSTART);
  const faults = scenario.faults.map((fault) => ({
    ...fault,
    atUs: BRIEF_CUT_US,
    untilUs: BRIEF_CUT_US + 20_000_000,
  }));
  return { ...scenario, durationUs: 90_000_000, faults };
}
