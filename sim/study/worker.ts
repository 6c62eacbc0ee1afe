import type { ResolvedScenario } from '../scenario/resolved.ts';
import { runPart, type Part } from './part.ts';
import { inheritExtensions } from '../explore/extensions/evaluate.ts';

await inheritExtensions();

/** Entry point of a study's worker thread. Each task is one run. */
export default function work(scenario: ResolvedScenario): Part {
  return runPart(scenario);
}
