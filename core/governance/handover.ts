import type { Holding } from '../base/holding.ts';
import type { Node } from '../feature/node.ts';
import { because } from '../wording/reason.ts';
import { followedLogsOf } from './councils/following.ts';
import type { Scopes } from './state.ts';

/** Lists the decisions, the operators' open documents, and the seats for which this node is the validator. */
export function governanceHoldings(state: Scopes, { self }: Node): Holding[] {
  const archives = followedLogsOf(state).map(({ archive }) => archive);
  const names = archives.flatMap(({ chain, open }) => [
    ...chain.names,
    ...[...open]
      .filter(([, one]) => one.proposal ?? one.ballot ?? one.delegation ?? one.appointment ?? one.comment)
      .map(([name]) => name),
  ]);
  const seats = archives.flatMap(({ chain }) =>
    chain.rules.seats.filter(({ validator }) => validator === self),
  );
  return [
    { what: because('unmoved-decisions'), claims: names.map((name) => [`governance ${name}`]) },
    { what: because('unmoved-seat'), heirs: [], unmoved: seats.length },
  ];
}
