/** Reads and writes `detections.tsv`, which records how the fuzzer last found each bug. */
import { readFileSync, writeFileSync } from 'node:fs';
import { compareTexts } from '../../core/kernel/texts.ts';

export interface Detection {
  readonly seed: number;
  /** Every check that fails on this seed. */
  readonly checks: readonly string[];
}

const FILE = new URL('./detections.tsv', import.meta.url);

export function readDetections(): Map<string, Detection> {
  const rows = readFileSync(FILE, 'utf8')
    .trim()
    .split(/\r?\n/)
    .slice(1)
    .map((row) => row.split('\t'));
  return new Map(rows.map(([id, seed, checks]) => [id, { seed: Number(seed), checks: checks.split(' ') }]));
}

/** Replaces a bug's record, or removes it if the bug was missed. */
export function recordDetection(bugId: string, detection: Detection | undefined): void {
  const all = readDetections();
  if (detection === undefined) all.delete(bugId);
  else all.set(bugId, detection);
  const rows = [...all].map(([id, { seed, checks }]) => `${id}\t${seed}\t${checks.join(' ')}\n`);
  writeFileSync(FILE, `bug\tseed\tchecks\n${rows.sort(compareTexts).join('')}`);
}
