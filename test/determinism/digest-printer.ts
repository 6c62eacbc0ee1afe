import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { World } from '../../sim/world/world.ts';

export interface Digests {
  readonly digest: string;
  readonly windows: readonly string[];
  readonly events: number;
}

/** Runs a scenario and returns its digests. Uses no platform API. */
export function digestsOf(scenario: ResolvedScenario): Digests {
  const world = new World(scenario);
  world.start();
  world.run(scenario.durationUs);
  return { digest: world.digest(), windows: world.windows, events: world.events };
}
