import { eventBudgetOf } from '../base/run-limits.ts';
import { failureOf, failureOfError } from './fuzz.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { Simulation } from '../run/simulate.ts';

export interface Failure {
  /** A normalised description, which is equal for failures of the same kind. */
  readonly failure: string;
  readonly reasons: readonly string[];
  /** The simulated time by which the failure has appeared. */
  readonly shownUs: number;
}

/** Runs a scenario with its own faults until the first failure. Returns null if the run passes. */
export function findFailure(scenario: ResolvedScenario): Failure | null {
  let simulation: Simulation | null = null;
  try {
    simulation = new Simulation(scenario, { mostEvents: eventBudgetOf(scenario) });
    while (!simulation.isDone && !simulation.checker.isBreached) simulation.advance();
  } catch (error) {
    const { message } = error as Error;
    const failure = failureOfError(error as Error);
    const shownUs = Math.ceil((simulation?.world.nowUs ?? 0) / 1_000_000 + 1) * 1_000_000;
    return { failure, reasons: [message], shownUs };
  }
  const { verdict, reasons } = simulation.verdictOfChecks();
  const failure = failureOf(verdict, reasons);
  return failure === null ? null : { failure, reasons, shownUs: simulation.world.nowUs };
}
