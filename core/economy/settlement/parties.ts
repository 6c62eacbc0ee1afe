import type { Peer } from '../../kernel/peers.ts';
import type { Node } from '../../feature/node.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { termsOf } from '../../trust/genesis.ts';
import { nameOf } from '../ledger/names.ts';
import type { Account, Remittance, Statement } from '../ledger/settlement-documents.ts';
import type { AccountState, SettlementStep } from './state.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';
import { because, type Reason } from '../../wording/reason.ts';

/** Access control and signature checks for accounts between clusters. */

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
  const { bridge } = signatures[node.bridge!.agreements.own === held.account.left ? 0 : 1];
  if (isOwnBridge(step, from) || isOwnBridge(step, bridge)) return true;
  // A former bridge's key may be stolen, so it cannot sign for a later period, or change the chain behind one.
  const wallUs = Math.max(statement.wallUs, held.statements.at(-1)?.wallUs ?? 0);
  const { formerBridges = [] } = node.config;
  return formerBridges.some((former) => former.bridge === bridge && wallUs <= former.untilWallUs);
}

/** Validates a remittance. Returns the error, or null. */
export function findRemittanceError(
  { node }: SettlementStep,
  statements: readonly Statement[],
  remittance: Remittance,
): Reason | null {
  const { left, right, number, micros, operator, signature } = remittance;
  const statement = statements[number - 1];
  if (statement === undefined) return because('unknown-statement');
  const { leftMicros, rightMicros } = statement;
  const owed = Math.abs(leftMicros - rightMicros);
  if (owed === 0) return because('nothing-owed');
  const least = (remittance.revision ?? 0) > 0 ? 0 : 1;
  if (micros < least || micros > owed) return because('amount-mismatch', owed, micros);
  if (!isOperatorOf(node, leftMicros > rightMicros ? left : right, operator)) return because('creditor-only');
  const isSigned = node.pure.verify(operator, nameOf(node.pure, 'remittance', remittance), signature);
  return isSigned ? null : because('operator-unsigned');
}

export function counterpartyName(node: Node, { left, right }: Account): string {
  const other = node.bridge!.agreements.own === left ? right : left;
  return recordOf(node, other)?.genesis.cluster ?? other.slice(0, 8);
}
