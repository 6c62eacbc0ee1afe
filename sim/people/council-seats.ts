import { findChangeFault } from '../../core/governance/rules/change-validation.ts';
import type { Chain } from '../../core/governance/log/chain.ts';
import { CHANGES, type Change } from '../../core/governance/rules/changes.ts';
import { SEATS_TRACK } from '../../core/governance/rules/tracks.ts';
import type { Peer } from '../../core/kernel/peers.ts';

/**
 * What a region has decided on its seats in a council, which does not know it yet, and which this operator brings: that it has been elected; and
 * if it sits there, that another one has been recalled.
 */
export function findSeatings(council: Chain, region: Chain, operator: Peer): Change[] {
  const track = council.rules.tracks.find(({ name }) => name === SEATS_TRACK);
  const isSeated = council.rules.seats.some((seat) => seat.operator === operator);
  if (track === undefined) return [];
  return [...region.rules.effects.values()]
    .map(({ change }) => change)
    .filter(({ what, subject }) => {
      if (CHANGES[what] === 'seat') return subject === operator;
      return CHANGES[what] === 'recall' && isSeated;
    })
    .filter((change) => findChangeFault(change, track, council.rules) === null);
}
