import { Piscina } from 'piscina';
import { runSeed, type SeedResult } from './fuzz.ts';
import type { SeedTask } from './pool.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** Tasks without a scenario of their own are seeds of this one. */
const usual = Piscina.workerData as ResolvedScenario;

/** Runs one seed in a worker thread. */
export default function work({ seed, scenario = usual, steps }: SeedTask): SeedResult {
  // Only this thread writes it, and its reader looks ten times a second: it need not be atomic.
  const onStep = (): void => {
    steps[0]++;
  };
  onStep();
  return runSeed(scenario, seed, [{ onStep }]);
}
