import type { Peer, Pure } from '../kernel/peers.ts';
import type { RandomState } from '../kernel/rng.ts';
import type { NodeConfig } from '../schema/config.ts';
import type { Presence } from './presence.ts';
import type { Asker } from './device-calls.ts';

/**
 * What every part of a node may read. Each room above this one adds its own state in a `node.ts`, and does not see the
 * rooms after it. `core/node/node-state.ts` has all of it.
 */
export interface Node {
  readonly self: Peer;
  /** What its operator has given it at boot. */
  readonly given: NodeConfig;
  /** What it goes by: the same, but for what features have changed since. */
  readonly config: NodeConfig;
  readonly pure: Pure;
  readonly bootCount: number;
  /** Numbers the requests that this node opens itself. */
  nextN: number;
  readonly epoch: number;
  readonly manifestVersion: number;
  /** Its own, of its manifest. */
  readonly signature: string;
  readonly random: RandomState;
  readonly presence: Presence;
  refusals: number[];
  /**
   * Which part of the node waits for which answer of a device, by the number of the question; null: none does. Derived
   * from the rest of the state.
   */
  askers: Map<number, Asker> | null;
}
