import type { ResolvedScenario, StartKind } from '../../scenario/resolved.ts';
import { createRoots, drawKeyed } from '../../engine/seeds.ts';
import { leastOfTradeUs } from './economy/settlement-faults.ts';

/** How a scenario begins under a storm, and how much of it is run. */
export interface Beginning {
  readonly start: StartKind;
  readonly durationUs: number;
}

/** Words of chance are told apart by these. */
const START = 301;
const LENGTH = 302;

/**
 * Most bugs take one rare order or meeting and show within seconds of it, so many seeds find more than long runs. Of six seeds three are
 * brief, two run for two minutes, in which what the protocol waits for comes to pass, and one for so many seconds of all nodes together.
 */
const BRIEF_US = 40_000_000;
const USUAL_US = 120_000_000;
const MOST_NODE_SECONDS = 30_000;

/** Under half of the seeds nodes begin settled, unless the scenario says how they do. Then the tenth of the run is saved in which they find one another. */
export function drawBeginning(scenario: ResolvedScenario, seed: number): Beginning {
  const { durationUs, nodes, swarm, calm } = scenario;
  const isSettled = drawKeyed(createRoots(seed).nemesis, START, 0) < 0x80000000;
  const start = scenario.start ?? (isSettled ? 'settled' : 'cold');
  // Who says when harm or calm come has planned for the whole run.
  if (swarm !== undefined || calm !== undefined) return { start, durationUs };
  const neededUs = start === 'settled' ? Math.floor((durationUs * 9) / 10) : durationUs;
  const wholeUs = Math.max(USUAL_US, Math.floor((MOST_NODE_SECONDS * 1_000_000) / nodes.length));
  const lengthsUs = [wholeUs, USUAL_US, USUAL_US, BRIEF_US, BRIEF_US, BRIEF_US];
  const mostUs = lengthsUs[drawKeyed(createRoots(seed).nemesis, LENGTH, 0) % lengthsUs.length];
  return { start, durationUs: Math.min(neededUs, Math.max(mostUs, leastOfTradeUs(scenario))) };
}
