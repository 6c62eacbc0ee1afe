import { DURATION, parseQuantity } from '../../formats/units.ts';

export type RunTimes = Record<'warmUp' | 'until' | 'duration', string>;

/** Returns the warnings that say that a run is too short. */
export function lengthWarningsIn(warnings: readonly string[] = []): string[] {
  return warnings.filter((text) => text.startsWith('the run is too short'));
}

function usOf(time: string): number {
  return parseQuantity(DURATION, time)!;
}

/** Follows the warnings as a user would: each time becomes the largest value that they give. */
export function followAdvice(times: RunTimes, warnings: readonly string[]): RunTimes {
  const advised = { ...times };
  for (const [, name, value] of warnings.join().matchAll(/"(warmUp|until|duration): ([^"]+)"/g)) {
    const key = name as keyof RunTimes;
    if (usOf(value) > usOf(advised[key])) advised[key] = value;
  }
  return advised;
}

export function timesTen({ warmUp, until, duration }: RunTimes): RunTimes {
  const scale = (time: string): string => `${(10 * usOf(time)) / 1e6}s`;
  return { warmUp: scale(warmUp), until: scale(until), duration: scale(duration) };
}
