import type { World } from '../world/world.ts';

/** Phases of a run: before the first fault, during a fault, between faults, and after the last fault. */
export const PHASES = ['before', 'during', 'between', 'after'] as const;
export type Phase = (typeof PHASES)[number];

/** @internal Returns the phase of a past time, given the faults so far. A flapping fault counts as one span, and a crash lasts until the restart. */
export function phaseAt({ faults }: World, timeUs: number): Phase {
  let hasEarlier = false;
  let hasLater = false;
  for (const { fired, beganUs, healedUs, isActing, stopped } of faults.counts) {
    if (fired === 0) continue;
    if (timeUs < beganUs) hasLater = true;
    else if (isActing || stopped.length > 0 || timeUs < healedUs) return 'during';
    else hasEarlier = true;
  }
  if (!hasEarlier) return 'before';
  return hasLater ? 'between' : 'after';
}
