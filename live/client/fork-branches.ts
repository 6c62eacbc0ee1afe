/** The later decisions that a fork suspends. */
import type { Decision } from '../../core/governance/documents/documents.ts';
import { extendChain, type Chain } from '../../core/governance/log/chain.ts';
import { isValidDecision } from '../../core/governance/log/entries.ts';
import type { Pure } from '../../core/kernel/peers.ts';

/** Returns the valid candidates that descend from `first`, which extends `before`. Parents precede their children. */
export function descendantsOf(
  pure: Pure,
  before: Chain,
  first: Decision,
  candidates: readonly Decision[],
): Decision[] {
  const chain = extendChain(pure, before, first);
  return candidates
    .filter((one) => one.entry.before === chain.head && isValidDecision(pure, chain, one))
    .flatMap((one) => [one, ...descendantsOf(pure, chain, one, candidates)]);
}
