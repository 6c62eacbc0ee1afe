import { expect } from 'chai';
import { writeUnderSchedule } from '../../../../sim/fuzz/shrinking/write-schedule.ts';
import { planRecoveryPhase } from '../../../../sim/generators/base/recovery-phase.ts';
import { drawFaultSchedule, underSchedule, type Storm } from '../../../../sim/generators/fault-schedule.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import type { RawScenario } from '../../../../sim/scenario/raw-scenario.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';

/** Returns the whole scenario except its notes, with defaults for the fields that may be absent. */
function essence(scenario: ResolvedScenario): object {
  const { malice = [], orders = [], rollouts = [], agents = [], pods = [], calm } = scenario;
  return {
    ...scenario,
    notes: [],
    malice,
    orders,
    rollouts,
    agents,
    pods,
    calm: { ...calm, settled: { ...calm!.settled, core: calm!.settled!.core.toSorted() } },
  };
}

/** Writes a fault schedule into a scenario and loads the result. */
export function reload(
  written: RawScenario,
  scenario: ResolvedScenario,
  file: string,
  schedule: Storm,
): ResolvedScenario {
  return loadScenarioText(JSON.stringify(writeUnderSchedule(written, scenario, schedule)), file);
}

/** Asserts that a fault schedule, by default that of the scenario's seed, is unchanged by being written and read. */
export function expectEquivalent(
  written: RawScenario,
  scenario: ResolvedScenario,
  file: string,
  schedule = drawFaultSchedule(scenario, scenario.seed),
): void {
  const reloaded = planRecoveryPhase(reload(written, scenario, file, schedule));
  expect(essence(reloaded), `seed ${scenario.seed}`).to.deep.equal(
    essence(underSchedule(scenario, schedule)),
  );
}
