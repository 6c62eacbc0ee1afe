import type { Peer } from '../kernel/peers.ts';
import type { NodeConfig } from '../schema/config.ts';

/** Returns true if the key is an operator of the cluster now, according to the decisions that this node knows. */
export function isOperatorInOffice({ genesis }: Pick<NodeConfig, 'genesis'>, key: Peer): boolean {
  return genesis.operators.includes(key);
}
