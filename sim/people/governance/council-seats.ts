import { findChangeError } from '../../../core/governance/log/change-validation.ts';
import type { Chain } from '../../../core/governance/log/chain.ts';
import { CHANGES, type Change } from '../../../core/governance/documents/changes.ts';
import { SEATS_TRACK } from '../../../core/governance/documents/tracks.ts';
import type { Peer } from '../../../core/kernel/peers.ts';

/** Returns the regional decisions that an operator must submit to the council: its own election and, once seated, recalls. */
export function findSeatChanges(council: Chain, region: Chain, operator: Peer): Change[] {
  const track = council.rules.tracks.find(({ name }) => name === SEATS_TRACK);
  const isSeated = council.rules.seats.some((seat) => seat.operator === operator);
  if (track === undefined || council.rules.council !== null) return [];
  return [...region.rules.effects.values()]
    .map(({ change }) => change)
    .filter(({ what, subject }) => {
      if (CHANGES[what] === 'seat') return subject === operator;
      return CHANGES[what] === 'recall' && isSeated;
    })
    .filter((change) => findChangeError(change, track, council.rules) === null);
}
