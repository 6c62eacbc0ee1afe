import { listedIn, type CountedBallots } from '../voting/tally.ts';
import type { Chain } from '../log/chain.ts';
import { CHANGES, type Change, type ChangeName } from '../documents/changes.ts';
import { NO, type Poll, type Proposal } from '../documents/documents.ts';
import { isOfCouncil, regionsOf } from '../rules/scopes.ts';
import type { Track } from '../documents/tracks.ts';
import { weighBallots } from '../voting/delegation.ts';

/** Changes that affect a cluster's sovereignty: its exports and its peers. */
const SOVEREIGN: readonly ChangeName[] = ['export', 'peering'];

/** Returns true if most seats of one region opposed a sovereignty change (R8.2-1). Emergencies are exempt until confirmed. */
export function isVetoed(
  chain: Chain,
  { changes }: Proposal,
  track: Track,
  polls: readonly Poll[],
  conflicting: CountedBallots,
): boolean {
  const { charter, electorate } = chain;
  if (!isOfCouncil(charter) || track.endsEarly || !changes.some((change) => isSovereign(chain, change)))
    return false;
  const { ballots, delegations } = listedIn(
    polls,
    electorate.map(({ operator }) => operator),
    conflicting,
  );
  return regionsOf(charter.scope).some((region) => {
    const seats = electorate
      .filter(({ place }) => place.startsWith(`${region}.`))
      .map(({ operator }) => operator);
    const against = weighBallots(seats, ballots, delegations)
      .filter(({ choice }) => choice.length === 1 && choice[0] === NO)
      .reduce((sum, { votes }) => sum + votes, 0);
    return 2 * against > seats.length;
  });
}

function isSovereign({ effects }: Chain, { what, name }: Change): boolean {
  const confirmed = CHANGES[what] === 'confirm' ? effects.filter(({ decision }) => decision === name) : [];
  return [what, ...confirmed.map(({ change }) => change.what)].some((one) =>
    SOVEREIGN.includes(CHANGES[one]),
  );
}
