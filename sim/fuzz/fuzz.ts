/**
 * The fuzzer. `sim/generators/` turns a seed into a fault schedule (`Storm`), `runSeed` simulates it, `pool.ts` spreads
 * seeds over threads, and `Campaign` aggregates the results. `explanation/` replays a failure, and `shrinking/`
 * minimises it.
 */
import type { Verdict } from '../checks/checker.ts';
import { unseenBranches } from '../checks/coverage.ts';
import type { ProgressSeconds } from '../checks/progress-coverage.ts';
import { collectRunMetrics, type RunMetrics } from '../record/figures.ts';
import {
  drawFaultSchedule,
  underSchedule,
  type FaultKind,
  type MaliciousRole,
  type Storm,
} from '../generators/fault-schedule.ts';
import { BudgetExceeded, eventBudgetOf } from '../base/run-limits.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Tier } from '../invariants/support/invariant.ts';
import { evaluationsOf, type Evaluations } from '../run/evaluations.ts';
import { simulate } from '../run/simulate.ts';
import { MetricsRecorder, type Deviation, type Baseline } from './baseline.ts';
import type { Watcher } from '../world/watcher.ts';
import { isExtensionError } from '../extensions/extension-error.ts';
import { MARKS, type Mark } from '../../core/kernel/marks.ts';
import { explainFailure, type Explanation } from './explanation/explanation.ts';

/** The result of one seed. It is plain data, because it is sent between threads. */
export interface SeedResult {
  readonly seed: number;
  readonly verdict: Verdict;
  readonly reasons: readonly string[];
  /** A normalised description, which is equal for failures of the same kind. Null if the run passed. */
  readonly failure: string | null;
  /** Set if the failure is the violation of an invariant. */
  readonly tier?: Tier;
  readonly evaluations: Evaluations;
  readonly digest: string;
  readonly events: number;
  /** The kinds of fault that had an effect. */
  readonly kinds: readonly FaultKind[];
  /** The adversary roles that had an effect. */
  readonly roles: readonly MaliciousRole[];
  /** The notable events that occurred, such as request outcomes. */
  readonly witnesses: readonly string[];
  readonly figures: RunMetrics;
  /** Indexes into `BRANCHES` of the protocol branches that the run took. */
  readonly branches: readonly number[];
  /** The coverage marks that the run reached. */
  readonly marks: readonly Mark[];
  /** The limits of the fault model that the run exceeded. This and `progress` are absent if it was aborted. */
  readonly exceeded?: readonly string[];
  readonly progress?: ProgressSeconds;
  /** Set if the run exceeded a CPU or memory limit and its thread was stopped. */
  readonly isStopped?: true;
  /** Set by `runAndExplain` if the run failed, and failed again when it was repeated. */
  readonly explanation?: Explanation;
}

/** Runs a scenario under the seed's fault schedule, which replaces the planned faults but may include them. */
export function runSeed(
  scenario: ResolvedScenario,
  seed: number,
  watchers: readonly Watcher[] = [],
): SeedResult {
  return runUnder({ ...scenario, seed }, drawFaultSchedule(scenario, seed), watchers);
}

/** Like `runSeed`, but repeats a failed run to explain it. */
export function runAndExplain(
  scenario: ResolvedScenario,
  seed: number,
  watchers: readonly Watcher[] = [],
): SeedResult {
  const result = runSeed(scenario, seed, watchers);
  if (result.failure === null) return result;
  const createScenario = (): ResolvedScenario =>
    underSchedule({ ...scenario, seed }, drawFaultSchedule(scenario, seed));
  const explanation = explainFailure(createScenario, result.reasons[0], watchers);
  return explanation === null ? result : { ...result, explanation };
}

export function runUnder(
  scenario: ResolvedScenario,
  schedule: Storm,
  watchers: readonly Watcher[] = [],
): SeedResult {
  const { seed } = scenario;
  let simulation;
  try {
    const faulty = underSchedule(scenario, schedule);
    simulation = simulate(faulty, { mostEvents: eventBudgetOf(faulty), watchers });
  } catch (error) {
    return abortedResult(seed, failureOfError(error as Error), (error as Error).message);
  }
  const { world } = simulation;
  const { verdict, reasons } = simulation.verdictOfChecks();
  const witnesses = simulation.checker.witnesses(world);
  const tier = simulation.checker.breaches().at(0)?.tier;
  return {
    seed,
    verdict,
    reasons,
    failure: failureOf(verdict, reasons),
    ...(tier === undefined ? {} : { tier }),
    evaluations: evaluationsOf(simulation.checker, world.scenario),
    digest: world.digest(),
    events: world.events,
    kinds: namesOf(world.faults.counts.filter(hadEffect).map(({ kind }) => kind)),
    roles: namesOf(world.adversaries.filter(hadEffect).map(({ role }) => role.as)),
    witnesses: Object.keys(witnesses),
    figures: collectRunMetrics(world, witnesses),
    branches: simulation.checker.coverage.taken(world),
    marks: [...simulation.checker.coverage.marks],
    exceeded: namesOf(world.faultModel.excesses.map(({ limit }) => limit)),
    progress: simulation.checker.progress,
  };
}

/** Returns the normalised description of a run's failure, or null if the run did not fail. */
export function failureOf(verdict: Verdict, reasons: readonly string[]): string | null {
  const isFailure = verdict !== 'pass' && verdict !== 'vacuous';
  return isFailure ? `${verdict}: ${normalizeReason(reasons[0] ?? '')}` : null;
}

/** Like `failureOf`, for a run that threw and so has no verdict. */
export function failureOfError(error: Error): string {
  if (error instanceof BudgetExceeded) return NONTERMINATION;
  const what = normalizeReason(error.message);
  return isExtensionError(error) ? what : `assertion: ${what}`;
}

/** The failure reported for a run that exceeded its event or CPU budget. */
export const NONTERMINATION = 'the run does not terminate';

export function abortedResult(seed: number, failure: string, reason: string): SeedResult {
  const nothing = { digest: '', events: 0, kinds: [], roles: [], witnesses: [], figures: {}, branches: [] };
  return {
    seed,
    verdict: 'violated',
    reasons: [reason],
    failure,
    evaluations: { guarantee: {}, internal: {} },
    marks: [],
    ...nothing,
  };
}

function hadEffect({ affected }: { readonly affected: number }): boolean {
  return affected > 0;
}

function namesOf<T extends string>(names: readonly T[]): T[] {
  return [...new Set(names)].sort((left, right) => (left < right ? -1 : 1));
}

/** Removes the parts of a failure message that vary by seed: numbers, hashes, and node, cluster and model names. */
export function normalizeReason(reason: string): string {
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

export interface Finding extends Pick<SeedResult, 'explanation' | 'isStopped'> {
  readonly file: string;
  readonly failure: string;
  readonly tier?: Tier;
  /** The lowest seed that shows the failure. `count` is the number of such seeds. */
  readonly seed: number;
  count: number;
  readonly reasons: readonly string[];
}

/** Prefix of failures that come from the comparison with a baseline. */
export const DEVIATION_PREFIX = 'unusual:';

/** Maximum number of deviating metrics to report. One cause often affects many metrics. */
const MAX_DEVIATIONS = 5;

function describeDeviation({ name, isMore, bound, runs, expected }: Deviation, seeds: number): string {
  return `${name}: ${isMore ? 'more' : 'less'} than ${bound} in ${runs} of ${seeds} runs (baseline: ${expected})`;
}

/** The aggregated results of many seeds. They do not depend on the order in which the results arrive. */
export class Campaign {
  readonly file: string;
  seeds = 0;
  events = 0;
  /** The number of runs that exceeded a limit of the fault model. */
  seedsBeyondModel = 0;
  readonly progress: ProgressSeconds = { all: 0, settled: 0, recovering: 0 };
  readonly figures = new MetricsRecorder();
  private readonly branches = new Set<number>();
  private readonly reached = new Map(Object.keys(MARKS).map((name) => [name, 0]));
  private readonly limits = new Map<string, number>();
  private readonly byFailure = new Map<string, Finding>();
  private readonly kinds = new Map<string, number>();
  private readonly pairs = new Map<string, number>();
  private readonly roles = new Map<string, number>();
  private readonly seen = new Map<string, number>();
  private readonly evaluated = { guarantee: new Map<string, number>(), internal: new Map<string, number>() };

  constructor(file: string) {
    this.file = file;
  }

  add(result: SeedResult): void {
    this.seeds++;
    this.events += result.events;
    if ((result.exceeded?.length ?? 0) > 0) this.seedsBeyondModel++;
    for (const limit of result.exceeded ?? []) count(this.limits, limit);
    for (const key of ['all', 'settled', 'recovering'] as const)
      this.progress[key] += result.progress?.[key] ?? 0;
    this.figures.add(result.seed, result.figures);
    for (const branch of result.branches) this.branches.add(branch);
    for (const name of result.marks) count(this.reached, name);
    for (const witness of result.witnesses) count(this.seen, witness);
    for (const tier of ['guarantee', 'internal'] as const)
      for (const [name, isEvaluated] of Object.entries(result.evaluations[tier]))
        count(this.evaluated[tier], name, Number(isEvaluated));
    for (const role of result.roles) count(this.roles, role);
    result.kinds.forEach((kind, i) => {
      count(this.kinds, kind);
      for (const other of result.kinds.slice(i + 1)) count(this.pairs, `${kind} + ${other}`);
    });
    if (result.failure === null) return;
    const known = this.byFailure.get(result.failure);
    const { failure, tier, seed, reasons, explanation, isStopped } = result;
    if (known === undefined || seed < known.seed) {
      this.byFailure.set(failure, {
        file: this.file,
        failure,
        ...(tier === undefined ? {} : { tier }),
        seed,
        count: (known?.count ?? 0) + 1,
        reasons,
        ...(explanation === undefined ? {} : { explanation }),
        ...(isStopped === undefined ? {} : { isStopped }),
      });
    } else known.count++;
  }

  /** Compares the campaign with a baseline, and adds the most significant deviations as findings. */
  compare(usual: Baseline): void {
    for (const unusual of this.figures.compare(usual).slice(0, MAX_DEVIATIONS)) {
      const { name, seed, runs } = unusual;
      const failure = `${DEVIATION_PREFIX} ${name}`;
      this.byFailure.set(failure, {
        file: this.file,
        failure,
        seed,
        count: runs,
        reasons: [describeDeviation(unusual, this.seeds)],
      });
    }
  }

  get findings(): Finding[] {
    return [...this.byFailure.values()].sort((left, right) => left.seed - right.seed);
  }

  /** The share of the runs that stayed within the fault model, from 0 to 1. Null if there was no run. */
  get shareWithinModel(): number | null {
    return this.seeds === 0 ? null : (this.seeds - this.seedsBeyondModel) / this.seeds;
  }

  /** For each limit of the fault model, the number of runs that exceeded it, if any did. */
  get exceededLimits(): Readonly<Record<string, number>> {
    return sorted(this.limits);
  }

  /** For each applicable guarantee, the number of runs that evaluated it. */
  get guarantees(): Readonly<Record<string, number>> {
    return sorted(this.evaluated.guarantee);
  }

  get internalChecks(): Readonly<Record<string, number>> {
    return sorted(this.evaluated.internal);
  }

  /** The messages, decisions and orders of the core that no run has reached. */
  get unseen(): string[] {
    return unseenBranches(this.branches);
  }

  /** For each coverage mark, the number of runs that reached it. */
  get marks(): Readonly<Record<string, number>> {
    return sorted(this.reached);
  }

  /** For each notable event, the number of runs in which it occurred. */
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

function count(counts: Map<string, number>, key: string, times = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + times);
}

function sorted(counts: ReadonlyMap<string, number>): Record<string, number> {
  return Object.fromEntries([...counts].sort(([left], [right]) => (left < right ? -1 : 1)));
}
