/** Casts and counts the ballots on one proposal, with the protocol's functions for delegation, quorum and elections. */
import { countElection, type ElectionBallots } from '../../core/governance/councils/elections.ts';
import { OUTCOMES } from '../../core/governance/documents/documents.ts';
import type { Track } from '../../core/governance/documents/tracks.ts';
import { weighBallots, type WeightedBallot } from '../../core/governance/voting/delegation.ts';
import { hasQuorum } from '../../core/governance/voting/tally.ts';
import { keyOfName } from '../engine/seeds.ts';
import type { Opinions } from '../people/opinions.ts';
import type { ResolvedProposal } from '../scenario/governance/resolved-governance.ts';
import { sumOf } from '../base/arithmetic.ts';
import type { Tally } from './definitions.ts';
import type { Hook, Subject } from './hook.ts';
import type { VoteRecord } from './records.ts';

export type PollResult = Omit<VoteRecord, 'month' | 'body' | 'proposal' | 'track' | 'note'>;

export interface PollSetup {
  readonly opinions: Opinions;
  readonly proposal: ResolvedProposal;
  readonly track: Track;
  /** The numbers of the eligible operators. */
  readonly electorate: readonly number[];
  /** The number of other recent ballots, which causes voter fatigue. */
  readonly recent: number;
  /** The most operators that one delegate can represent. */
  readonly delegateLimit: number;
  /** The voting cluster, or null for a region or the council. */
  readonly cluster: string | null;
  subjectOf(operator: number): Subject;
  /** Returns the key of an operator's random streams. */
  keyOf(operator: number): number;
  /** Returns the amount that experience adds to the proposal's appeal for an operator. */
  shiftOf(operator: number): number;
}

function expectTally(result: unknown): string | null {
  const { yes, no, passed } = (result ?? {}) as Partial<Tally>;
  const isValid = Number.isFinite(yes) && Number.isFinite(no) && typeof passed === 'boolean';
  return isValid ? null : '{ yes, no, passed }, with two finite numbers and true or false';
}

export class Poll {
  readonly setup: PollSetup;
  /** The operators who stand for election. Empty for a yes/no proposal. */
  readonly candidates: readonly number[];
  /** After the count, the delegated votes that exceeded the limit. */
  discarded = 0;
  private readonly views = new Map<number, ResolvedProposal>();
  private readonly utilities = new Map<number, number>();

  constructor(setup: PollSetup) {
    this.setup = setup;
    this.candidates = setup.proposal.changes.flatMap(({ what, operator }) =>
      what === 'stand' ? operator! : [],
    );
  }

  private seenBy(operator: number): ResolvedProposal {
    const { proposal } = this.setup;
    if (!this.views.has(operator))
      this.views.set(operator, { ...proposal, appeal: proposal.appeal + this.setup.shiftOf(operator) });
    return this.views.get(operator)!;
  }

  /** Returns an operator's gain from the proposal. `for` and `against` set its sign, and `stake` scales it. */
  utilityOf(operator: number): number {
    if (!this.utilities.has(operator)) {
      const { opinions } = this.setup;
      const proposal = this.seenBy(operator);
      const size =
        Math.abs(opinions.utilityOf(operator, proposal)) * (opinions.peopleOf(operator).stake ?? 1);
      this.utilities.set(operator, opinions.wants(operator, proposal) ? size : -size);
    }
    return this.utilities.get(operator)!;
  }

  /** Returns one paper per valid ballot, with delegated votes added. Its choice holds only the operator's number. */
  private weigh(): {
    readonly papers: WeightedBallot[];
    readonly turnout: number;
    readonly electorate: number;
  } {
    const { opinions, electorate, recent } = this.setup;
    const ballots = electorate
      .filter((operator) =>
        opinions.takesPart(operator, this.seenBy(opinions.controllerOf(operator)), recent),
      )
      // The thief of a captured key casts a second, conflicting ballot.
      .flatMap((operator) => [
        { operator, choice: [operator] },
        ...(opinions.hasHabit(operator, 'captured') ? [{ operator, choice: [] }] : []),
      ]);
    const delegations = electorate.flatMap((operator) => {
      const { are, whom } = opinions.peopleOf(operator);
      return are === 'delegating' && !opinions.hasHabit(operator, 'captured')
        ? [{ operator, to: whom!, version: 1 }]
        : [];
    });
    const weights = electorate.map((operator) => opinions.peopleOf(operator).weight ?? 1);
    const papers = weighBallots(electorate, ballots, delegations, weights, this.setup.delegateLimit);
    const turnout = sumOf(papers, ({ votes }) => votes);
    if (delegations.length > this.setup.delegateLimit) {
      const unlimited = weighBallots(electorate, ballots, delegations, weights, Infinity);
      this.discarded = sumOf(unlimited, ({ votes }) => votes) - turnout;
    }
    return { papers, turnout, electorate: sumOf(weights, (one) => one) };
  }

  /** Counts a yes/no proposal. `agenda` holds all yes/no polls that close in this month. */
  count(rule: Hook<'votingRules'>, agenda: readonly Poll[]): PollResult {
    const { opinions, proposal, track, electorate: operators } = this.setup;
    const { papers, turnout, electorate } = this.weigh();
    const key = keyOfName(proposal.name);
    const ballots = papers.map(({ choice: [operator], votes }) => {
      const controller = opinions.controllerOf(operator);
      const voter = {
        operator,
        proposal: proposal.name,
        vote: opinions.voteOf(operator, this.seenBy(controller)),
        utility: this.utilityOf(controller),
        agenda: agenda.map((poll) => poll.utilityOf(controller)),
      };
      const ballot = rule.call(
        (one, ...rest) => one.ballot(...rest),
        voter,
        this.setup.subjectOf(operator),
        this.setup.keyOf(operator),
        key,
      );
      return { operator, weight: votes, ballot };
    });
    const poll = {
      proposal: proposal.name,
      track: { ...track, decides: [...track.decides] },
      electorate,
      ballots,
    };
    const body = { cluster: this.setup.cluster, person: null };
    const { yes, no, passed } = rule.call(
      (one, ...rest) => one.count(...rest),
      poll,
      body,
      0,
      key,
      expectTally,
    );
    return {
      outcome: hasQuorum(track, turnout, electorate) ? (passed ? 'passed' : 'rejected') : 'no quorum',
      ...{ yes, no, turnout, electorate, operators: operators.length },
      wantedBy: operators.filter((operator) => opinions.wants(operator, this.seenBy(operator))).length,
      utility: sumOf(operators, (operator) => this.utilityOf(operator)),
    };
  }

  /** Counts an election. As in the protocol, a candidate agrees to stand by casting a ballot. */
  countElection(): PollResult & Pick<ElectionBallots, 'papers' | 'stands'> {
    const { opinions, track } = this.setup;
    const { papers: cast, turnout, electorate } = this.weigh();
    const stands = this.candidates.map((candidate) => cast.some(({ choice }) => choice[0] === candidate));
    const papers = cast.map(({ choice, votes }) => ({
      choice: opinions.prefer(choice[0], this.candidates),
      votes,
    }));
    const { outcome, yes, no } = countElection(electorate, track, { papers, stands });
    return {
      outcome: OUTCOMES[outcome] as VoteRecord['outcome'],
      ...{ yes, no, turnout, electorate, operators: this.setup.electorate.length },
      ...{ wantedBy: null, utility: null, papers, stands },
    };
  }
}
