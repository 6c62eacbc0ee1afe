/** The roles that a caller can have. The route policy (route-policy.ts) grants routes to roles. */
import { recordsOf, subscriptionOf } from '../../../core/economy/ledger/accounts.ts';
import { openDocumentsOf } from '../../../core/governance/log/archive.ts';
import { openForkOf } from '../../../core/governance/log/decisions.ts';
import { clusterArchiveOf } from '../../../core/governance/state.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Node } from '../../../core/node/node-state.ts';
import {
  isAdmin,
  isAttestor,
  isAuditor,
  isOperatorInOffice,
  isPublisher,
} from '../../../core/trust/authority.ts';
import { isRemoved } from '../../../core/trust/genesis.ts';
import { findLockError } from '../../../core/economy/ledger/restrictions.ts';

/**
 * - `user`: has an account that is in force.
 * - `former`: had an account that has ended, and may still fetch bills and fetch or delete data.
 * - `locked`: has an account that an operator has locked, and may only read why.
 * - `key`: presents a valid API key.
 * - `operator`: is an operator in office.
 * - `contested`: is an operator only in a suspended branch of a fork, and may take part in settling it.
 * - `publisher`: may publish models.
 * - `attestor`: may change trust levels.
 * - `auditor`: may sign audits of nodes.
 * - `admin`: this node's owner has listed the key under `admins` in node.yaml, and it is no removed operator's.
 * - `member`, `bridge`: a node of this cluster, or a bridge of a peered cluster, on the peer port.
 * - `validator`: a validator whose admission this node has missed, on the peer port. It may only exchange boards.
 * - `tester`: a conformance tester that has joined this node, on the peer port.
 */
export type Role =
  | 'user'
  | 'former'
  | 'locked'
  | 'key'
  | 'operator'
  | 'contested'
  | 'publisher'
  | 'attestor'
  | 'auditor'
  | 'admin'
  | 'member'
  | 'bridge'
  | 'validator'
  | 'tester';

/** Returns the roles of a key that has signed a request, according to this node's ledger and decisions. */
export function rolesOf(node: Node, peer: Peer): Role[] {
  if (isRemoved(node.config.genesis, peer)) return [];
  const wallUs = Date.now() * 1_000;
  const roles: Role[] = [];
  const subscriptions = recordsOf(node).subscriptions.get(peer) ?? [];
  if (findLockError(node, peer) !== null) roles.push('locked');
  else if (subscriptionOf(node, peer, wallUs) !== null) roles.push('user');
  else if (subscriptions.some(({ fromWallUs }) => fromWallUs <= wallUs)) roles.push('former');
  if (isOperatorInOffice(node.config, peer)) roles.push('operator');
  else if (isContested(node, peer)) roles.push('contested');
  if (isPublisher(node.config, peer)) roles.push('publisher');
  if (isAttestor(node.config, peer)) roles.push('attestor');
  if (isAuditor(node.config, peer)) roles.push('auditor');
  if (isAdmin(node.config, peer)) roles.push('admin');
  return roles;
}

function isContested(node: Node, peer: Peer): boolean {
  const archive = clusterArchiveOf(node);
  if (archive === null) return false;
  // Following the branches is costly, so first look for a change that names the key.
  const changes = openDocumentsOf(archive, 'decision').flatMap(({ entry }) => entry.proposal?.changes ?? []);
  const fork = changes.some(({ subject }) => subject === peer) ? openForkOf(node.pure, archive) : null;
  const heads = fork?.branches.flatMap((branch) => branch.heads) ?? [];
  return heads.some((head) => fork!.entries.get(head)!.voters.includes(peer));
}
