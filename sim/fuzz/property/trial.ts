/** Runs one scenario against a property, and classifies the outcome. */
import fc from 'fast-check';
import { eventBudgetOf } from '../../base/run-limits.ts';
import type { Checks } from '../../checks/suspensions.ts';
import { RunViews, type RunView } from '../../extensions/run-view.ts';
import { simulate, type Simulation } from '../../run/simulate.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { failureOfError, normalizeReason } from '../fuzz.ts';
import type { ExerciseCounter } from './exercised.ts';

/** Returns false or throws if a finished run is wrong. It may call `fc.pre` to skip the run. */
export type Property = (simulation: Simulation, run: RunView) => boolean | void;

export interface Failure {
  /** Equal for runs that fail in the same way. */
  readonly signature: string;
  readonly cause: unknown;
  /** True if only the caller's function detects the failure, so that `watershed run` would not report it. */
  readonly isOfProperty: boolean;
}

export type Outcome = Failure | 'passed' | 'skipped';

/** `counter` counts the run if it passes. */
export function runTrial(
  scenario: ResolvedScenario,
  property: Property,
  failOn?: Checks,
  counter?: ExerciseCounter,
): Outcome {
  let simulation: Simulation;
  try {
    simulation = simulate(
      failOn === undefined ? withoutAudit(scenario) : scenario,
      failOn === undefined ? {} : { checks: failOn, mostEvents: eventBudgetOf(scenario) },
    );
  } catch (cause) {
    return { signature: failureOfError(cause as Error), cause, isOfProperty: false };
  }
  const view = new RunViews().run(simulation.world);
  const outcome =
    findScenarioFailure(simulation) ??
    (failOn === undefined ? null : findBuiltInFailure(simulation)) ??
    evaluateProperty(property, simulation, counter?.watch(view) ?? view);
  if (outcome === 'passed') counter?.add(simulation, view);
  return outcome;
}

/** Only `failOn` would report the final audit's result, and its requests could surprise a property. */
function withoutAudit(scenario: ResolvedScenario): ResolvedScenario {
  const { expectations } = scenario;
  return {
    ...scenario,
    expectations: { ...expectations, suspends: [...(expectations.suspends ?? []), 'final-audit'] },
  };
}

/** Checks the invariants of the scenario's extensions, and `expect.neverUnderFaults`. */
function findScenarioFailure({ checker, world }: Simulation): Failure | null {
  const { invariants = [], expectations } = world.scenario;
  for (const { name, breaches } of checker.invariants)
    if (breaches.length > 0 && invariants.some((use) => use.name === name))
      return { ...failureFor(`${name}: ${breaches[0].what}`), signature: name };
  const seen = expectations.neverUnderFaults?.find((name) => name in checker.witnesses(world));
  return seen === undefined ? null : failureFor(`${seen} occurred, which the scenario forbids`);
}

function findBuiltInFailure(simulation: Simulation): Failure | null {
  const { verdict, reasons } = simulation.verdictOfChecks();
  // Without a recovery phase, faults may rightly prevent progress until the end.
  const mustRecover = simulation.world.scenario.calm !== undefined;
  return verdict === 'violated' || (verdict === 'stalled' && mustRecover) ? failureFor(reasons[0]) : null;
}

function failureFor(reason: string): Failure {
  return { signature: normalizeReason(reason), cause: new Error(reason), isOfProperty: false };
}

function evaluateProperty(property: Property, simulation: Simulation, view: RunView): Outcome {
  let holds: unknown;
  try {
    holds = property(simulation, view);
  } catch (cause) {
    if (fc.PreconditionFailure.isFailure(cause)) return 'skipped';
    return { signature: signatureOf(cause), cause, isOfProperty: true };
  }
  if (holds instanceof Promise) {
    // An unhandled rejection would hide the error below.
    holds.catch(() => undefined);
    throw new TypeError('the property returned a promise; it must not be async');
  }
  return holds === false ? { ...failureFor('the property is false'), isOfProperty: true } : 'passed';
}

/** Identifies an exception by the place that threw it, and by its message unless that quotes an assertion's values. */
function signatureOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return normalizeReason(String(thrown));
  const frames = (thrown.stack ?? '').split('\n').filter((line) => /^\s+at /.test(line));
  const caller = frames.findIndex((frame) => frame.includes(evaluateProperty.name));
  const message = thrown.name === 'AssertionError' ? '' : normalizeReason(thrown.message);
  return [thrown.name, message, ...(caller < 0 ? frames : frames.slice(0, caller))].join('\n');
}
