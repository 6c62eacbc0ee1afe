import { Piscina } from 'piscina';
import { runAndExplain, type SeedResult } from './fuzz.ts';
import type { SeedTask } from './pool.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { inheritExtensions } from '../run/extensions/evaluate.ts';

await inheritExtensions();

/** The default scenario, for tasks that do not bring their own. */
const usual = Piscina.workerData as ResolvedScenario;

export default function work({ seed, scenario = usual, steps }: SeedTask): SeedResult {
  // The counter need not be atomic: only this thread writes it, and the watchdog only polls for a change.
  const onStep = (): void => {
    steps[0]++;
  };
  onStep();
  return runAndExplain(scenario, seed, [{ onStep }]);
}
