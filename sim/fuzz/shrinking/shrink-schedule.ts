import { runUnder, type SeedResult } from '../fuzz.ts';
import { drawFaultSchedule, type Storm } from '../../generators/fault-schedule.ts';
import { smallerSchedules } from './smaller-schedules.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';

/** The smallest fault schedule found under which a scenario fails in the same way. */
export interface ShrunkSchedule {
  readonly storm: Storm;
  readonly result: SeedResult;
  readonly runs: number;
}

interface ScheduleShrinkOptions {
  /** Called with the original schedule once it has failed, and then with each improvement. */
  readonly onImproved?: (smallest: ShrunkSchedule) => void;
  readonly shouldStop?: () => boolean;
}

const MAX_RUNS = 400;

/** Shrinks a seed's fault schedule while it fails in the same way. Returns null if the seed passes. */
export function shrinkSchedule(
  scenario: ResolvedScenario,
  seed: number,
  { onImproved, shouldStop }: ScheduleShrinkOptions = {},
): ShrunkSchedule | null {
  const seeded = { ...scenario, seed };
  const first = drawFaultSchedule(scenario, seed);
  const found = runUnder(seeded, first);
  if (found.failure === null) return null;
  let smallest: ShrunkSchedule = { storm: first, result: found, runs: 1 };
  onImproved?.(smallest);
  let runs = 1;
  const { storm } = shrinkWhile(first, (smaller) => {
    if (runs >= MAX_RUNS || shouldStop?.() === true) return false;
    const result = runUnder(seeded, smaller);
    runs++;
    if (result.failure !== found.failure) return false;
    smallest = { storm: smaller, result, runs };
    onImproved?.(smallest);
    return true;
  });
  return { ...smallest, storm, runs };
}

/** Greedily shrinks a fault schedule while `failsAlike` holds. Returns the result and the number of steps. */
export function shrinkWhile(
  first: Storm,
  failsAlike: (schedule: Storm) => boolean,
): { readonly storm: Storm; readonly steps: number } {
  const tried = new Set<string>();
  const isNewAndFails = (smaller: Storm): boolean => {
    const text = JSON.stringify(smaller);
    if (tried.has(text)) return false;
    tried.add(text);
    return failsAlike(smaller);
  };
  let schedule = first;
  for (let steps = 0; ; steps++) {
    const smaller = firstOf(smallerSchedules(schedule), isNewAndFails);
    if (smaller === null) return { storm: schedule, steps };
    schedule = smaller;
  }
}

function firstOf<T>(items: Iterable<T>, isMeant: (item: T) => boolean): T | null {
  for (const item of items) if (isMeant(item)) return item;
  return null;
}
