/** The candidates of an election. Those that are also in `for` form a slate, which divides the voters. */
import type { ResolvedProposal } from '../../scenario/governance/resolved-governance.ts';

/** Returns the candidates' operator numbers, or an empty list for a yes/no proposal. */
export function candidatesOf({ changes }: ResolvedProposal): number[] {
  return changes.flatMap(({ what, operator }) => (what === 'stand' ? operator! : []));
}

/** Returns -1 for an operator in `against`, 1 for any other in `for`, and otherwise 0. */
export function sideOf(operator: number, { wantedBy, unwantedBy }: ResolvedProposal): number {
  return unwantedBy.includes(operator) ? -1 : Number(wantedBy.includes(operator));
}
