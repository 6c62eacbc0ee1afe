import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedSwarm } from '../../scenario/resolved.ts';

/** What a plot is drawn with, and between when and when it comes. */
export interface Chance extends Pick<ResolvedSwarm, 'fromUs' | 'untilUs'> {
  /** From 0 to `most`. */
  readonly draw: (most: number) => number;
}

export function drawOne<T>({ draw }: Chance, items: readonly T[]): T {
  return items[draw(items.length - 1)];
}

/** So many, or all if there are no more. */
export function drawSome<T>({ draw }: Chance, items: readonly T[], count: number): T[] {
  const left = [...items];
  return Array.from({ length: Math.min(count, left.length) }, () => left.splice(draw(left.length - 1), 1)[0]);
}

/** A time between so many seconds, to the millisecond. */
export function drawUs({ draw }: Chance, leastS: number, mostS: number): number {
  return leastS * SECOND_US + draw((mostS - leastS) * 1_000) * MS_US;
}

/** In the first half of the storm, so that there is time for what follows from it. */
export function drawMoment({ fromUs, untilUs, draw }: Chance): number {
  return fromUs + SECOND_US + draw(Math.floor((untilUs - fromUs) / (2 * MS_US))) * MS_US;
}
