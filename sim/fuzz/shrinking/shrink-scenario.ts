import { withChecks, type Checks } from '../../checks/suspensions.ts';
import { hashScenario } from '../../scenario/hash.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { resolveWritten, type LoadOptions } from '../../run/load.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { findFailure, type Failure } from '../first-failure.ts';
import { SCENARIO_REDUCERS, withoutPath, keyPathsOf } from './smaller-scenarios.ts';
import { shorten, writeFaultSections } from './write-schedule.ts';

/** The smallest scenario found that fails in the same way as the original. */
export interface SmallestScenario {
  readonly written: RawScenario;
  readonly scenario: ResolvedScenario;
  readonly failure: Failure;
  readonly runs: number;
}

export interface ShrinkOptions {
  /** Maximum number of runs, after which the search returns its best result. Default 600. */
  readonly mostRuns?: number;
  /** The options with which each candidate is loaded, such as its extensions. */
  readonly load?: LoadOptions;
  /** Keeps the clusters, nodes, peerings and topology, and shrinks only the rest. */
  readonly keepFederation?: boolean;
  /** The invariants that each candidate is checked against. Default: `all`. */
  readonly checks?: Checks;
  readonly onRun?: (smallest: SmallestScenario) => void;
  /** Called with the original scenario once it has failed, and then with each improvement. */
  readonly onImproved?: (smallest: SmallestScenario) => void;
  /** Called before each candidate. Once it returns true, the search returns its best result. */
  readonly shouldStop?: () => boolean;
}

/**
 * Shrinks a scenario while it still fails in the same way, by removing time, faults, orders, people, clusters, nodes
 * and finally single keys. Returns null if the scenario does not fail.
 * @param path included files are relative to this path
 */
export function shrinkScenario(
  written: RawScenario,
  path: string,
  options: ShrinkOptions = {},
): SmallestScenario | null {
  const scenario = resolveWritten(written, path, options.load);
  const failure = scenario === null ? null : findFailure(withChecks(scenario, options.checks ?? 'all'));
  if (scenario === null || failure === null) return null;
  const search = new Search({ written, scenario, failure, runs: 1 }, path, options);
  search.run();
  return search.smallest;
}

class Search {
  smallest: SmallestScenario;
  private readonly path: string;
  private readonly load: LoadOptions;
  private readonly checks: Checks;
  private readonly mostRuns: number;
  private readonly onRun: (smallest: SmallestScenario) => void;
  private readonly onImproved: (smallest: SmallestScenario) => void;
  private readonly shouldStop: () => boolean;
  private readonly triedTexts = new Set<string>();
  private readonly triedRuns = new Set<string>();
  /** The federation that every candidate must have, or null if it may shrink. */
  private readonly federation: string | null;
  private runs = 1;

  constructor(
    first: SmallestScenario,
    path: string,
    {
      mostRuns = 600,
      load = {},
      keepFederation = false,
      checks = 'all',
      onRun,
      onImproved,
      shouldStop,
    }: ShrinkOptions,
  ) {
    this.federation = keepFederation ? federationOf(first.scenario) : null;
    this.smallest = first;
    this.path = path;
    this.load = load;
    this.checks = checks;
    this.mostRuns = mostRuns;
    this.onRun = onRun ?? (() => undefined);
    this.onImproved = onImproved ?? (() => undefined);
    this.shouldStop = shouldStop ?? (() => false);
  }

  run(): void {
    this.onImproved(this.smallest);
    // Events after the failure cannot have caused it.
    this.tryCandidate(shorten(this.smallest.written, this.smallest.failure.shownUs));
    let isChanged = true;
    while (isChanged && this.runs < this.mostRuns) {
      isChanged = false;
      for (const smaller of SCENARIO_REDUCERS)
        while (this.findOne(smaller(this.smallest.written))) isChanged = true;
      for (const path of keyPathsOf(this.smallest.written))
        if (path[0] !== 'about' && this.tryCandidate(withoutPath(this.smallest.written, path)))
          isChanged = true;
    }
    // Replace node lists that cover a whole group or cluster with the name of that group or cluster.
    const { written, scenario, failure } = this.smallest;
    const disruption = Object.entries(writeFaultSections(scenario, scenario)).filter(
      ([section]) => section in written,
    );
    const named = { ...written, ...Object.fromEntries(disruption) };
    const resolved = resolveWritten(named, this.path, this.load);
    if (resolved !== null && runOf(resolved) === runOf(scenario))
      this.smallest = { written: named, scenario: resolved, failure, runs: this.runs };
  }

  private adopt(smaller: SmallestScenario): void {
    this.smallest = smaller;
    this.onImproved(smaller);
  }

  private findOne(candidates: Iterable<RawScenario>): boolean {
    for (const written of candidates) if (this.tryCandidate(written)) return true;
    return false;
  }

  /** Adopts the candidate and returns true if it fails in the same way. */
  private tryCandidate(written: RawScenario): boolean {
    if (this.shouldStop()) return false;
    const text = JSON.stringify(written);
    if (this.triedTexts.has(text)) return false;
    this.triedTexts.add(text);
    const scenario = resolveWritten(written, this.path, this.load);
    if (scenario === null) return false;
    if (this.federation !== null && federationOf(scenario) !== this.federation) return false;
    const run = runOf(scenario);
    // The candidate resolves to the same scenario, so it needs no run.
    if (run === runOf(this.smallest.scenario)) {
      this.adopt({ ...this.smallest, written, scenario });
      return true;
    }
    if (this.triedRuns.has(run) || this.runs >= this.mostRuns) return false;
    this.triedRuns.add(run);
    this.runs++;
    const failure = findFailure(withChecks(scenario, this.checks));
    const isSameFailure = failure?.failure === this.smallest.failure.failure;
    if (isSameFailure) this.adopt({ written, scenario, failure: failure!, runs: this.runs });
    this.onRun({ ...this.smallest, runs: this.runs });
    return isSameFailure;
  }
}

function federationOf({ clusters, nodes, peerings, topology }: ResolvedScenario): string {
  return JSON.stringify([clusters, nodes, peerings, topology]);
}

/** Returns a hash that identifies the run. The scenario's name and description do not affect it. */
function runOf(scenario: ResolvedScenario): string {
  return hashScenario({ ...scenario, name: '', about: '' });
}
