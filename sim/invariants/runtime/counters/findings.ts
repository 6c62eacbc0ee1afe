import type { World } from '../../../world/world.ts';

/** Lets the parts of the `counts-true` invariant report checks and violations. */
export interface Findings {
  /** Counts one opportunity for a violation. */
  count(): void;
  violate(at: Pick<World, 'nowUs' | 'events'>, what: string): void;
}
