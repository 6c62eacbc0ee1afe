/** Combines a generated fault schedule with the faults and adversaries that a scenario scripts. */
import { withoutSwarm } from '../../generators/base/bounds.ts';
import { earliestRecoveryUs } from '../../generators/base/recovery-phase.ts';
import { without } from '../../generators/base/sampling.ts';
import { limitClockFaults } from '../../generators/independent.ts';
import { byTime, underSchedule, type Storm as GeneratedStorm } from '../../generators/fault-schedule.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { upgradeScenario } from '../../../migrations/results/scenarios.ts';

/** A fault schedule, with the workload and settings that go with it. It is plain JSON. Run it with `applyStorm`. */
export interface Storm extends GeneratedStorm {
  /** The seed of the run. Default: the scenario's seed. */
  readonly seed?: number;
  /** If set, `faults` and `malice` replace those of the scenario instead of adding to them. */
  readonly replacesScripted?: true;
}

/**
 * Returns the scenario under a fault schedule, for `simulate`. It drops the expectations that faults may break, and adds
 * a recovery phase unless that could alter the scenario's own faults. The result's `faults` are the ones that will run.
 */
export function applyStorm(scenario: ResolvedScenario, schedule: Storm): ResolvedScenario {
  return underSchedule(upgradeScenario(scenario), withScripted(scenario, schedule));
}

/** Returns the complete schedule for `underStorm`. Where a generated and a scripted entry conflict, the scripted one stays. */
export function withScripted(scenario: ResolvedScenario, { replacesScripted, ...schedule }: Storm): Storm {
  if (replacesScripted === true) return schedule;
  const { faults, malice: adversaries = [] } = withoutSwarm(scenario);
  const generated = limitClockFaults([...faults, ...schedule.faults]).filter((one) => !faults.includes(one));
  const fitsRecovery = faults.every((fault) => endOf(fault) < earliestRecoveryUs(scenario));
  return {
    ...schedule,
    // A generated fault can leave a scripted one with nothing to affect.
    faults: byTime([...faults.map((fault) => without(fault, 'mustFire')), ...generated]),
    malice: [
      // `underStorm` would otherwise exempt these from the guarantees that they break.
      ...adversaries.map((own) => ({ isExempt: false, ...own })),
      ...schedule.malice.filter(({ node }) => adversaries.every((own) => own.node !== node)),
    ],
    ...(fitsRecovery ? {} : { skipsRecovery: true }),
  };
}

/** Returns Infinity for a fault that is permanent or waits for an event. */
function endOf(fault: ResolvedFault): number {
  if (fault.after !== undefined) return Infinity;
  return 'untilUs' in fault ? (fault.untilUs ?? Infinity) : fault.atUs;
}
