import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { BatchResult } from './batches.ts';
import { executeRun } from './stored-run.ts';
import { inheritExtensions } from '../explore/extensions/evaluate.ts';

await inheritExtensions();

/** Entry point of a study's worker thread. Each task is a batch of runs. */
export default function work(scenarios: readonly ResolvedScenario[]): BatchResult {
  const startMs = performance.now();
  const parts = scenarios.map((scenario) => executeRun(scenario));
  return { parts, tookMs: performance.now() - startMs };
}
