import type { ElectionBallots } from '../../core/governance/councils/elections.ts';
import {
  METHODS,
  SEATED,
  RUNNING,
  WITHDRAWN,
  type Candidate,
  type Election,
} from '../../core/governance/voting/seats.ts';
import { SEATS_OF_REGION } from '../../core/governance/rules/scopes.ts';
import { elect } from '../../core/governance/voting/election-methods.ts';
import { keyOfName } from '../engine/seeds.ts';
import type { VoteRecord } from './records.ts';

export type SeatChanges = Pick<VoteRecord, 'elected' | 'recalled' | 'method'>;

/** The ballots of an election. Candidates are operator names, e.g. `operator 2 of france`. */
export interface ElectionReturns extends Pick<ElectionBallots, 'weightedBallots' | 'stands'> {
  readonly candidates: readonly string[];
  readonly rules: Omit<Election, 'seats'>;
  readonly lot: number;
}

interface Term {
  readonly holder: string;
  readonly untilUs: number;
}

/** A region's elected council members. */
export class CouncilSeats {
  private readonly terms = new Array<Term | null>(SEATS_OF_REGION).fill(null);
  private last: ElectionReturns | null = null;

  /** Returns the elected holder of each seat, or null. */
  holdersAt(us: number): (string | null)[] {
    return this.terms.map((term) => (term !== null && us < term.untilUs ? term.holder : null));
  }

  /** Fills the vacant seats. Terms are staggered: the first winner has the longest. */
  fill(returns: ElectionReturns, fromUs: number, lastsUs: number): SeatChanges {
    return this.seat(
      returns,
      fromUs,
      (order) => fromUs + (lastsUs * (SEATS_OF_REGION - order)) / SEATS_OF_REGION,
    );
  }

  /** Vacates a seat, counted from 1. The runner-up of the last election serves the rest of the term. */
  recall(seat: number, us: number): SeatChanges {
    const { last } = this;
    const term = this.terms[seat - 1];
    if (term === null || term.untilUs <= us || last === null) return { elected: [], recalled: [] };
    this.terms[seat - 1] = null;
    const stands = last.stands.map((one, place) => one && last.candidates[place] !== term.holder);
    return { ...this.seat({ ...last, stands }, us, () => term.untilUs), recalled: [term.holder] };
  }

  private seat(returns: ElectionReturns, us: number, untilUs: (order: number) => number): SeatChanges {
    const { candidates, stands, weightedBallots, rules, lot } = returns;
    const holders = this.holdersAt(us);
    const all = [...new Set([...candidates, ...holders.flatMap((one) => one ?? [])])];
    const options = all.map((name, place): Candidate => ({
      standing: holders.includes(name) ? SEATED : stands[place] ? RUNNING : WITHDRAWN,
      controller: place,
      rank: keyOfName(name),
    }));
    const winners = elect({ ...rules, seats: SEATS_OF_REGION }, options, weightedBallots, lot).elected.map(
      (place) => all[place],
    );
    const vacant = holders.flatMap((one, i) => (one === null ? [i] : []));
    winners.forEach((holder, order) => (this.terms[vacant[order]] = { holder, untilUs: untilUs(order) }));
    this.last = returns;
    return { elected: winners, method: METHODS[rules.method] };
  }
}

/** Returns the note of an election or a recall. */
export function describeSeatChanges({ elected = [], recalled = [] }: SeatChanges): string {
  const winners = elected.length === 0 ? 'no seat was filled' : `elected ${elected.join(', ')}`;
  return recalled.length === 0 ? winners : `${winners}; recalled ${recalled.join(', ')}`;
}
