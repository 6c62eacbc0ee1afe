/**
 * Where the results of a run go. A folder has those of one run: what an earlier one has left there is set aside first, and goes only when the
 * new results are whole and are the same, or were to replace it.
 */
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
import { lockFolder } from '../../live/base/folder-lock.ts';
import { EARLIER, isRunOrEmpty, LOCK, RUN_FILES } from '../../sim/record/files.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { isOutside } from '../terminal/usage.ts';

export class RunPlace {
  readonly path: string;
  /** Where the results of the run lie that had the folder before; null: there are none. */
  private readonly earlier: string | null;
  private readonly isNamed: boolean;
  private readonly release: () => void;

  /**
   * Takes a folder until `release`. One that was asked for by name may be in use, which is an error; otherwise the run gets one beside it then.
   * Throws an error that says why there is no writing there.
   */
  constructor(wanted: string, isNamed: boolean) {
    if (existsSync(wanted) && statSync(wanted).isDirectory() && !isRunOrEmpty(wanted))
      throw new Error('something else than a run lies there');
    const release = tryLock(wanted);
    if (release === null && isNamed) throw new Error('another run is being written there');
    this.isNamed = isNamed;
    this.path = release === null ? makeNext(`${wanted}.`) : wanted;
    this.release = release ?? lockFolder(this.path);
    try {
      this.earlier = isNamed
        ? setAside(this.path, join(wanted, EARLIER), RUN_FILES)
        : setAside(this.path, `${wanted}.`);
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /** The new results are whole. Says what became of those before; null: they were the same, or there were none. */
  settle(): { readonly told: string; readonly isLost: boolean } | null {
    this.release();
    if (this.earlier === null) return null;
    const isSame = isSameRun(this.earlier, this.path);
    if (!isSame && !this.isNamed) {
      const told = `${this.path}: the run that was there is another one, and is kept in ${this.earlier}`;
      return { told, isLost: false };
    }
    const what = describeRun(this.earlier);
    for (const name of RUN_FILES) rmSync(join(this.earlier, name), { force: true });
    rmdirSync(this.earlier);
    const stale = existsSync(join(this.path, 'tables')) ? '; tables/ is still of that one' : '';
    return isSame ? null : { told: `${this.path}: ${what} was there, and is replaced${stale}`, isLost: true };
  }

  /** The new results could not be written to their end. Says where those before are, if there are any. */
  giveUp(): string {
    this.release();
    return this.earlier === null ? '' : `; the run that was there before is in ${this.earlier}`;
  }
}

/** Null: a process that is alive has the folder. */
function tryLock(folder: string): (() => void) | null {
  try {
    return lockFolder(folder);
  } catch (error) {
    if (isOutside(error)) throw error;
    return null;
  }
}

/** A new folder, under the first number that is free. */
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

/** Moves what is in a folder into a new one, or some of it: whatever else somebody has put there stays. */
function setAside(folder: string, beginning: string, which?: readonly string[]): string | null {
  const files = readdirSync(folder).filter((name) => name !== LOCK && (which?.includes(name) ?? true));
  if (files.length === 0) return null;
  const aside = makeNext(beginning);
  for (const name of files) renameSync(join(folder, name), join(aside, name));
  return aside;
}

/** Whether nothing of the earlier run is missing in the later one. */
function isSameRun(earlier: string, later: string): boolean {
  const read = (folder: string, name: string): string => readFileSync(join(folder, name), 'utf8');
  const sizeOf = (folder: string, name: string): number =>
    statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  const hasMore = readdirSync(earlier).some((name) => !(RUN_FILES as readonly string[]).includes(name));
  if (hasMore || read(earlier, 'scenario.json') !== read(later, 'scenario.json')) return false;
  const [before, after] = [readSummary(earlier), readSummary(later)];
  // What was broken off is the beginning of what has come to its end.
  if (before === null) return sizeOf(earlier, 'trace.jsonl') <= sizeOf(later, 'trace.jsonl');
  const timeless = (summary: Summary | null): string =>
    JSON.stringify({ ...summary, wallMs: 0, eventsPerSecond: 0 });
  return (
    timeless(before) === timeless(after) &&
    RUN_FILES.every((name) => name === 'summary.json' || sizeOf(earlier, name) <= sizeOf(later, name))
  );
}

/** Null: there is none, or it is not whole. */
export function readSummary(folder: string): Summary | null {
  try {
    return JSON.parse(readFileSync(join(folder, 'summary.json'), 'utf8')) as Summary;
  } catch {
    return null;
  }
}

function describeRun(folder: string): string {
  const summary = readSummary(folder);
  return summary === null
    ? 'a run that was broken off'
    : `the run of ${summary.scenario} with seed ${summary.seed}`;
}
