import type { Verdict } from '../checks/checker.ts';
import { unseenBranches } from '../checks/coverage.ts';
import { takeFigures, type Figures } from '../record/figures.ts';
import { drawStorm, underStorm, type FaultKind, type MaliciousRole, type Storm } from './generators/storm.ts';
import { BudgetExceeded, eventBudgetOf } from '../base/run-limits.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { simulate } from './simulate.ts';
import { FigureBook, type Unusual, type Usual } from './baseline.ts';
import type { Watcher } from '../world/watcher.ts';

/** What one seed came to under its storm. Plain data: it crosses from worker to worker. */
export interface SeedResult {
  readonly seed: number;
  readonly verdict: Verdict;
  readonly reasons: readonly string[];
  /** Tells failures apart; null if it passed. */
  readonly failure: string | null;
  readonly digest: string;
  readonly events: number;
  /** Kinds of fault that touched something. */
  readonly kinds: readonly FaultKind[];
  /** Roles of adversaries that touched something. */
  readonly roles: readonly MaliciousRole[];
  /** What was seen to happen: outcomes of requests. */
  readonly witnesses: readonly string[];
  /** How it went, to be compared with what is usual. */
  readonly figures: Figures;
  /** Branches that the run came through, by their places in BRANCHES. */
  readonly branches: readonly number[];
  /** The run had to be stopped from outside; absent: it ended by itself. */
  readonly isStopped?: true;
}

/** Runs a scenario under the storm of a seed, in place of the faults that it plans; some storms contain these. */
export function runSeed(
  scenario: ResolvedScenario,
  seed: number,
  watchers: readonly Watcher[] = [],
): SeedResult {
  return runUnder({ ...scenario, seed }, drawStorm(scenario, seed), watchers);
}

export function runUnder(
  scenario: ResolvedScenario,
  storm: Storm,
  watchers: readonly Watcher[] = [],
): SeedResult {
  const { seed } = scenario;
  let simulation;
  try {
    const stormy = underStorm(scenario, storm);
    simulation = simulate(stormy, { mostEvents: eventBudgetOf(stormy), watchers });
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof BudgetExceeded) return brokenOff(seed, ENDLESS, message);
    // An assertion of our own: the worst of findings, and the run has no more to say.
    return brokenOff(seed, `assertion: ${normalizeWitness(message)}`, message);
  }
  const { world } = simulation;
  const { verdict, reasons } = simulation.verdict();
  const witnesses = simulation.checker.witnesses(world);
  return {
    seed,
    verdict,
    reasons,
    failure: failureOf(verdict, reasons),
    digest: world.digest(),
    events: world.events,
    kinds: namesOf(world.faults.counts.filter(hasTouched).map(({ kind }) => kind)),
    roles: namesOf(world.adversaries.filter(hasTouched).map(({ role }) => role.as)),
    witnesses: Object.keys(witnesses),
    figures: takeFigures(world, witnesses),
    branches: simulation.checker.coverage.taken(world),
  };
}

/** What tells the failure of a run from others; null: it is none. */
export function failureOf(verdict: Verdict, reasons: readonly string[]): string | null {
  const isFailure = verdict !== 'pass' && verdict !== 'vacuous';
  return isFailure ? `${verdict}: ${normalizeWitness(reasons[0] ?? '')}` : null;
}

/** The failure of runs that were stopped since they would not end by themselves. */
export const ENDLESS = 'the run does not come to an end';

/** The result of a run that ended before there was a verdict. */
export function brokenOff(seed: number, failure: string, reason: string): SeedResult {
  const nothing = { digest: '', events: 0, kinds: [], roles: [], witnesses: [], figures: {}, branches: [] };
  return { seed, verdict: 'violated', reasons: [reason], failure, ...nothing };
}

function hasTouched({ affected }: { readonly affected: number }): boolean {
  return affected > 0;
}

/** Each once, in their order. */
function namesOf<T extends string>(names: readonly T[]): T[] {
  return [...new Set(names)].sort((left, right) => (left < right ? -1 : 1));
}

/** A witness without what differs from seed to seed: numbers, hashes, names of nodes and models, and what was asked where. */
export function normalizeWitness(reason: string): string {
  const [first] = reason.split('\n');
  return first
    .replace(/\([^()]*\)\s*$/, '')
    .replace(/[\w-]+\/[\w-]+-\d+/g, 'NODE')
    .replace(/\bprobe of [\w-]+ for \S+/, 'probe')
    .replace(/\b(for|model) [\w-]+\/[\w.-]*\w/g, '$1 MODEL')
    .replace(/\b(?=[a-f]*\d)[0-9a-f]{8,}\b/g, '#')
    .replace(/\d[\d.,_]*/g, '#')
    .trim();
}

export interface Finding {
  readonly file: string;
  readonly failure: string;
  /** The first seed that shows it, and how many do. */
  readonly seed: number;
  count: number;
  readonly reasons: readonly string[];
}

/** Failures of a campaign as a whole begin so. */
export const UNUSUAL = 'unusual:';

/** One cause shows in many figures: so many are told. */
const MOST_UNUSUAL = 5;

function describeUnusual({ name, isMore, bound, runs, expected }: Unusual, seeds: number): string {
  return `${name}: ${isMore ? 'more' : 'less'} than ${bound} in ${runs} of ${seeds} runs, usually in ${expected}`;
}

/** What a campaign over many seeds has come to so far. It does not depend on the order in which results come. */
export class Campaign {
  readonly file: string;
  seeds = 0;
  events = 0;
  readonly figures = new FigureBook();
  private readonly branches = new Set<number>();
  private readonly byFailure = new Map<string, Finding>();
  private readonly kinds = new Map<string, number>();
  private readonly pairs = new Map<string, number>();
  private readonly roles = new Map<string, number>();
  private readonly seen = new Map<string, number>();

  constructor(file: string) {
    this.file = file;
  }

  add(result: SeedResult): void {
    this.seeds++;
    this.events += result.events;
    this.figures.add(result.seed, result.figures);
    for (const branch of result.branches) this.branches.add(branch);
    for (const witness of result.witnesses) count(this.seen, witness);
    for (const role of result.roles) count(this.roles, role);
    result.kinds.forEach((kind, i) => {
      count(this.kinds, kind);
      for (const other of result.kinds.slice(i + 1)) count(this.pairs, `${kind} + ${other}`);
    });
    if (result.failure === null) return;
    const known = this.byFailure.get(result.failure);
    const { failure, seed, reasons } = result;
    if (known === undefined || seed < known.seed) {
      this.byFailure.set(failure, {
        file: this.file,
        failure,
        seed,
        count: (known?.count ?? 0) + 1,
        reasons,
      });
    } else known.count++;
  }

  /** Compares all runs together with what is usual; what is not is a finding, the surest first. */
  compare(usual: Usual): void {
    for (const unusual of this.figures.compare(usual).slice(0, MOST_UNUSUAL)) {
      const { name, seed, runs } = unusual;
      const failure = `${UNUSUAL} ${name}`;
      this.byFailure.set(failure, {
        file: this.file,
        failure,
        seed,
        count: runs,
        reasons: [describeUnusual(unusual, this.seeds)],
      });
    }
  }

  get findings(): Finding[] {
    return [...this.byFailure.values()].sort((left, right) => left.seed - right.seed);
  }

  /** Messages, decisions and orders that the core knows, and no run has come to. */
  get unseen(): string[] {
    return unseenBranches(this.branches);
  }

  /** In how many runs each was seen. */
  get witnesses(): Readonly<Record<string, number>> {
    return sorted(this.seen);
  }

  get faultKinds(): Readonly<Record<string, number>> {
    return sorted(this.kinds);
  }

  get maliciousRoles(): Readonly<Record<string, number>> {
    return sorted(this.roles);
  }

  get faultPairs(): Readonly<Record<string, number>> {
    return sorted(this.pairs);
  }
}

function count(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

function sorted(counts: ReadonlyMap<string, number>): Record<string, number> {
  return Object.fromEntries([...counts].sort(([left], [right]) => (left < right ? -1 : 1)));
}
