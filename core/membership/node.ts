import type * as base from '../base/node.ts';
import type { Outbox } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Seed } from '../schema/admission-documents.ts';
import type { Affiliation } from './affiliation.ts';
import type { Membership } from './membership-state.ts';

/** A node that may be a member of a cluster. */
export interface Node extends base.Node {
  incarnation: number;
  known: Seed[];
  affiliation: Affiliation | null;
  membership: Membership | null;
  readonly hooks: MembershipHooks;
}

/** What other parts of the node do when membership changes. */
export interface MembershipHooks {
  /** A member has become alive, suspect, dead, or has left; `before` is null if it was not known. */
  onMemberChanged(
    node: Node,
    peer: Peer,
    types: number,
    before: number | null,
    state: number,
    now: Now,
    out: Outbox,
  ): void;
  /** A member lets the node in, or is one itself, by the word of operators that the node does not know. */
  onUnknownOperators(node: Node, now: Now, out: Outbox, sponsor: Peer): void;
  /** Others remember a member that is dead or has left, and this node has never known it. */
  onAbsent(node: Node, peer: Peer, types: number): void;
}
