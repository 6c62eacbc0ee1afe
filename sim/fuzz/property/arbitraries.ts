/** The fuzzer's generators as fast-check arbitraries. */
import fc from 'fast-check';
import { namedBounds, withoutSwarm } from '../../generators/base/bounds.ts';
import { DRAWN_KINDS, schedulesOver, swarmOf } from '../../generators/independent.ts';
import { drawFaultSchedule, type FaultKind } from '../../generators/fault-schedule.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { upgradeScenario } from '../../../migrations/results/scenarios.ts';
import { smallerSchedules } from '../shrinking/smaller-schedules.ts';
import type { Storm } from './apply-schedule.ts';

/** fast-check arbitraries for your own property tests. All of them shrink. `kinds` and `adversaries` work as in `CheckOptions`. */
export const arbitraries = {
  seeds: (): fc.Arbitrary<number> => fc.nat(),
  /** Schedules of independent faults and adversaries, for `applyStorm`. */
  storms: (
    scenario: ResolvedScenario,
    kinds?: readonly FaultKind[],
    adversaries?: number,
  ): fc.Arbitrary<Storm> => {
    // Random adversaries on top of scripted ones could exceed the number that the protocol tolerates.
    const hasOwn = (withoutSwarm(scenario).malice ?? []).length > 0;
    return schedulesOver(
      withBounds(scenario, kinds ?? (hasOwn ? swarmOf(scenario).kinds : undefined), adversaries),
    );
  },
  /** The schedules of `watershed fuzz`, for `applyStorm`. They add orders, targeted faults, workloads, parameters and a seed. */
  fuzzStorms: (
    scenario: ResolvedScenario,
    kinds?: readonly FaultKind[],
    adversaries?: number,
  ): fc.Arbitrary<Storm> => new FuzzStorms(withBounds(scenario, kinds, adversaries)),
};

/** Writes the caller's limits into the scenario's `swarm` section, which bounds every generator. */
function withBounds(
  scenario: ResolvedScenario,
  kinds?: readonly FaultKind[],
  adversaries?: number,
): ResolvedScenario {
  const known = scenario.topology === undefined ? DRAWN_KINDS : [...DRAWN_KINDS, 'cutLink'];
  const unknown = kinds?.find((kind) => !known.includes(kind));
  if (unknown !== undefined)
    throw new RangeError(`unknown fault kind ${unknown}; use one of ${known.join(', ')}`);
  if (adversaries !== undefined && !(Number.isInteger(adversaries) && adversaries >= 0))
    throw new RangeError(`adversaries must be a whole number of at least 0, but is ${adversaries}`);
  if (kinds === undefined && adversaries === undefined) return upgradeScenario(scenario);

  const own = namedBounds(scenario);
  const bounds = {
    ...own,
    ...(kinds === undefined ? {} : { kinds }),
    malice: adversaries ?? own.malice ?? 0,
  };
  const named = Object.keys(bounds) as NonNullable<ResolvedSwarm['named']>;
  return { ...upgradeScenario(scenario), swarm: { ...swarmOf(scenario), ...bounds, named } };
}

/** A property examines the end of a run, so a shorter run could fail merely because it stops early. */
export function hasSameDuration(one: Storm, other: Storm): boolean {
  return one.durationUs === other.durationUs;
}

class FuzzStorms extends fc.Arbitrary<Storm> {
  private readonly scenario: ResolvedScenario;

  constructor(scenario: ResolvedScenario) {
    super();
    this.scenario = scenario;
  }

  generate(random: fc.Random): fc.Value<Storm> {
    const seed = random.nextInt(0, 0x7fffffff);
    return new fc.Value(
      { ...drawFaultSchedule(this.scenario, seed), seed, replacesScripted: true },
      undefined,
    );
  }

  canShrinkWithoutContext(value: unknown): value is Storm {
    return typeof value === 'object' && value !== null && 'faults' in value && 'malice' in value;
  }

  /**
   * fast-check takes any exception for the same failure, so every candidate must be able to run. Faults and orders may
   * refer to the schedule's additional nodes, pods and models, which therefore stay.
   */
  shrink(schedule: Storm): fc.Stream<fc.Value<Storm>> {
    return fc
      .stream(smallerSchedules(schedule))
      .filter(
        (smaller) =>
          hasSameDuration(smaller, schedule) && Object.keys(schedule).every((key) => key in smaller),
      )
      .map((smaller) => new fc.Value(smaller, undefined));
  }
}
