import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedSwarm } from '../../scenario/resolved.ts';

export interface Sampler extends Pick<ResolvedSwarm, 'fromUs' | 'untilUs'> {
  /** Returns a whole number from 0 to `most`. */
  readonly draw: (most: number) => number;
}

export function drawOne<T>({ draw }: Pick<Sampler, 'draw'>, items: readonly T[]): T {
  return items[draw(items.length - 1)];
}

/** Samples `count` items without replacement, or all of them if there are fewer. */
export function drawSome<T>({ draw }: Pick<Sampler, 'draw'>, items: readonly T[], count: number): T[] {
  const left = [...items];
  return Array.from({ length: Math.min(count, left.length) }, () => left.splice(draw(left.length - 1), 1)[0]);
}

/** Samples a duration between `leastS` and `mostS` seconds, in whole milliseconds. */
export function drawUs({ draw }: Sampler, leastS: number, mostS: number): number {
  return leastS * SECOND_US + draw((mostS - leastS) * 1_000) * MS_US;
}

/** Samples a time in the first half of the fault window, which leaves time for the consequences. */
export function drawMoment({ fromUs, untilUs, draw }: Sampler): number {
  return fromUs + SECOND_US + draw(Math.floor((untilUs - fromUs) / (2 * MS_US))) * MS_US;
}

export function without<T extends object>(whole: T, field: string): T {
  return Object.fromEntries(Object.entries(whole).filter(([name]) => name !== field)) as T;
}
