/**
 * Recovery of a cluster's only validator (R6.1-12). No other validator can tell it which votes it has lost, but every
 * member stores the decisions that those votes made. It therefore signs nothing until its log is as long as each
 * member's. Its next entry then conflicts with none that the cluster has.
 *
 * A member may never return, and a cluster of one node has none. The operator then accepts the loss of the decisions, and
 * ends the wait, by appointing the validator again.
 */
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import { LEFT } from '../membership/member.ts';
import { hasDeparted, membersOf, memberStateOf } from '../membership/members.ts';
import { knownContactsOf } from '../membership/push-pull.ts';
import { NODE_TYPES } from '../schema/manifest.ts';
import { isRemoved } from '../trust/genesis.ts';
import { openDocumentsOf } from './log/archive.ts';
import { isOfCluster } from './rules/scopes.ts';
import type { Governance } from './state.ts';

export function isRecoveringAlone({ self, bootCount }: Node, { archive, consensus }: Governance): boolean {
  const { electorate } = archive.chain;
  if (consensus?.wholeFrom !== null || !isOfCluster(archive.charter)) return false;
  if (electorate.length !== 1 || electorate[0].validator !== self) return false;
  return !openDocumentsOf(archive, 'appointment').some(
    ({ validator, boot }) => validator === self && boot === bootCount,
  );
}

/** Returns the members that may have decisions which this node has signed and lost. */
export function awaitedMembersOf(node: Node, state: Governance, wallUs: number): Peer[] {
  if (!isRecoveringAlone(node, state)) return [];
  const { genesis, admitted = [] } = node.config;
  const listed = admitted.filter(({ untilWallUs }) => untilWallUs > wallUs).map(({ subject }) => subject);
  const members = NODE_TYPES.flatMap((type) => membersOf(node, type));
  const contacts = node.membership?.isReported === true ? [] : knownContactsOf(node);
  const isGone = (peer: Peer): boolean =>
    memberStateOf(node, peer) === LEFT || hasDeparted(node, peer) || isRemoved(genesis, peer);
  const mayBeAhead = (peer: Peer): boolean =>
    (state.logLengths.get(peer) ?? Infinity) > state.archive.chain.names.length;
  return [...new Set([...members, ...listed, ...contacts])].filter(
    (peer) => peer !== node.self && !isGone(peer) && mayBeAhead(peer),
  );
}

/** Returns true if a node that has ever voided grants is recovering, and neither a node nor all operators have shown the log. */
export function lacksWitness(node: Node, state: Governance): boolean {
  const { voidedWallUs, isResubmitted = false } = node.config;
  return (
    isRecoveringAlone(node, state) &&
    voidedWallUs !== undefined &&
    !isResubmitted &&
    state.logLengths.size === 0
  );
}

/** Records the length of a member's log, as its anti-entropy message states it. */
export function noteLogLength(node: Node, state: Governance, member: Peer, entries: number): void {
  if (isRecoveringAlone(node, state))
    state.logLengths.set(member, Math.max(entries, state.logLengths.get(member) ?? 0));
}
