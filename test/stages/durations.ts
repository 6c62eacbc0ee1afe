import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Returns the seconds that each file's long tests took in their latest run. */
function readDurations(path: string): Record<string, number> {
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Record<string, number>) : {};
}

export function storeDuration(path: string, file: string, seconds: number): void {
  const durations = { ...readDurations(path), [file]: seconds };
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify(durations, null, 2)}\n`);
}

/** Orders files so that no slow one starts last. A file without a duration may be slow. */
export function sortSlowestFirst(path: string, files: readonly string[]): string[] {
  const durations = readDurations(path);
  const secondsOf = (file: string): number => durations[file] ?? Number.MAX_SAFE_INTEGER;
  return files.toSorted((left, right) => secondsOf(right) - secondsOf(left));
}
