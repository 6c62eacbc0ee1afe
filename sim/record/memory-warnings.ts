/** Tells the user when KV cache memory limited a run. */
import { percentOf } from '../base/serving-counters.ts';
import type { Warning } from '../base/warnings.ts';
import type { World } from '../world/world.ts';

/** Shorter waits come from rare bursts, and hardly change the results. */
const MAX_WAIT_PERCENT = 1;

/** The text has no measured figures, so that a study can list all its affected variants in one line. */
export function listMemoryWarnings({ scenario, serving }: World): Warning[] {
  const counters = serving.readMeasured();
  const limited = scenario.clusters.filter((_, i) => {
    const { memoryWaitMs, busySlotMs } = counters[i];
    return (percentOf(memoryWaitMs, memoryWaitMs + busySlotMs) ?? 0) > MAX_WAIT_PERCENT;
  });
  return limited.map(({ name }) => ({
    type: 'result',
    kind: 'memory',
    text: `memory was a limit in ${name}: requests spent over ${MAX_WAIT_PERCENT}% of their time on its servers waiting for room in the KV cache (see the metric "memory wait"). Add servers, or raise kvCapacity by quantising the model or its cache, or by giving each server more GPUs. A server that computes too slowly also fills its memory, so sweep kvCapacity to see whether more room helps`,
  }));
}
