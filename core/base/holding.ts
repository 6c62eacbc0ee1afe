import type { NodeType } from '../schema/manifest.ts';
import type { Reason } from '../wording/reason.ts';

/** Names a stored item in the same way on every node. A higher version contains the lower ones; the default is 0. */
export type Claim = readonly [name: string, version?: number];

/** One kind of stored state that the cluster still needs after this node has left (R5.1-3). */
export interface Holding {
  /** Names the state for the operator, with the remedy for a failed handover. */
  readonly what: Reason;
  /** The roles that can take the state over. The default is any member. */
  readonly heirs?: readonly NodeType[];
  /** The items that a remaining member must confirm. */
  readonly claims?: readonly Claim[];
  /** The items that this node confirms to a leaving member. The default is `claims`. */
  readonly stored?: readonly Claim[];
  /** The model version whose files this node must read before it confirms `stored` (R6.1-9). */
  readonly model?: string;
  /** The number of items left, for state whose own protocol acknowledges the transfer. */
  readonly unmoved?: number;
  /** True if the state does not move until an operator acts. */
  readonly needsOperator?: boolean;
}
