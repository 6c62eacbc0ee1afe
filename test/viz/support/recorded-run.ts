import { RunFolder } from '../../../sim/record/files.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { summarize, type Summary } from '../../../sim/record/summary.ts';

/** Runs a scenario and writes its folder, as `watershed run` does. */
export function recordRun(path: string, scenario: ResolvedScenario, untilUs?: number): Summary {
  const folder = new RunFolder(path, scenario, headerOf(scenario), false);
  const simulation = simulate(scenario, { reel: folder, ...(untilUs === undefined ? {} : { untilUs }) });
  simulation.close();
  const { verdict, reasons } = simulation.verdict();
  const summary = {
    ...summarize(simulation.world, verdict, reasons, 1, simulation.checker),
    written: folder.written,
  };
  folder.close(summary);
  return summary;
}
