import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { tinyScenario } from './tiny-scenario.ts';

export const MINUTE_US = 60_000_000;

/** The tiny federation with requests throughout, some streamed or cancelled, and a partition near each end of the run. */
export function longScenario(minutes: number, meanGapUs = 1_000_000): ResolvedScenario {
  const { workloads, faults } = tinyScenario();
  const durationUs = minutes * MINUTE_US;
  const streaming = { streamedPpm: 300_000, cancelledPpm: 200_000, cancelWithinUs: 1_000_000, invalidPpm: 0 };
  const late = { atUs: durationUs - MINUTE_US, untilUs: durationUs - 50_000_000 };
  return tinyScenario({
    durationUs,
    workloads: [{ ...workloads[0], untilUs: durationUs, meanGapUs, streaming }],
    faults: [faults[0], { ...faults[0], ...late }],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  });
}
