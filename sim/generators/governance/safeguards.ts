import { numberOfChange } from '../../../core/governance/documents/changes.ts';
import { mayDecide, MEMBERSHIP_TRACK } from '../../../core/governance/documents/tracks.ts';
import { SAFEGUARDED_TRACKS } from '../../../core/governance/rules/safeguards.ts';
import type { ResolvedGovernance } from '../../scenario/governance/resolved-governance.ts';

/**
 * Applies the majority rule of newly drafted charters to a cluster's sampled governance. Proposals that their track can
 * no longer decide move to the membership track.
 */
export function withSafeguards(governance: ResolvedGovernance): ResolvedGovernance {
  const tracks = SAFEGUARDED_TRACKS.map(({ name, decides, yesPpm }) => {
    const sampled = governance.tracks.find((track) => track.name === name)!;
    return Object.assign({}, sampled, { decides, yesPpm: Math.max(yesPpm, sampled.yesPpm) });
  });
  const proposals = governance.proposals.map((proposal) => {
    const track = tracks.find(({ name }) => name === proposal.track)!;
    const isCovered = proposal.changes.every(({ what }) => mayDecide(track, numberOfChange(what)));
    return isCovered ? proposal : Object.assign({}, proposal, { track: MEMBERSHIP_TRACK });
  });
  return { ...governance, hasSafeguards: true, tracks, proposals };
}
