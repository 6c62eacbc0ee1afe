/** Finds a scenario's elections, and the keys that have no effect on them. */
import { candidatesOf, sideOf } from '../../people/governance/slates.ts';
import type { ResolvedScenario } from '../resolved.ts';
import { DEFAULT_APPEAL } from './resolve-proposals.ts';
import type { ResolvedProposal } from './resolved-governance.ts';

export function hasElection({ assemblies = [] }: ResolvedScenario): boolean {
  return assemblies.some(({ proposals }) => proposals.some((one) => candidatesOf(one).length > 0));
}

/** Returns a warning for each kind of key that cannot affect an election's rankings. */
export function listIdleElectionKeys(proposal: ResolvedProposal): string[] {
  const candidates = candidatesOf(proposal);
  if (candidates.length === 0) return [];
  const { wantedBy, unwantedBy, appeal, position } = proposal;
  const { length } = candidates.filter((one) => sideOf(one, proposal) > 0);
  const warnings: string[] = [];
  if (wantedBy.length + unwantedBy.length > 0 && (length === 0 || length === candidates.length))
    warnings.push(
      `"for" and "against" do not change the rankings, because ${length === 0 ? 'no' : 'every'} candidate is in "for"; list a group there together with its own candidates`,
    );
  if (appeal !== DEFAULT_APPEAL || position.some((one) => one !== 0))
    warnings.push('"appeal" and "position" do not change the rankings in an election');
  return warnings;
}
