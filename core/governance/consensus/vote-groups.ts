import type { Peer } from '../../kernel/peers.ts';
import type { Of } from '../../kernel/shape.ts';
import type { offerTermsShape, Vote, voteTermsShape } from '../documents/documents.ts';
import { maxByzantine, quorumOf } from './quorum.ts';

export type OfferTerms = Readonly<Of<typeof offerTermsShape>>;
export type VoteTerms = Readonly<Of<typeof voteTermsShape>>;

/** The entry hash of a nil vote. */
export const NONE = '';

interface StepVotes {
  readonly voters: Set<Peer>;
  readonly byEntry: Map<string, Set<Peer>>;
}
type Rounds = Map<number, StepVotes>;

/**
 * The votes of one height. An equivocating validator counts for each entry that it voted for, and once in the total, so
 * receiving more votes can never undo a quorum.
 */
export class VoteGroups {
  private readonly prevotes: Rounds = new Map();
  private readonly precommits: Rounds = new Map();
  /** The latest round in which each operator signed anything. */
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

  /** Returns true if a quorum voted for `entry` in this step, or voted at all if `entry` is null. */
  isQuorum(round: number, isPrecommit: boolean, entry: string | null = null): boolean {
    const step = this.roundsOf(isPrecommit).get(round);
    const voters = entry === null ? step?.voters : step?.byEntry.get(entry);
    return voters !== undefined && voters.size >= this.quorum;
  }

  /** Returns the entries that have a quorum, latest round first. */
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

  /** Returns the latest round that at least one correct validator must have reached. */
  sharedRound(): number {
    const rounds = [...this.latest.values()].sort((left, right) => right - left);
    return Math.max(0, rounds[maxByzantine(this.operators.length)]);
  }

  /** Returns one precommit for the entry from each operator that signed one in that round. */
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
 * Finds equivocation: pairs of votes by one operator for different entries in the same step and round. Nil votes are
 * ignored, because a correct validator that lost its state may sign both nil and an entry.
 */
export function findEquivocations<T extends VoteTerms>(votes: readonly T[]): [T, T][] {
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
