/** Determines which keys may govern a cluster, attest trust levels and publish models under its decisions (R8.1-4). */
import type { Peer } from '../kernel/peers.ts';
import type { NodeConfig } from '../schema/config.ts';
import { termsOf } from './genesis.ts';

/** Returns true if the key is an operator of the cluster now, according to the decisions that this node knows. */
export function isOperatorInOffice({ genesis }: Pick<NodeConfig, 'genesis'>, key: Peer): boolean {
  return genesis.operators.includes(key);
}

/** Returns true if the key was an operator, and is out of office now. */
function isFormerOperator(config: Pick<NodeConfig, 'genesis'>, key: Peer): boolean {
  return (
    !isOperatorInOffice(config, key) && termsOf(config.genesis).some((term) => term.operators.includes(key))
  );
}

/**
 * Returns true if the key may give orders to this node. The first such key is the owner's own. Another one loses this
 * right while it is removed as an operator, because it may be stolen.
 */
export function isAdmin(config: Pick<NodeConfig, 'genesis' | 'orderedBy'>, key: Peer): boolean {
  const { orderedBy } = config;
  return key === orderedBy[0] || (orderedBy.includes(key) && !isFormerOperator(config, key));
}

/** While a node is closed: the operator terms in which its lost documents may have been signed. Otherwise none. */
export function lostTermsOf({ isClosed, firstLostTerm, genesis }: NodeConfig): ReturnType<typeof termsOf> {
  return isClosed === true ? termsOf(genesis).slice(firstLostTerm) : [];
}

export type Attestors = Pick<NodeConfig, 'genesis' | 'attestors' | 'decided'>;

export function isAttestor(config: Attestors, key: Peer): boolean {
  return hasRole(config, config.attestors, config.decided?.attestors, key);
}

export function isPublisher(config: NodeConfig, key: Peer): boolean {
  return hasRole(config, config.publishers, config.decided?.publishers, key);
}

/** An auditor must be a third party, so an operator in office is never one. */
export function isAuditor(config: Pick<NodeConfig, 'genesis' | 'auditors' | 'decided'>, key: Peer): boolean {
  return !isOperatorInOffice(config, key) && hasRole(config, config.auditors, config.decided?.auditors, key);
}

/**
 * Operators in office have every role. For other keys, a decision overrides the configuration. A removed operator gets
 * no role from the configuration, which may predate the removal.
 */
function hasRole(
  config: Pick<NodeConfig, 'genesis'>,
  configured: readonly Peer[],
  decided: ReadonlyMap<Peer, boolean> | undefined,
  key: Peer,
): boolean {
  if (isOperatorInOffice(config, key)) return true;
  const named = decided?.get(key);
  if (named !== undefined) return named;
  return configured.includes(key) && !isFormerOperator(config, key);
}
