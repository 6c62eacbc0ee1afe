import { hashScenario } from '../../scenario/hash.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { resolveWritten } from '../load.ts';
import type { Written } from '../../scenario/raw-scenario.ts';
import { findFailure, type Failure } from '../first-failure.ts';
import { SMALLER, withoutWord, wordsOf } from './smaller-scenarios.ts';
import { shorten, writeHarm } from './write-storm.ts';

/** The smallest story found that fails in the same way. */
export interface SmallestStory {
  readonly written: Written;
  readonly scenario: ResolvedScenario;
  readonly failure: Failure;
  /** Runs that it took. */
  readonly runs: number;
}

export interface ShrinkOptions {
  /** Stop looking after so many runs; the smallest found until then is returned. Default 600. */
  readonly mostRuns?: number;
  /** To be called after each run. */
  readonly onRun?: (smallest: SmallestStory) => void;
}

/**
 * Makes a story smaller as long as its run still fails in the same way: less time, harm and orders, fewer people, clusters and nodes,
 * fewer words. Null if it does not fail.
 * @param path where included files are relative to
 */
export function shrinkStory(
  written: Written,
  path: string,
  options: ShrinkOptions = {},
): SmallestStory | null {
  const scenario = resolveWritten(written, path);
  const failure = scenario === null ? null : findFailure(scenario);
  if (scenario === null || failure === null) return null;
  const search = new Search({ written, scenario, failure, runs: 1 }, path, options);
  search.goOn();
  return search.smallest;
}

class Search {
  smallest: SmallestStory;
  private readonly path: string;
  private readonly mostRuns: number;
  private readonly onRun: (smallest: SmallestStory) => void;
  private readonly triedTexts = new Set<string>();
  private readonly triedRuns = new Set<string>();
  private runs = 1;

  constructor(first: SmallestStory, path: string, { mostRuns = 600, onRun }: ShrinkOptions) {
    this.smallest = first;
    this.path = path;
    this.mostRuns = mostRuns;
    this.onRun = onRun ?? (() => undefined);
  }

  goOn(): void {
    // Nothing that comes after the failure has a part in it.
    this.tryOut(shorten(this.smallest.written, this.smallest.failure.shownUs));
    let isChanged = true;
    while (isChanged && this.runs < this.mostRuns) {
      isChanged = false;
      for (const smaller of SMALLER) while (this.findOne(smaller(this.smallest.written))) isChanged = true;
      for (const path of wordsOf(this.smallest.written))
        if (path[0] !== 'about' && this.tryOut(withoutWord(this.smallest.written, path))) isChanged = true;
    }
    // Whole groups and clusters are called by their names again.
    const { written, scenario, failure } = this.smallest;
    const harm = Object.entries(writeHarm(scenario, scenario)).filter(([section]) => section in written);
    const named = { ...written, ...Object.fromEntries(harm) };
    const resolved = resolveWritten(named, this.path);
    if (resolved !== null && runOf(resolved) === runOf(scenario))
      this.smallest = { written: named, scenario: resolved, failure, runs: this.runs };
  }

  private findOne(candidates: Iterable<Written>): boolean {
    for (const written of candidates) if (this.tryOut(written)) return true;
    return false;
  }

  /** Takes a smaller story if it fails alike. */
  private tryOut(written: Written): boolean {
    const text = JSON.stringify(written);
    if (this.triedTexts.has(text)) return false;
    this.triedTexts.add(text);
    const scenario = resolveWritten(written, this.path);
    if (scenario === null) return false;
    const run = runOf(scenario);
    // What makes no difference to the run is not needed.
    if (run === runOf(this.smallest.scenario)) {
      this.smallest = { ...this.smallest, written, scenario };
      return true;
    }
    if (this.triedRuns.has(run) || this.runs >= this.mostRuns) return false;
    this.triedRuns.add(run);
    this.runs++;
    const failure = findFailure(scenario);
    const isAlike = failure?.failure === this.smallest.failure.failure;
    if (isAlike) this.smallest = { written, scenario, failure: failure!, runs: this.runs };
    this.onRun({ ...this.smallest, runs: this.runs });
    return isAlike;
  }
}

/** Tells runs apart: what a story is called has no part in them. */
function runOf(scenario: ResolvedScenario): string {
  return hashScenario({ ...scenario, name: '', about: '' });
}
