import type { Peer, Pure } from '../../kernel/peers.ts';
import type { Chain } from '../log/chain.ts';
import { CHANGES, numberOfChange, type Change } from '../documents/changes.ts';
import { NO_QUORUM, PASSED, REJECTED, type Count, type Poll, type Proposal } from '../documents/documents.ts';
import { elect } from '../voting/election-methods.ts';
import { lotterySeedOf } from './lottery.ts';
import type { Effect, Rules } from '../rules/rules.ts';
import { controllerOfSeat, regionsOf, SEATS_OF_REGION } from '../rules/scopes.ts';
import { SEATED, RUNNING, WITHDRAWN, type Candidate } from '../voting/seats.ts';
import { hasQuorum, listedIn, type CountedBallots } from '../voting/tally.ts';
import type { Track } from '../documents/tracks.ts';
import { weighBallots, type WeightedBallot } from '../voting/delegation.ts';

/** A region's election to its council (R8.2-9). The proposal lists candidates, and ballots rank them by index. */

/** An election's ballots. They are kept to fill seats that fall vacant later. */
export interface ElectionBallots {
  readonly candidates: readonly Change[];
  /** Whether each candidate has agreed to stand, by naming itself on its own ballot. */
  readonly stands: readonly boolean[];
  readonly weightedBallots: readonly WeightedBallot[];
}

export function isElection({ changes }: Proposal): boolean {
  return changes.some(({ what }) => CHANGES[what] === 'stand');
}

export function readElection(
  { electorate }: Chain,
  { changes }: Proposal,
  polls: readonly Poll[],
  conflicting: CountedBallots,
): ElectionBallots {
  const operators = electorate.map(({ operator }) => operator);
  const { ballots, delegations } = listedIn(polls, operators, conflicting);
  const isOnOwn = ({ subject }: Change, place: number): boolean =>
    ballots.some(({ operator, choice }) => operator === subject && choice.includes(place));
  const isFirst = ({ subject }: Change, place: number): boolean =>
    changes.findIndex((one) => one.subject === subject) === place;
  return {
    candidates: changes,
    stands: changes.map((one, place) => isFirst(one, place) && isOnOwn(one, place)),
    weightedBallots: weighBallots(operators, ballots, delegations).map(({ choice, votes }) => ({
      choice: choice.filter((place) => place < changes.length),
      votes,
    })),
  };
}

export function countElection(
  electorate: number,
  track: Track,
  { weightedBallots, stands }: Pick<ElectionBallots, 'weightedBallots' | 'stands'>,
): Count {
  const sumOf = (some: readonly WeightedBallot[]): number => some.reduce((sum, { votes }) => sum + votes, 0);
  const yes = sumOf(weightedBallots.filter(({ choice }) => choice.length > 0));
  const abstained = sumOf(weightedBallots) - yes;
  const isQuorum = hasQuorum(track, yes + abstained, electorate);
  const outcome = yes > 0 && stands.includes(true) ? PASSED : REJECTED;
  return { outcome: isQuorum ? outcome : NO_QUORUM, yes, no: 0, abstained, electorate };
}

/** Returns the holder of each of a region's seats, or undefined for a vacant seat. */
function sittingBy(region: string, { effects }: Rules): (Change | undefined)[] {
  return Array.from({ length: SEATS_OF_REGION }, (_, i) => {
    const change = effects.get(`seat ${region}.${i + 1}`)?.change;
    return change !== undefined && CHANGES[change.what] === 'seat' ? change : undefined;
  });
}

/** Fills the vacant seats. `terms` holds the fields that the resulting effects share. */
export function fillSeats(
  pure: Pure,
  chain: Chain,
  rules: Rules,
  { candidates, stands, weightedBallots }: ElectionBallots,
  terms: Omit<Effect, 'change' | 'untilWallUs'>,
  untilWallUs: (order: number) => number,
): Effect[] {
  const [region] = regionsOf(chain.charter.scope);
  const seats = sittingBy(region, rules);
  const sitting = seats.flatMap((one) => one ?? []);

  const hasSubject =
    (subject: Peer | null) =>
    (one: Change): boolean =>
      one.subject === subject;
  // Include the sitting members from earlier elections, who are not candidates on these ballots.
  const all = [...candidates, ...sitting.filter(({ subject }) => !candidates.some(hasSubject(subject)))];
  const controllers = all.map(({ what, name, subject }) => {
    const controller = CHANGES[what] === 'seat' ? controllerOfSeat(name) : name;
    return controller || String(subject);
  });
  const options = all.map(({ subject }, place): Candidate => {
    const isFirst = all.findIndex(hasSubject(subject)) === place;
    const isSitting = isFirst && sitting.some(hasSubject(subject));
    return {
      standing: isSitting ? SEATED : stands[place] ? RUNNING : WITHDRAWN,
      controller: controllers.indexOf(controllers[place]),
      rank: pure.rank(subject!),
    };
  });
  const method = { ...rules.election, seats: SEATS_OF_REGION };
  const { elected } = elect(method, options, weightedBallots, lotterySeedOf(chain));

  const vacant = seats.flatMap((one, i) => (one === undefined ? [i + 1] : []));
  return elected.map((place, order) => {
    const { name, subject, validator } = candidates[place];
    const seat = `${region}.${vacant[order]}@${terms.height} ${name}`.trimEnd();
    const change = { what: numberOfChange('seat'), name: seat, value: null, subject, validator };
    return { ...terms, change, untilWallUs: untilWallUs(order) };
  });
}

export function withdraw(returns: ElectionBallots, subject: Peer | null): ElectionBallots {
  const stands = returns.stands.map((one, place) => one && returns.candidates[place].subject !== subject);
  return { ...returns, stands };
}
