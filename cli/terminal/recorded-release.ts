import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { findNeededRelease } from '../../sim/record/release.ts';
import { printNote } from './lines.ts';

const noted = new Set<string>();

/** Prints a note, once, if the file is the scenario of a run that another release recorded. */
export function noteRecordedRelease(file: string): void {
  if (!file.endsWith('.json') || noted.has(file)) return;
  noted.add(file);
  const isInRun = basename(file) === 'scenario.json';
  const version = (isInRun ? versionIn(join(dirname(file), 'summary.json')) : null) ?? versionIn(file);
  const note = findNeededRelease(`the run of ${file}`, version);
  if (note !== null) printNote(note);
}

function versionIn(file: string): unknown {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as { version?: unknown }).version;
  } catch {
    return null;
  }
}
