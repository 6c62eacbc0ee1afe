import type { Peer } from '../../kernel/peers.ts';
import type { Of } from '../../kernel/shape.ts';
import type { offerTermsShape, Vote, voteTermsShape } from '../documents/documents.ts';
import { liarsAmong, quorumOf } from './quorum.ts';

export type OfferTerms = Readonly<Of<typeof offerTermsShape>>;
export type VoteTerms = Readonly<Of<typeof voteTermsShape>>;

/** What a vote for no entry names. */
export const NONE = '';

/** Who has voted in one step of a round, and for what. */
interface StepVotes {
  readonly voters: Set<Peer>;
  readonly byEntry: Map<string, Set<Peer>>;
}
type Rounds = Map<number, StepVotes>;

/**
 * The votes of one height. Who has voted for two entries in one step counts for each, and once where it does not matter for what: a
 * quorum that somebody has seen is then a quorum for all who come to see its votes, whatever else they see.
 */
export class VoteGroups {
  private readonly prevotes: Rounds = new Map();
  private readonly precommits: Rounds = new Map();
  /** The latest round in which an operator has signed anything. */
  readonly latest = new Map<Peer, number>();
  private readonly operators: readonly Peer[];
  private readonly votes: readonly Vote[];
  private readonly quorum: number;

  constructor(operators: readonly Peer[], offers: readonly OfferTerms[], votes: readonly Vote[]) {
    this.operators = operators;
    this.votes = votes;
    this.quorum = quorumOf(operators.length);
    for (const operator of operators) this.latest.set(operator, -1);
    for (const { operator, round } of offers) this.noteRound(operator, round);
    for (const { operator, round, isPrecommit, entry } of votes) {
      if (this.noteRound(operator, round)) addVote(this.roundsOf(isPrecommit), round, operator, entry);
    }
  }

  /** Whether a quorum has voted so in that round; for whatever, if no entry is named. */
  isQuorum(round: number, isPrecommit: boolean, entry: string | null = null): boolean {
    const step = this.roundsOf(isPrecommit).get(round);
    const voters = entry === null ? step?.voters : step?.byEntry.get(entry);
    return voters !== undefined && voters.size >= this.quorum;
  }

  /** The entries for which a quorum has voted, those of the latest round first. */
  carried(isPrecommit: boolean): { round: number; entry: string }[] {
    const found: { round: number; entry: string }[] = [];
    for (const [round, { voters, byEntry }] of this.roundsOf(isPrecommit)) {
      if (voters.size < this.quorum) continue;
      for (const [entry, { size }] of byEntry) {
        if (entry !== NONE && size >= this.quorum) found.push({ round, entry });
      }
    }
    return found.sort((left, right) => right.round - left.round || (left.entry < right.entry ? -1 : 1));
  }

  /** The latest round in which, or after which, so many have signed that one of them tells the truth. */
  sharedRound(): number {
    const rounds = [...this.latest.values()].sort((left, right) => right - left);
    return Math.max(0, rounds[liarsAmong(this.operators.length)]);
  }

  /** One precommit for the entry of each who has signed one in that round. */
  proofOf(round: number, entry: string): Vote[] {
    const proof = new Map<Peer, Vote>();
    for (const vote of this.votes) {
      if (vote.isPrecommit && vote.round === round && vote.entry === entry) proof.set(vote.operator, vote);
    }
    return this.operators.flatMap((operator) => proof.get(operator) ?? []);
  }

  private roundsOf(isPrecommit: boolean): Rounds {
    return isPrecommit ? this.precommits : this.prevotes;
  }

  private noteRound(operator: Peer, round: number): boolean {
    const latest = this.latest.get(operator);
    if (latest === undefined) return false;
    if (round > latest) this.latest.set(operator, round);
    return true;
  }
}

function addVote(rounds: Rounds, round: number, operator: Peer, entry: string): void {
  let step = rounds.get(round);
  if (step === undefined) rounds.set(round, (step = { voters: new Set(), byEntry: new Map() }));
  step.voters.add(operator);
  const voters = step.byEntry.get(entry);
  if (voters === undefined) step.byEntry.set(entry, new Set([operator]));
  else voters.add(operator);
}

/**
 * Proof, among the votes of one height, that an operator or its teller is false: two for different entries in one step of a round. One for
 * an entry and one for none prove nothing: a teller that has lost its memory may have signed both.
 */
export function contradictionsIn<T extends VoteTerms>(votes: readonly T[]): [T, T][] {
  const first = new Map<string, T>();
  const found: [T, T][] = [];
  for (const vote of votes) {
    if (vote.entry === NONE) continue;
    const key = `${vote.operator} ${vote.round} ${vote.isPrecommit}`;
    const other = first.get(key);
    if (other === undefined) first.set(key, vote);
    else if (other.entry !== vote.entry) found.push([other, vote]);
  }
  return found;
}
