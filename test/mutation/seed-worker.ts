/** Runs a seed as the fuzzer's worker does, and also lists every failed check. A verdict lists only the first few. */
import { findChecker } from '../../sim/checks/checker-first.ts';
import { runSeed, type SeedResult } from '../../sim/fuzz/fuzz.ts';
import type { SeedTask } from '../../sim/fuzz/pool.ts';
import type { World } from '../../sim/world/world.ts';

export interface BugTask extends Omit<SeedTask, 'steps'> {
  /** Id of the bug to switch on; see `schemata.ts`. */
  readonly activeBug?: string;
}

export interface CheckedSeed extends SeedResult {
  /** Absent if the run passed or was aborted. */
  readonly failedChecks?: readonly string[];
}

export default function work({ seed, scenario, steps, activeBug }: SeedTask & BugTask): CheckedSeed {
  Object.assign(globalThis, { activeBug });
  let world!: World;
  const onStep = (current: World): void => {
    world = current;
    steps[0]++;
  };
  steps[0]++;
  const result = runSeed(scenario!, seed, [{ onStep }]);
  if (result.failure === null || result.events === 0) return result;
  const checker = findChecker(world.watcher)!;
  const names = [
    ...checker.invariants.filter(({ violated }) => violated > 0).map(({ name }) => name),
    ...checker['stalls'](world).map(
      (reason) => /^did not recover: ([\w-]+):/.exec(reason)?.[1] ?? 'recovery',
    ),
  ];
  return { ...result, failedChecks: names.length === 0 ? ['expectations'] : [...new Set(names)] };
}
