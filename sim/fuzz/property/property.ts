import fc from 'fast-check';
import { DRAWN_KINDS, stormsOver } from '../../generators/independent.ts';
import { underStorm, type FaultKind, type Storm } from '../../generators/storm.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { shrinkWhile } from '../shrinking/shrink-storm.ts';
import { simulate, type Simulation } from '../../run/simulate.ts';
import { saveCounterexample } from './save-counterexample.ts';
import { upgradeScenario } from '../../scenario/upgrade.ts';

const MAX_SHRINKING_RUNS = 400;

/** fast-check arbitraries for your own property tests. All of them shrink. */
export const arbitraries = {
  seeds: (): fc.Arbitrary<number> => fc.nat(),
  /** Fault schedules for a scenario, with the given kinds of fault or with all kinds. */
  storms: (scenario: ResolvedScenario, kinds?: readonly FaultKind[]): fc.Arbitrary<Storm> =>
    stormsOver(upgradeScenario(scenario), kinds),
};

export interface CheckOptions {
  /** Number of runs. Default 100. */
  readonly runs?: number;
  /** The same seed produces the same runs. Default 1. */
  readonly seed?: number;
  /** Kinds of fault to inject. Default: all. */
  readonly kinds?: readonly FaultKind[];
  /** A .yaml or .json file to which the smallest failing scenario is written, for `watershed run`. Default: none. */
  readonly out?: string;
}

/**
 * Runs a scenario under many seeds and fault schedules, and checks a property after each run. If the property fails,
 * searches for the smallest fault schedule under which it still fails. A violation of an extension's invariant also
 * counts as a failure, and so does an event in `expect.neverUnderFaults`. The other expectations are not checked.
 * @param property returns false or throws if the run is wrong
 * @throws Error with the seed, the cause and the smallest fault schedule
 */
export function checkProperty(
  scenario: ResolvedScenario,
  property: (simulation: Simulation) => boolean | void = () => true,
  { runs = 100, seed = 1, kinds, out }: CheckOptions = {},
): void {
  if (!(runs >= 1)) throw new RangeError(`runs must be at least 1, but is ${runs}`);
  const unknown = kinds?.find(
    (kind) => !DRAWN_KINDS.includes(kind) && (kind !== 'cutLink' || scenario.topology === undefined),
  );
  if (unknown !== undefined)
    throw new RangeError(`unknown fault kind ${unknown}; use one of ${DRAWN_KINDS.join(', ')}`);
  scenario = upgradeScenario(scenario);
  const storms = arbitraries.storms(scenario, kinds);
  let isAsync = false;
  const checkRun = (faulty: ResolvedScenario): void => {
    const simulation = simulate(faulty);
    checkExtensionInvariants(simulation);
    checkForbiddenEvents(simulation, scenario.expectations.neverUnderFaults ?? []);
    const holds: unknown = property(simulation);
    isAsync = holds instanceof Promise;
    if (holds === false || isAsync) throw new Error('the property is false');
  };
  const check = (runSeed: number, storm: Storm): void =>
    checkRun(underStorm({ ...scenario, seed: runSeed }, storm));
  const details = fc.check(fc.property(arbitraries.seeds(), storms, check), {
    numRuns: runs,
    seed,
    endOnFailure: true,
  });
  if (!details.failed) return;
  if (isAsync) throw new TypeError('the property returned a promise; it must not be async');
  const [runSeed, found] = details.counterexample!;
  let cause = details.errorInstance;
  let left = MAX_SHRINKING_RUNS;
  const { storm, steps } = shrinkWhile(found, (smaller) => {
    if (left-- <= 0) return false;
    try {
      check(runSeed, smaller);
      return false;
    } catch (error) {
      cause = error;
      return true;
    }
  });
  const why = cause instanceof Error ? cause.message : String(cause);
  const fails = (faulty: ResolvedScenario): boolean => {
    try {
      checkRun(faulty);
      return false;
    } catch {
      return true;
    }
  };
  const saved =
    out === undefined ? [] : saveCounterexample({ scenario, seed: runSeed, storm, reason: why, fails }, out);
  throw new Error(
    `${scenario.name} fails under seed ${runSeed}: ${why}\n` +
      `smallest storm (fault schedule) after ${steps} shrinking steps, as resolved faults and adversaries:\n` +
      [...storm.faults, ...storm.malice].map((disruption) => `  ${JSON.stringify(disruption)}`).join('\n') +
      saved.map((line) => `\n${line}`).join(''),
    { cause },
  );
}

function checkForbiddenEvents({ checker, world }: Simulation, forbidden: readonly string[]): void {
  const seen = forbidden.find((name) => name in checker.witnesses(world));
  if (seen !== undefined) throw new Error(`${seen} occurred, which the scenario forbids`);
}

function checkExtensionInvariants({ checker, world }: Simulation): void {
  for (const { name, breaches } of checker.invariants)
    if (breaches.length > 0 && world.scenario.invariants?.some((use) => use.name === name) === true)
      throw new Error(`${name}: ${breaches[0].what}`);
}
