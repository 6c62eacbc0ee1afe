import type { Chain } from '../log/chain.ts';
import { CHANGES, type Change } from '../documents/changes.ts';
import { PASSED, type Entry, type Proposal } from '../documents/documents.ts';
import { followedLogsOf } from './following.ts';
import type { Governance, Scopes } from '../state.ts';
import { isOfCouncil, isOfRegion, placeOfSeat } from '../rules/scopes.ts';
import { because, type Reason } from '../../wording/reason.ts';

/** Regions elect council members (R8.2-9). The council's validators verify each result in the region's log. */

/** Returns true if a council proposal contains only seat and recall changes. */
export function isSeating({ charter }: Chain, { changes }: Proposal): boolean {
  const isOfSeat = ({ what }: Change): boolean => ['seat', 'recall'].includes(CHANGES[what]);
  return isOfCouncil(charter) && changes.length > 0 && changes.every(isOfSeat);
}

/** Rejects a proposal that mixes an election, seating or review with other changes, which would bypass a normal vote. */
export function findSeatsError({ charter }: Chain, { changes }: Proposal): Reason | null {
  const kinds = changes.map(({ what }) => {
    if (CHANGES[what] === 'stand' || CHANGES[what] === 'release') return CHANGES[what];
    return ['seat', 'recall'].includes(CHANGES[what]) ? 'seats' : 'other';
  });
  if (!kinds.every((kind) => kind === kinds[0])) return because('needs-own-proposal');
  // Each model version has its own reviewers.
  if (charter.council !== null && kinds[0] === 'release' && kinds.length > 1)
    return because('needs-own-proposal');
  return kinds[0] === 'stand' && !isOfRegion(charter) ? because('regions-only') : null;
}

export function makeSeating(chain: Chain, proposal: Proposal): Entry {
  const count = { outcome: PASSED, yes: 0, no: 0, abstained: 0, electorate: chain.electorate.length };
  return {
    chain: chain.id,
    height: chain.height + 1,
    before: chain.head,
    proposal,
    polls: [],
    ballots: [],
    delegations: [],
    appointments: [],
    continuedWallUs: null,
    count,
    wallUs: chain.wallUs,
  };
}

/** Returns false if a proposal seats a council member whose election this node cannot find in the region's log. */
export function isElectionProven(state: Scopes, chain: Chain, proposal: Proposal | null): boolean {
  if (proposal === null || !isSeating(chain, proposal)) return true;
  if (chain.rules.council !== null) return true;
  return proposal.changes.every((change) => {
    const [region] = placeOfSeat(change.name).split('.');
    const isOfIt = ({ archive }: Governance): boolean => archive.charter.scope === `region ${region}`;
    // A log that the node no longer follows still proves earlier decisions.
    const known = followedLogsOf(state).find(isOfIt) ?? [...state.scopes.values()].find(isOfIt);
    return known?.archive.chain.effects.some((effect) => isSame(effect.change, change)) === true;
  });
}

function isSame(one: Change, other: Change): boolean {
  const isSameValidator = one.subject === other.subject && one.validator === other.validator;
  return isSameValidator && one.what === other.what && one.name === other.name && one.value === other.value;
}
