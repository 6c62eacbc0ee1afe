import type { World } from '../world/world.ts';

/** Phases of a run: before the first fault, during a fault, between faults, and after the last fault. */
export const PHASES = ['before', 'during', 'between', 'after'] as const;
export type Phase = (typeof PHASES)[number];

/** Returns a function from time to phase. A flapping fault counts as one span, and a crash lasts until the restart. */
export function phasesOf({ faults }: World): (timeUs: number) => Phase {
  const spans = faults.counts
    .filter(({ fired }) => fired > 0)
    .map(({ beganUs, healedUs, isActing, stopped }) => ({
      fromUs: beganUs,
      untilUs: isActing || stopped.length > 0 ? Infinity : healedUs,
    }));
  const firstUs = Math.min(...spans.map(({ fromUs }) => fromUs));
  const lastUs = Math.max(...spans.map(({ untilUs }) => untilUs));
  return (timeUs) => {
    if (timeUs < firstUs) return 'before';
    if (timeUs >= lastUs) return 'after';
    return spans.some(({ fromUs, untilUs }) => timeUs >= fromUs && timeUs < untilUs) ? 'during' : 'between';
  };
}
