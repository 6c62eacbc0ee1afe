/** The bridges and operators of an account's two clusters: who they are, how to reach them, and whose signature counts. */
import { hashDocument } from '../../kernel/document-codec.ts';
import type { Peer } from '../../kernel/peers.ts';
import { peer as peerShape, record } from '../../kernel/shape.ts';
import type { Node } from '../../feature/node.ts';
import { agreementWith } from '../../peering/agreements.ts';
import { isSessionLive, sendRoute, sessionWith } from '../../peering/sessions.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { isRemoved, termsOf } from '../../trust/genesis.ts';
import { documentId } from '../ledger/documents.ts';
import { nameOf } from '../ledger/names.ts';
import type { Account, Statement } from '../ledger/settlement-documents.ts';
import type { AccountState, SettlementStep } from './state.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';

export function isOwnLeft({ bridge }: Node, { left }: Account): boolean {
  return bridge!.agreements.own === left;
}

/** Returns the genesis hash of the account's other cluster. */
export function counterpartyOf(node: Node, account: Account): string {
  return isOwnLeft(node, account) ? account.right : account.left;
}

function recordOf({ bridge }: Node, cluster: string) {
  return bridge!.directory.entries.get(cluster)?.record;
}

function isBridgeOf(node: Node, cluster: string, peer: Peer): boolean {
  return recordOf(node, cluster)?.bridges.some((bridge) => bridge.peer === peer) === true;
}

function genesisOf(node: Node, cluster: string): Genesis | undefined {
  return cluster === node.bridge!.agreements.own ? node.config.genesis : recordOf(node, cluster)?.genesis;
}

/** Returns true for a current or former operator. */
export function isOperatorOf(node: Node, cluster: string, peer: Peer): boolean {
  const genesis = genesisOf(node, cluster);
  return genesis !== undefined && termsOf(genesis).some(({ operators }) => operators.includes(peer));
}

export function isOwnBridge({ node }: SettlementStep, peer: Peer): boolean {
  return isBridgeOf(node, node.bridge!.agreements.own, peer);
}

/** Returns true if the peer is a bridge of either cluster in the account. */
export function isParty({ node }: SettlementStep, { left, right }: Account, peer: Peer): boolean {
  return isBridgeOf(node, left, peer) || isBridgeOf(node, right, peer);
}

/** Returns true for a bridge of a present or former partner. Even a free peering may have had a price before. */
export function isPartnerBridge(node: Node, peer: Peer): boolean {
  return [...node.bridge!.agreements.held.keys()].some((cluster) => isBridgeOf(node, cluster, peer));
}

/** Returns true for a current operator. A partner's founders are in office until its decision log says otherwise. */
function isInOfficeAt(node: Node, cluster: string, peer: Peer): boolean {
  const standing = node.config.partnerStandings?.find(({ genesis }) => genesis === cluster);
  if (standing !== undefined) return standing.operators.includes(peer);
  const genesis = genesisOf(node, cluster);
  return genesis !== undefined && isOperatorInOffice({ genesis }, peer);
}

/** Returns true if the peer is a bridge or a current operator of either cluster. */
export function mayRead(step: SettlementStep, account: Account, peer: Peer): boolean {
  const { left, right } = account;
  const { node } = step;
  return isParty(step, account, peer) || isInOfficeAt(node, left, peer) || isInOfficeAt(node, right, peer);
}

/**
 * Returns true if bridges of both clusters signed a statement. `from` must be a bridge of either. It vouches for its own
 * cluster's signer, who may have been replaced since. Only this cluster's signature makes a partner's claim a debt.
 */
export function isSignedByBoth(
  step: SettlementStep,
  held: AccountState,
  statement: Statement,
  from: Peer,
): boolean {
  const { node } = step;
  const { signatures } = statement;
  const name = nameOf(node.pure, 'statement', statement);
  if (signatures.length < 2 || !signatures.every((one) => node.pure.verify(one.bridge, name, one.signature)))
    return false;
  const { bridge } = signatures[isOwnLeft(node, held.account) ? 0 : 1];
  // A former bridge's key may be stolen, so it cannot sign for a later period, or change the chain behind one.
  const wallUs = Math.max(statement.wallUs, held.statements.at(-1)?.wallUs ?? 0);
  return isOwnBridge(step, from) || isOwnSigner(step, bridge, wallUs);
}

/** Returns true for a bridge of this cluster, and for a former one that was still listed at `wallUs`. */
export function isOwnSigner(step: SettlementStep, bridge: Peer, wallUs: number): boolean {
  const { formerBridges = [] } = step.node.config;
  return (
    isOwnBridge(step, bridge) ||
    formerBridges.some((former) => former.bridge === bridge && wallUs <= former.untilWallUs)
  );
}

/**
 * Returns true for a bridge that may record this cluster's entries. The cluster record drops a leaving bridge at once, but
 * the bridge finishes its open answers for up to `drainUs`. A removed bridge gets no such time, because its key may be stolen.
 */
export function isOwnRecorder(step: SettlementStep, bridge: Peer): boolean {
  const drainStartUs = step.now.wallUs - step.node.config.parameters.drainUs;
  return (
    isOwnBridge(step, bridge) || (isOwnSigner(step, bridge, drainStartUs) && !isRemovedBridge(step, bridge))
  );
}

/** Returns true for a bridge that this cluster has removed. The record lists it until operators sign a new one. */
export function isRemovedBridge({ node }: SettlementStep, bridge: Peer): boolean {
  return isRemoved(node.config.genesis, bridge);
}

/** A partner's record arrives without its removed bridges. */
function bridgesOf(step: SettlementStep, cluster: string): Peer[] {
  const listed = recordOf(step.node, cluster)?.bridges ?? [];
  return listed.map(({ peer }) => peer).filter((bridge) => !isRemovedBridge(step, bridge));
}

/** Returns the bridges of both clusters, except this one. */
export function otherBridgesOf(step: SettlementStep, { left, right }: Account): Peer[] {
  return [...bridgesOf(step, left), ...bridgesOf(step, right)].filter((bridge) => bridge !== step.node.self);
}

/** Returns true if the two clusters' peering is in force. */
export function isPeered({ node, now }: SettlementStep, account: Account): boolean {
  return agreementWith(node, node.bridge!.agreements, counterpartyOf(node, account), now) !== null;
}

/** Returns the other cluster's bridges with which this one has a live session. */
export function listConnected({ node, now }: SettlementStep, account: Account): Peer[] {
  const cluster = counterpartyOf(node, account);
  const { sessions } = node.bridge!.sessions;
  return sessions
    .filter((one) => one.genesis === cluster && isSessionLive(node, one, now))
    .map(({ peer }) => peer);
}

const placeShape = record({ left: documentId, right: documentId, bridge: peerShape });

/** Returns a cluster's bridges in the order in which they try to sign the account's statements. */
export function rankBridges(step: SettlementStep, { left, right }: Account, cluster: string): Peer[] {
  return bridgesOf(step, cluster)
    .map((bridge) => ({ bridge, place: hashDocument(step.node.pure, placeShape, { left, right, bridge }) }))
    .sort((one, other) => (one.place < other.place ? -1 : 1))
    .map(({ bridge }) => bridge);
}

/** After a peering ends there is no session with the other bridge, so the driver needs its address again. */
export function reach(step: SettlementStep, account: Account, to: Peer): void {
  const { node } = step;
  if (sessionWith(node.bridge!.sessions, to) !== null) return;
  const found = recordOf(node, counterpartyOf(node, account))?.bridges.find(({ peer }) => peer === to);
  if (found !== undefined) sendRoute(step, to, found.address);
}

export function counterpartyName(node: Node, account: Account): string {
  const other = counterpartyOf(node, account);
  return recordOf(node, other)?.genesis.cluster ?? other.slice(0, 8);
}
