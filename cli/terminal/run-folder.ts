/** A run's output folder. Old results are moved aside, and deleted on success only if identical or --out was given. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { PREVIOUS_RUN_PREFIX, isRunOrEmpty, LOCK, RUN_FILES } from '../../sim/record/files.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { isSystemError } from './usage.ts';
import { lockFolder } from '../../live/base/folder-lock.ts';

export class RunDestination {
  readonly path: string;
  /** The folder to which earlier results were moved, or null if there were none. */
  private readonly earlier: string | null;
  private readonly isNamed: boolean;
  private readonly release: () => void;

  /** Locks the folder. If another run has the lock, throws if `matchesNodeName` (--out), or else uses a numbered sibling. */
  constructor(wanted: string, isNamed: boolean) {
    if (existsSync(wanted) && statSync(wanted).isDirectory() && !isRunOrEmpty(wanted))
      throw new Error('the folder contains files that are not from a run');
    const release = tryLock(wanted);
    if (release === null && isNamed) throw new Error('another run is being written there');
    this.isNamed = isNamed;
    this.path = release === null ? makeNext(`${wanted}.`) : wanted;
    this.release = release ?? lockFolder(this.path);
    try {
      this.earlier = isNamed
        ? moveAside(this.path, join(wanted, PREVIOUS_RUN_PREFIX), RUN_FILES)
        : moveAside(this.path, `${wanted}.`);
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /** Call when the new results are complete. Reports the fate of earlier results, unless identical or absent. */
  settle(): { readonly notice: string; readonly isLost: boolean } | null {
    this.release();
    if (this.earlier === null) return null;
    const isSame = isSameRun(this.earlier, this.path);
    if (!isSame && !this.isNamed) {
      const notice = `${this.path} held a different run, which was moved to ${this.earlier}`;
      return { notice, isLost: false };
    }
    const what = describeRun(this.earlier);
    for (const name of RUN_FILES) rmSync(join(this.earlier, name), { force: true });
    rmdirSync(this.earlier);
    const stale = existsSync(join(this.path, 'tables')) ? '; tables/ still belongs to the old run' : '';
    return isSame ? null : { notice: `${this.path}: replaced ${what}${stale}`, isLost: true };
  }

  /** Call when writing has failed. Returns a note on where the earlier results are, or an empty string. */
  giveUp(): string {
    this.release();
    return this.earlier === null ? '' : `; the previous run is in ${this.earlier}`;
  }
}

/** Returns null if a running process holds the lock. */
function tryLock(folder: string): (() => void) | null {
  try {
    return lockFolder(folder);
  } catch (error) {
    if (isSystemError(error)) throw error;
    return null;
  }
}

/** Creates a folder named `beginning` plus the first free number. */
function makeNext(beginning: string): string {
  for (let n = 1; ; n++) {
    try {
      mkdirSync(`${beginning}${n}`);
      return `${beginning}${n}`;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
}

/** Moves a folder's files, or only those in `which`, into a new folder. Returns null if there is nothing to move. */
function moveAside(folder: string, beginning: string, which?: readonly string[]): string | null {
  const files = readdirSync(folder).filter((name) => name !== LOCK && (which?.includes(name) ?? true));
  if (files.length === 0) return null;
  const aside = makeNext(beginning);
  for (const name of files) renameSync(join(folder, name), join(aside, name));
  return aside;
}

/** Returns true if the later run contains everything that the earlier one did. */
function isSameRun(earlier: string, later: string): boolean {
  const read = (folder: string, name: string): string => readFileSync(join(folder, name), 'utf8');
  const sizeOf = (folder: string, name: string): number =>
    statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  const hasMore = readdirSync(earlier).some((name) => !(RUN_FILES as readonly string[]).includes(name));
  if (hasMore || read(earlier, 'scenario.json') !== read(later, 'scenario.json')) return false;
  const before = readSummary(earlier);
  const after = readSummary(later);
  // An interrupted run is a prefix of the complete run of the same scenario.
  if (before === null) return sizeOf(earlier, 'trace.jsonl') <= sizeOf(later, 'trace.jsonl');
  const timeless = (summary: Summary | null): string =>
    JSON.stringify({ ...summary, wallMs: 0, eventsPerSecond: 0 });
  return (
    timeless(before) === timeless(after) &&
    RUN_FILES.every((name) => name === 'summary.json' || sizeOf(earlier, name) <= sizeOf(later, name))
  );
}

/** Returns null if summary.json is missing or incomplete. */
export function readSummary(folder: string): Summary | null {
  try {
    return JSON.parse(readFileSync(join(folder, 'summary.json'), 'utf8')) as Summary;
  } catch {
    return null;
  }
}

function describeRun(folder: string): string {
  const summary = readSummary(folder);
  return summary === null ? 'an interrupted run' : `the run of ${summary.scenario} with seed ${summary.seed}`;
}
