import type { Peer, Pure } from '../kernel/peers.ts';
import type { RandomState } from '../kernel/rng.ts';
import type { NodeConfig } from '../schema/config.ts';
import type { Presence } from './presence.ts';
import type { DeviceCaller } from './device-calls.ts';
import type { StepContext } from '../kernel/step.ts';

/**
 * The node state that every layer may read. This folder also has the primitives for sending messages, calling devices
 * and counting rejected input.
 *
 * Each higher layer extends this interface in its own `node.ts`, and cannot see the layers above it.
 * `core/node/node-state.ts` defines the complete state.
 */
export interface Node {
  readonly self: Peer;
  /** The configuration that the operator supplied at boot. */
  readonly given: NodeConfig;
  /** The effective configuration: `given` plus the changes that features have made since boot. */
  readonly config: NodeConfig;
  readonly pure: Pure;
  readonly bootCount: number;
  /** The next sequence number for a request that this node originates. */
  nextN: number;
  readonly epoch: number;
  readonly manifestVersion: number;
  readonly signature: string;
  readonly random: RandomState;
  readonly presence: Presence;
  refusals: number[];
  /** The send time of each unanswered disk write, by sequence number, oldest first; null if there is none. */
  storingSinceUs: Map<number, number> | null;
  /** Maps each pending device call to the subsystem that made it; null if none is pending. Derived state. */
  askers: Map<number, DeviceCaller> | null;
}

export type Step = StepContext<Node>;
