/** Keeps a server on the newest complete results in some folders, which a rerun can replace at any time. */
import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { ResultsState } from './data/results-state.ts';

/** A rerun of either fidelity replaces the first two of these files, and a study the others. */
const MARKERS = ['scenario.json', 'summary.json', 'study.json', 'runs.csv'];

interface Closable {
  close(): Promise<void>;
}

export class CurrentResults<T extends Closable> {
  /** The results that were opened last. They hold their files open, or in memory. */
  results: T;
  state: ResultsState = { version: randomUUID(), notice: null };
  private readonly folders: readonly string[];
  private readonly open: () => Promise<T>;
  /** The state of the folders at the last attempt to open them. */
  private stamp: string;
  private refreshed = Promise.resolve();

  /** Rejects as `open` does. The first results may be those of an unfinished run. */
  static async open<T extends Closable>(
    folders: readonly string[],
    open: () => Promise<T>,
  ): Promise<CurrentResults<T>> {
    const stamp = stampOf(folders);
    return new CurrentResults(folders, open, stamp, await open());
  }

  private constructor(folders: readonly string[], open: () => Promise<T>, stamp: string, results: T) {
    this.folders = folders;
    this.open = open;
    this.stamp = stamp;
    this.results = results;
  }

  /** Opens the folders again if they have new, complete results. Never rejects. */
  refresh(): Promise<void> {
    return (this.refreshed = this.refreshed
      .then(() => this.reopen())
      .catch((error: Error) => this.keep(`The new results cannot be opened: ${error.message}.`)));
  }

  async close(): Promise<void> {
    await this.refreshed;
    await this.results.close();
  }

  private async reopen(): Promise<void> {
    const stamp = stampOf(this.folders);
    if (stamp === this.stamp) return;
    this.stamp = stamp;
    const incomplete = this.folders.find((folder) => !isComplete(folder));
    if (incomplete !== undefined)
      return this.keep(`${incomplete} has changed, and has no complete results now.`);
    const opened = await this.open();
    // If another rerun began meanwhile, some of the files may be its own.
    if (stampOf(this.folders) !== stamp) return await opened.close().then(() => this.reopen());
    const replaced = this.results;
    this.results = opened;
    this.state = { version: randomUUID(), notice: null };
    await replaced.close();
  }

  private keep(reason: string): void {
    const notice = `${reason} This page shows the earlier results, and reloads when a rerun has finished.`;
    this.state = { ...this.state, notice };
  }
}

function stampOf(folders: readonly string[]): string {
  return folders.flatMap((folder) => MARKERS.map((name) => stampOfFile(folder, name))).join();
}

/** Returns an empty string if the file is missing. */
function stampOfFile(folder: string, name: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(join(folder, name));
    return `${ino} ${size} ${mtimeMs}`;
  } catch {
    return '';
  }
}

/** A run writes summary.json last, and a study runs.csv. */
function isComplete(folder: string): boolean {
  return ['summary.json', 'runs.csv'].some((name) => stampOfFile(folder, name) !== '');
}
