import type { World } from '../world/world.ts';
import type { BatchResult, BatchTask } from './batches.ts';
import { RowSpool } from './row-spool.ts';
import { executeRun } from './stored-run.ts';
import { inheritExtensions } from '../explore/extensions/evaluate.ts';

await inheritExtensions();

/** Entry point of a study's worker thread. Each task is a batch of runs. */
export default function work({ scenarios, spoolPath, share }: BatchTask): BatchResult {
  const startMs = performance.now();
  const spool = new RowSpool(spoolPath);
  const onSecond = ({ nowUs, scenario }: World): void => void share?.fill(nowUs / scenario.durationUs);
  const parts = scenarios.map((scenario) => executeRun(scenario, undefined, spool, { onSecond }));
  return { parts, tookMs: performance.now() - startMs };
}
