/** The validators of the operators in office, according to the decisions that a node knows. */
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import { isRemoved } from '../trust/genesis.ts';
import { rulesAt, type Seat } from './rules/rules.ts';
import { clusterArchiveOf } from './state.ts';

export type ValidatorSeat = Pick<Seat, 'operator' | 'validator'>;

export function seatsKnownTo(node: Node, wallUs: number): readonly ValidatorSeat[] {
  const chain = clusterArchiveOf(node)?.chain;
  return chain === undefined ? [] : rulesAt(chain, chain.effects, wallUs).seats;
}

/**
 * Returns the validators whose admissions this node's board lacks, e.g. after a restore. The node may refuse them as
 * members, but must let them show their boards, because only they can confirm those admissions.
 */
export function unlistedValidatorsOf(node: Node, wallUs: number): Peer[] {
  const { admitted, departed = [], genesis } = node.config;
  if (admitted === undefined) return [];
  const isListed = (peer: Peer): boolean => admitted.some(({ subject }) => subject === peer);
  return seatsKnownTo(node, wallUs)
    .map(({ validator }) => validator)
    .filter((peer) => !isListed(peer) && !departed.includes(peer) && !isRemoved(genesis, peer));
}
