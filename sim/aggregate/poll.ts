/** Casts and counts the ballots on one proposal, with the protocol's functions for delegation, quorum and elections. */
import { countElection, type ElectionBallots } from '../../core/governance/councils/elections.ts';
import { OUTCOMES } from '../../core/governance/documents/documents.ts';
import type { Track } from '../../core/governance/documents/tracks.ts';
import { weighBallots, type WeightedBallot } from '../../core/governance/voting/delegation.ts';
import { hasQuorum } from '../../core/governance/voting/tally.ts';
import { keyOfName } from '../engine/seeds.ts';
import type { Opinions } from '../people/governance/opinions.ts';
import type { ResolvedProposal } from '../scenario/governance/resolved-governance.ts';
import { candidatesOf } from '../people/governance/slates.ts';
import { sumOf, WEIGHT_UNITS } from '../base/arithmetic.ts';
import type { PollView, Tally } from './definitions.ts';
import type { Hook, Subject } from './hook.ts';
import type { VoteRecord } from './records.ts';

export type PollResult = Omit<VoteRecord, 'month' | 'body' | 'proposal' | 'track' | 'note'>;

export interface PollSetup {
  readonly opinions: Opinions;
  readonly proposal: ResolvedProposal;
  readonly track: Track;
  /** The numbers of the eligible operators. */
  readonly electorate: readonly number[];
  /** The operators whose welfare counts. In the council, these include the operators without a seat. */
  readonly represented: readonly number[];
  /** Returns the operators whose majority a voter follows, or null if it follows its own opinion. */
  constituentsOf(operator: number): readonly number[] | null;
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

/** Applies a voting rule and the track's quorum. `turnout` and `electorate` are whole numbers, with `units` to a vote. */
export function countByRule(
  rule: Hook<'votingRules'>,
  cluster: string | null,
  { proposal, track, ballots }: Omit<PollView, 'electorate'>,
  { units, turnout, electorate }: Readonly<Record<'units' | 'turnout' | 'electorate', number>>,
): Omit<PollResult, keyof Interest> {
  const { yes, no, passed } = rule.call(
    (one, ...rest) => one.count(...rest),
    { proposal, track: { ...track, decides: [...track.decides] }, electorate: electorate / units, ballots },
    { cluster, person: null },
    0,
    keyOfName(proposal),
    expectTally,
  );
  return {
    outcome: hasQuorum(track, turnout, electorate) ? (passed ? 'passed' : 'rejected') : 'no quorum',
    yes,
    no,
    turnout: turnout / units,
    electorate: electorate / units,
  };
}

/** The private opinions of some operators on a yes/no proposal. */
export type Interest = Readonly<Record<'operators' | 'wantedBy' | 'utility', number>>;

interface Ranking {
  readonly operator: number;
  readonly votes: number;
  readonly ranking: readonly number[];
}

export class Poll {
  readonly setup: PollSetup;
  /** The operators who stand for election. Empty for a yes/no proposal. */
  readonly candidates: readonly number[];
  /** After the count, the delegated votes that exceeded the limit. */
  discarded = 0;
  /** After the count of an election, its valid ballots. Voters and candidates are operator numbers. */
  rankings: readonly Ranking[] = [];
  private readonly views = new Map<number, ResolvedProposal>();
  private readonly utilities = new Map<number, number>();
  /** Filled together with `utilities`. */
  private readonly supporters = new Set<number>();

  constructor(setup: PollSetup) {
    this.setup = setup;
    this.candidates = candidatesOf(setup.proposal);
  }

  private seenBy(operator: number): ResolvedProposal {
    const { proposal } = this.setup;
    if (!this.views.has(operator))
      this.views.set(operator, { ...proposal, appeal: proposal.appeal + this.setup.shiftOf(operator) });
    return this.views.get(operator)!;
  }

  /** Returns an operator's gain from the proposal. `for` and `against` set its sign, and `stake` scales it. */
  private utilityOf(operator: number): number {
    if (!this.utilities.has(operator)) {
      const { opinions } = this.setup;
      const proposal = this.seenBy(operator);
      const size =
        Math.abs(opinions.utilityOf(operator, proposal)) * (opinions.peopleOf(operator).stake ?? 1);
      if (opinions.wants(operator, proposal)) this.supporters.add(operator);
      this.utilities.set(operator, this.supporters.has(operator) ? size : -size);
    }
    return this.utilities.get(operator)!;
  }

  interestOf(operators: readonly number[]): Interest {
    const utility = sumOf(operators, (operator) => this.utilityOf(operator));
    const wantedBy = sumOf(operators, (operator) => Number(this.supporters.has(operator)));
    return { operators: operators.length, wantedBy, utility };
  }

  interestsByCluster(): Map<string, Interest> {
    const { cluster, represented } = this.setup;
    const groups = new Map<string, number[]>();
    for (const operator of represented) {
      const home = cluster ?? this.setup.subjectOf(operator).cluster!;
      if (!groups.has(home)) groups.set(home, []);
      groups.get(home)!.push(operator);
    }
    return new Map([...groups].map(([home, operators]) => [home, this.interestOf(operators)]));
  }

  /** Returns the utility by which a voter acts: its own, or the mean of its constituents. */
  private stakeOf(voter: number): number {
    const constituents = this.setup.constituentsOf(voter);
    return constituents === null
      ? this.utilityOf(voter)
      : this.interestOf(constituents).utility / constituents.length;
  }

  /** Returns the proposal with a voter's instruction from its constituents. A tie leaves the voter free. */
  private instruct(voter: number): ResolvedProposal {
    const proposal = this.seenBy(voter);
    const { operators, wantedBy } = this.interestOf(this.setup.constituentsOf(voter) ?? []);
    if (2 * wantedBy === operators) return proposal;
    return { ...proposal, wantedBy: [voter], unwantedBy: 2 * wantedBy > operators ? [] : [voter] };
  }

  /** Returns one paper per valid ballot, with delegated votes added. Its choice holds only the operator's number. */
  private weigh(): {
    /** The other fields count whole units, of which a vote has this many. */
    readonly units: number;
    readonly weightedBallots: WeightedBallot[];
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
    const written = electorate.map((operator) => opinions.peopleOf(operator).weight ?? 1);
    const units = written.every(Number.isInteger) ? 1 : WEIGHT_UNITS;
    const weights = written.map((weight) => Math.round(weight * units));
    const weightedBallots = weighBallots(electorate, ballots, delegations, weights, this.setup.delegateLimit);
    const turnout = sumOf(weightedBallots, ({ votes }) => votes);
    if (delegations.length > this.setup.delegateLimit) {
      const unlimited = weighBallots(electorate, ballots, delegations, weights, Infinity);
      this.discarded = (sumOf(unlimited, ({ votes }) => votes) - turnout) / units;
    }
    return { units, weightedBallots, turnout, electorate: sumOf(weights, (one) => one) };
  }

  /** Counts a yes/no proposal. `agenda` holds all yes/no polls that close in this month. */
  count(rule: Hook<'votingRules'>, agenda: readonly Poll[]): PollResult {
    const { opinions, proposal, track, represented } = this.setup;
    const { units, weightedBallots, turnout, electorate } = this.weigh();
    const key = keyOfName(proposal.name);
    const ballots = weightedBallots.map(({ choice: [operator], votes }) => {
      const controller = opinions.controllerOf(operator);
      const voter = {
        operator,
        proposal: proposal.name,
        vote: opinions.voteOf(operator, this.instruct(controller)),
        utility: this.stakeOf(controller),
        agenda: agenda.map((poll) => poll.stakeOf(controller)),
      };
      const ballot = rule.call(
        (one, ...rest) => one.ballot(...rest),
        voter,
        this.setup.subjectOf(operator),
        this.setup.keyOf(operator),
        key,
      );
      return { operator, weight: votes / units, ballot };
    });
    const poll = { proposal: proposal.name, track, ballots };
    return {
      ...countByRule(rule, this.setup.cluster, poll, { units, turnout, electorate }),
      ...this.interestOf(represented),
    };
  }

  /** Counts an election. As in the protocol, a candidate agrees to stand by casting a ballot. */
  countElection(): PollResult & Pick<ElectionBallots, 'weightedBallots' | 'stands'> {
    const { opinions, proposal, track } = this.setup;
    const { units, weightedBallots: cast, turnout, electorate } = this.weigh();
    const stands = this.candidates.map((candidate) => cast.some(({ choice }) => choice[0] === candidate));
    const weightedBallots = cast.map(({ choice, votes }) => ({
      choice: opinions.prefer(choice[0], proposal),
      votes,
    }));
    this.rankings = weightedBallots.map(({ choice, votes }, i) => ({
      operator: cast[i].choice[0],
      votes: votes / units,
      ranking: choice.map((place) => this.candidates[place]),
    }));
    const { outcome, yes, no } = countElection(electorate, track, { weightedBallots, stands });
    return {
      outcome: OUTCOMES[outcome] as VoteRecord['outcome'],
      yes: yes / units,
      no: no / units,
      turnout: turnout / units,
      electorate: electorate / units,
      operators: this.setup.electorate.length,
      wantedBy: null,
      utility: null,
      weightedBallots,
      stands,
    };
  }
}
