import type * as peering from '../peering/node.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { MembershipHooks } from '../membership/node.ts';
import type { PodClient } from './client/state.ts';
import type { PodHost } from './base/state.ts';
import type { Reason } from '../wording/reason.ts';
import type { PodDeletion } from '../schema/pod-terms.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends peering.Node {
  readonly pods: PodHost | null;
  podClient: PodClient | null;
  /** The roles that use the pod client. This layer needs to know only whether the node has them. */
  readonly gateway: object | null;
  readonly compute: object | null;
  readonly hooks: PodHooks;
}

export type Step = StepContext<Node>;

/** A number of bytes or pods that owners share. */
export interface Quota {
  readonly most: number;
  readonly usedBy: (owner: Peer) => number;
}

export interface PodHooks extends MembershipHooks {
  /** Explains why an owner may not add this much under a quota, by default the host's space, or returns null. */
  findAccountFault(node: Node, now: Now, owner: Peer, added: number, quota?: Quota): Reason | null;
  /** Returns true if a lock, a block or a closure keeps this reader from using the pod (R2-14, R6.2-5). */
  isSharingSuspended(node: Node, now: Now, owner: Peer, number: number, reader: Peer): boolean;
  /** Returns true if a tombstone carries the operators' order to erase its pod (R6.2-5). */
  isErasureOrdered(node: Node, tombstone: PodDeletion): boolean;
  /** Merges the `voidedWallUs` in another host's reply. Returns false if the reply must be ignored. */
  learnVoiding(step: Step, grantsWallUs: number | null, keysWallUs?: number | null): boolean;
}
