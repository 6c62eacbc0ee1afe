import type { World } from '../../../world/world.ts';

/** The interface through which each part of `counts-true` reports. */
export interface Findings {
  /** Counts one opportunity for a violation. */
  count(): void;
  violate(at: Pick<World, 'nowUs' | 'events'>, what: string): void;
}
