import type { ResolvedScenario, StartKind } from '../../scenario/resolved.ts';
import { createRoots, drawKeyed } from '../../engine/seeds.ts';
import { minTradeRunUs } from './economy/settlement-faults.ts';

export interface RunSetup {
  readonly start: StartKind;
  readonly durationUs: number;
}

/** Keys of the random streams. */
const START = 301;
const LENGTH = 302;

/**
 * Most bugs appear within seconds of a rare event order, so many short runs find more than a few long ones. Half of the
 * seeds run for 40 s, a third for two minutes so that timeouts expire, and a sixth for `MOST_NODE_SECONDS`.
 */
const BRIEF_US = 40_000_000;
const USUAL_US = 120_000_000;
const MOST_NODE_SECONDS = 30_000;

/** Unless the scenario sets `start`, half of the seeds start with converged clusters, which skips the discovery phase. */
export function drawRunSetup(scenario: ResolvedScenario, seed: number): RunSetup {
  const { durationUs, nodes, swarm, calm } = scenario;
  const isSettled = drawKeyed(createRoots(seed).nemesis, START, 0) < 0x80000000;
  const start = scenario.start ?? (isSettled ? 'settled' : 'cold');
  // A scenario that times its own faults or recovery phase needs its full duration.
  if (swarm !== undefined || calm !== undefined) return { start, durationUs };
  const neededUs = start === 'settled' ? Math.floor((durationUs * 9) / 10) : durationUs;
  const wholeUs = Math.max(USUAL_US, Math.floor((MOST_NODE_SECONDS * 1_000_000) / nodes.length));
  const lengthsUs = [wholeUs, USUAL_US, USUAL_US, BRIEF_US, BRIEF_US, BRIEF_US];
  const mostUs = lengthsUs[drawKeyed(createRoots(seed).nemesis, LENGTH, 0) % lengthsUs.length];
  return { start, durationUs: Math.min(neededUs, Math.max(mostUs, minTradeRunUs(scenario))) };
}
