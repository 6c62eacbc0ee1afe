/** Counts what the runs of a property test exercised, so that a test cannot pass without having seen anything. */
import { findBeyondModel } from '../../checks/beyond-model.ts';
import type { RunView } from '../../extensions/run-view.ts';
import type { Simulation } from '../../run/simulate.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';

/** The totals of the runs in which a property held. Runs that `fc.pre` skipped are left out. */
export interface Exercised {
  readonly scenario: string;
  readonly runs: number;
  /** The number of runs that stayed within the fault model. In the others, some guarantees did not apply. */
  readonly runsWithinModel: number;
  /** The number of runs in which each guarantee was broken beyond the fault model, which does not fail a run. */
  readonly losses: Readonly<Record<string, number>>;
  /** The number of operations, by kind and then by outcome. */
  readonly operations: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The number of runs in which each kind of fault began, and in which a Byzantine node ran (`adversary`). */
  readonly faults: Readonly<Record<string, number>>;
  /** The number of runs that evaluated each invariant. Built-in invariants are listed only with `failOn`. */
  readonly invariants: Readonly<Record<string, number>>;
  /** The reasons why the pass may mean less than it seems to. */
  readonly warnings: readonly string[];
}

type Counts = Record<string, number>;

export class ExerciseCounter {
  private readonly scenario: ResolvedScenario;
  private readonly hasBuiltIns: boolean;
  private runs = 0;
  private runsWithinModel = 0;
  private readonly losses: Counts = {};
  private readonly operations: Record<string, Counts> = {};
  private readonly faults: Counts = {};
  private readonly invariants: Counts = {};
  private hasReadRequests = false;

  constructor(scenario: ResolvedScenario, hasBuiltIns: boolean) {
    this.scenario = scenario;
    this.hasBuiltIns = hasBuiltIns;
  }

  /** Returns a view that notes whether the property reads `requests`. */
  watch(view: RunView): RunView {
    const get = (): RunView['requests'] => {
      this.hasReadRequests = true;
      return view.requests;
    };
    const fields = { ...Object.getOwnPropertyDescriptors(view), requests: { get, enumerable: true } };
    return Object.defineProperties({}, fields) as RunView;
  }

  add({ world, checker }: Simulation, view: RunView): void {
    this.runs++;
    const beyond = findBeyondModel(world, checker.invariants);
    if (beyond === undefined) this.runsWithinModel++;
    for (const name of new Set(beyond?.losses.map(({ invariant }) => invariant)))
      increment(this.losses, name);
    for (const { kind, outcome } of view.operations) increment((this.operations[kind] ??= {}), outcome);
    const fired = world.faults.counts.filter((count) => count.fired > 0).map(({ kind }) => kind);
    for (const kind of new Set(fired)) increment(this.faults, kind);
    if ((world.scenario.malice ?? []).length > 0) increment(this.faults, 'adversary');
    for (const { name, checked } of checker.invariants)
      if (checked > 0 && this.canFail(name)) increment(this.invariants, name);
  }

  total(): Exercised {
    const { scenario, runs, runsWithinModel, losses, operations, faults, invariants } = this;
    const warnings = [...this.listGaps(), ...this.listExcesses()];
    return {
      scenario: scenario.name,
      runs,
      runsWithinModel,
      losses,
      operations,
      faults,
      invariants,
      warnings,
    };
  }

  private get ownInvariants(): string[] {
    return (this.scenario.invariants ?? []).map(({ name }) => name);
  }

  private canFail(invariant: string): boolean {
    return this.hasBuiltIns || this.ownInvariants.includes(invariant);
  }

  private listGaps(): string[] {
    const gaps: string[] = [];
    const kinds = Object.keys(this.operations);
    if (kinds.length === 0) gaps.push('no run had an operation; add users, pods or agents to the scenario');
    else if (this.hasReadRequests && !kinds.includes('inference'))
      gaps.push(
        'no run had an inference request, although the property reads requests; read operations, which lists the other kinds too',
      );
    if (Object.keys(this.faults).length === 0)
      gaps.push("no fault began in any run; check the option kinds and the scenario's swarm");
    const required = this.scenario.expectations.always ?? [];
    for (const name of new Set([...this.ownInvariants, ...required]))
      if (this.canFail(name) && this.invariants[name] === undefined)
        gaps.push(
          `no run evaluated the invariant ${name}; add the workload that it needs, or use fewer or milder faults`,
        );
    return gaps;
  }

  private listExcesses(): string[] {
    const remedy = "use generators: 'fuzz', which mostly stays within it";
    if (Object.keys(this.losses).length > 0)
      return [
        `guarantees were broken beyond the fault model, which fails no run (runs: ${listCounts(this.losses)}); ${remedy}`,
      ];
    return this.hasBuiltIns && this.runsWithinModel === 0
      ? [`every run left the fault model, so some guarantees never applied; ${remedy}`]
      : [];
  }
}

function increment(counts: Counts, key: string): void {
  counts[key] = (counts[key] ?? 0) + 1;
}

export function describeExercised(exercised: Exercised): string {
  const { scenario, runs, runsWithinModel, operations, faults, invariants } = exercised;
  const kinds = Object.keys(operations).sort();
  const evaluated = Object.keys(invariants).length;
  return [
    `${scenario}: the property held in ${runs} ${runs === 1 ? 'run' : 'runs'}`,
    ...kinds.map((kind) => `  ${kind}: ${listCounts(operations[kind])}`),
    `  runs by fault: ${listCounts(faults) || 'none'}`,
    `  runs within the fault model: ${runsWithinModel} of ${runs}`,
    ...(evaluated === 0 ? [] : [`  invariants evaluated: ${evaluated}`]),
  ].join('\n');
}

function listCounts(counts: Readonly<Counts>): string {
  return Object.entries(counts)
    .sort(([, left], [, right]) => right - left)
    .map(([name, count]) => `${count} ${name}`)
    .join(', ');
}
