/** Reads the winners of an election or a recall from a region's decision log. */
import { isElection } from '../../core/governance/councils/elections.ts';
import { CHANGES } from '../../core/governance/documents/changes.ts';
import { PASSED, type Decision } from '../../core/governance/documents/documents.ts';
import { extendChain, type Chain } from '../../core/governance/log/chain.ts';
import { keyOf, rulesAt } from '../../core/governance/rules/rules.ts';
import { isOfRegion } from '../../core/governance/rules/scopes.ts';
import { METHODS } from '../../core/governance/voting/seats.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';

interface SeatChanges {
  readonly elected?: readonly string[];
  readonly recalled?: readonly string[];
  readonly method?: string;
}

/** Returns no fields unless the decision is an election or a recall that passed. `before` is the log that it extends. */
export function readSeatChanges(
  pure: Pure,
  before: Chain,
  decision: Decision,
  nameOf: (operator: Peer) => string,
): SeatChanges {
  const { proposal, count, wallUs } = decision.entry;
  if (proposal === null || count?.outcome !== PASSED || !isOfRegion(before.charter)) return {};
  const isRecall = proposal.changes.some(({ what }) => CHANGES[what] === 'recall');
  if (!isRecall && !isElection(proposal)) return {};
  const after = extendChain(pure, before, decision);
  const effects = after.effects.filter((one) => one.decision === after.head);
  const rules = rulesAt(before, before.effects, effects.at(0)?.fromWallUs ?? wallUs);
  const elected = effects.flatMap(({ change }) =>
    CHANGES[change.what] === 'seat' ? nameOf(change.subject!) : [],
  );
  const method = METHODS[rules.election.method];
  if (!isRecall) return { elected, method };
  const recalled = effects.flatMap(({ change }) => {
    const holder = rules.effects.get(keyOf(change))?.change.subject ?? null;
    return CHANGES[change.what] === 'recall' && holder !== null ? nameOf(holder) : [];
  });
  return { elected, recalled, method };
}
