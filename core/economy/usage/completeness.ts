/** Evaluates how far a gateway has caught up (R2-12). Nothing here changes the node. */
import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US, type Now } from '../../kernel/time.ts';
import { certificateOf, hasLeft } from '../../membership/affiliation.ts';
import { LEFT } from '../../membership/member.ts';
import { hasDeparted, membersOf, memberStateOf } from '../../membership/members.ts';
import { knownContactsOf } from '../../membership/push-pull.ts';
import { isRemoved } from '../../trust/genesis.ts';
import { hasComparedLedger } from '../ledger/gossip.ts';
import { gatewaysOf, keepersOf } from './state.ts';
import { MAX_LAG_US, viewOf, type CatchUp, type Link } from './catch-up-state.ts';

/** After a boot, a gateway waits this long for its first member before it assumes that it is alone. */
const STARTING_US = 5 * SECOND_US;
/** A new record may wait this long for its acknowledgements before it counts as not replicated. */
const IN_FLIGHT_US = 3 * SECOND_US;

/** Why a gateway's bills may be incomplete. If both lists are empty, it is no member or has yet to compare its ledger. */
export interface BillingGap {
  /** The gateways that are down or cut off. */
  readonly unreachable: readonly Peer[];
  /** The live gateways that have not recently confirmed that this node has their records and ledger entries. */
  readonly unconfirmed: readonly Peer[];
}

export interface BillingStatus {
  /** Null if this node has caught up, or is no gateway. */
  readonly gap: BillingGap | null;
  /** True if other live gateways have all of this node's usage records, apart from those of the last three seconds. */
  readonly isReplicated: boolean;
}

/** Returns null if the node knows of no billing in its cluster. */
export function billingStatusOf(node: Node, now: Now): BillingStatus | null {
  if (node.features.ledger === null && node.features['catch-up'] === null) return null;
  return {
    gap: node.gateway === null ? null : findBillingGap(node, now),
    isReplicated: isReplicated(node, now),
  };
}

/** Returns null if this gateway has all records of the accounts that it keeps, except those younger than MAX_LAG_US. */
export function findBillingGap(node: Node, now: Now): BillingGap | null {
  // A gateway outside the cluster receives no records, and does not learn of gateways that join.
  const isAdmitted = now.wallUs < (certificateOf(node)?.untilWallUs ?? 0);
  if (hasLeft(node) || !isAdmitted) return { unreachable: [], unconfirmed: [] };
  const live = gatewaysOf({ node });
  const others = otherGatewaysOf(node);
  const links = stateOf(node)?.links;
  const unreachable = others.filter((one) => !live.includes(one));
  const unconfirmed = live.filter((one) => one !== node.self && !isCurrent(links?.get(one), now));
  const isBehind =
    unreachable.length + unconfirmed.length > 0 || (others.length === 0 && mayLackLedger(node, now));
  return isBehind ? { unreachable, unconfirmed } : null;
}

/** Returns null if the state belongs to an earlier view. */
function stateOf(node: Node): CatchUp | null {
  const state = node.features['catch-up'];
  return state?.view === viewOf(node) ? state : null;
}

/** The member table forgets dead nodes and starts empty, so the gateways on the cluster's board count too. */
function otherGatewaysOf(node: Node): Peer[] {
  const { gateways = [], genesis } = node.config;
  return [...new Set([...membersOf(node, 'gateway'), ...gateways])].filter(
    (one) =>
      one !== node.self &&
      memberStateOf(node, one) !== LEFT &&
      !hasDeparted(node, one) &&
      !isRemoved(genesis, one),
  );
}

function isCurrent(link: Link | undefined, { monoUs, wallUs }: Now): boolean {
  if (link === undefined) return false;
  return monoUs < Math.min(link.usesUntilUs, link.ledgerUntilUs) && wallUs < link.heardWallUs + MAX_LAG_US;
}

function mayLackLedger(node: Node, now: Now): boolean {
  const { membership, features } = node;
  if (membership === null || features['catch-up'] === null || hasComparedLedger(node)) return false;
  return membership.table.liveCount > 1 || (now.monoUs < STARTING_US && knownContactsOf(node).length > 0);
}

function isReplicated(node: Node, now: Now): boolean {
  const usage = node.features.usage;
  if (usage === null || usage.uses === 0) return true;
  const gateways = gatewaysOf({ node });
  const others = gateways.filter((one) => one !== node.self);
  const state = stateOf(node);
  // Other nodes delete a record once its keepers have it, so any record outside their queue has yet to be sent.
  const isSent =
    node.gateway === null
      ? usage.uses <= usage.fresh.size
      : state !== null && others.every((one) => state.confirmed.get(one) === state.stamp);
  const isAcknowledged = [...usage.fresh.values()].every(
    ({ use, heldBy, queuedUs }) =>
      now.monoUs < queuedUs + IN_FLIGHT_US ||
      keepersOf({ node }, gateways, use.subscriber).every((one) => one === node.self || heldBy.includes(one)),
  );
  return others.length > 0 && isSent && isAcknowledged;
}
