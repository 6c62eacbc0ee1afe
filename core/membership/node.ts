import type { Holding } from '../base/holding.ts';
import type * as base from '../base/node.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Seed } from '../schema/admission-documents.ts';
import type { Affiliation } from './affiliation.ts';
import type { Membership } from './membership-state.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends base.Node {
  incarnation: number;
  known: Seed[];
  affiliation: Affiliation | null;
  membership: Membership | null;
  readonly hooks: MembershipHooks;
}

export type Step = StepContext<Node>;

/** Callbacks through which higher layers react to membership events. */
export interface MembershipHooks {
  /** Called when a member's state changes. `before` is null for a new member. */
  onMemberChanged(step: Step, peer: Peer, types: number, before: number | null, state: number): void;
  /** Called when a certificate from `sponsor` is signed by operators that this node does not know. */
  onUnknownOperators(step: Step, sponsor: Peer): void;
  /** Called when this node has refused to add a node that asked for the member table. */
  onCertificateRejected(step: Step, sender: Peer): void;
  /** Called when another member reports a dead or departed member that this node never knew. */
  onAbsent(node: Node, peer: Peer, types: number): void;
  /** Called when this node starts to hand over its state. */
  onLeaving(step: Step): void;
  /** Called when this node is told to drain before a shutdown. */
  onStopping(step: Step): void;
  listHoldings(node: Node, now: Now): Holding[];
}
