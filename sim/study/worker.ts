import type { World } from '../world/world.ts';
import type { BatchResult, BatchTask } from './batches.ts';
import { RowSpool } from './row-spool.ts';
import { executeRun, type StoredRun } from './stored-run.ts';
import { inheritExtensions, renewAsyncExtensions } from '../run/extensions/evaluate.ts';

await inheritExtensions();

/** Entry point of a study's worker thread. Each task is a batch of runs. */
export default async function work({ scenarios, spoolPath, share }: BatchTask): Promise<BatchResult> {
  const startMs = performance.now();
  const spool = new RowSpool(spoolPath);
  const onSecond = ({ nowUs, scenario }: World): void => void share?.fill(nowUs / scenario.durationUs);
  const parts: StoredRun[] = [];
  for (const scenario of scenarios) {
    await renewAsyncExtensions(scenario);
    parts.push(executeRun(scenario, undefined, spool, { onSecond }));
  }
  return { parts, tookMs: performance.now() - startMs };
}
