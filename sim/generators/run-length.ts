import type { ResolvedScenario, StartKind } from '../scenario/resolved.ts';
import { createRoots, drawKeyed } from '../engine/seeds.ts';
import type { Profile } from './profiles.ts';
import { minTradeRunUs } from './economy/settlement-faults.ts';

export interface RunSetup {
  readonly start: StartKind;
  readonly durationUs: number;
}

/** Keys of the random streams. */
const START = 301;
const LENGTH = 302;

/**
 * Most bugs appear within seconds of a rare event order, so many short runs find more than a few long ones. Other runs
 * last long enough for timeouts to expire, or for several ballots or billing months.
 */
const BRIEF_US = 40_000_000;
const FOCUSED_US = 90_000_000;
const USUAL_US = 120_000_000;
const MAX_NODE_SECONDS = 30_000;

/**
 * Unless the scenario sets `start`, half of the seeds start with converged clusters, which skips the discovery phase.
 * @param isTimed true if the scenario times its random faults or its recovery phase, and so needs its full duration
 */
export function drawRunSetup(
  scenario: ResolvedScenario,
  seed: number,
  profile: Profile,
  isTimed: boolean,
): RunSetup {
  const { durationUs, nodes } = scenario;
  const { nemesis } = createRoots(seed);
  const start = scenario.start ?? (drawKeyed(nemesis, START, 0) < 0x80000000 ? 'settled' : 'cold');
  if (isTimed) return { start, durationUs };
  const neededUs = start === 'settled' ? Math.floor((durationUs * 9) / 10) : durationUs;
  const lengthsUs = lengthsOf(profile, nodes.length);
  const mostUs = lengthsUs[drawKeyed(nemesis, LENGTH, 0) % lengthsUs.length];
  return { start, durationUs: Math.min(neededUs, Math.max(mostUs, minTradeRunUs(scenario))) };
}

function lengthsOf({ isLong, isQuiet, feature }: Profile, nodes: number): number[] {
  if (isLong) return [Math.max(USUAL_US, Math.floor((MAX_NODE_SECONDS * 1_000_000) / nodes))];
  if (isQuiet) return [USUAL_US];
  if (feature === null) return [USUAL_US, BRIEF_US];
  return feature === 'billing' ? [FOCUSED_US, USUAL_US] : [FOCUSED_US, FOCUSED_US, BRIEF_US];
}
