import { delegateLimit } from '../../core/governance/voting/delegation.ts';
import { TRANSFERABLE } from '../../core/governance/voting/seats.ts';
import { regionsOf, SEATS_OF_REGION } from '../../core/governance/rules/scopes.ts';
import { changeTrack, type Track } from '../../core/governance/documents/tracks.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { createRoots, drawKeyed, keyOfName } from '../engine/seeds.ts';
import { expectNumber } from '../extensions/guard.ts';
import { Opinions } from '../people/governance/opinions.ts';
import type {
  ResolvedAssembly,
  ResolvedChange,
  ResolvedGovernance,
} from '../scenario/governance/resolved-governance.ts';
import { NO_EFFECT } from '../scenario/governance/idle-decisions.ts';
import { candidatesOf } from '../people/governance/slates.ts';
import { ALL_PEERS } from '../scenario/aggregate/resolved-aggregate.ts';
import { isForMembers } from '../scenario/aggregate/resolved-assembly.ts';
import { Agenda, warnOfPriceCut, type Submission } from './agenda.ts';
import type { Cluster } from './cluster.ts';
import type { RunContext } from './context.ts';
import { CouncilSeats, describeSeatChanges, type SeatChanges } from './council-seats.ts';
import { Effects } from './effects.ts';
import { Outages } from './fleet.ts';
import { forecastTariff, NO_CHANGE, type Forecast } from './forecast.ts';
import { Hook, type Subject } from './hook.ts';
import { Meeting } from './meeting.ts';
import { Poll, type Interest, type PollResult } from './poll.ts';
import type { AssemblyRecord, RankedBallotRecord, VoteRecord } from './records.ts';
import { experienceOf, netLevyOf } from '../extensions/built-in-aggregate.ts';
import { scalePrices, type NamedTariff } from './tariff-schedule.ts';

/** The number of months behind the `experience` of voter behaviours. */
const MEMORY = 12;
const NOT_COUNTED: PollResult = {
  outcome: 'not counted',
  yes: 0,
  no: 0,
  turnout: 0,
  electorate: 0,
  operators: 0,
  wantedBy: null,
  utility: null,
};
const expectShift = expectNumber();

interface OpenVote {
  readonly submission: Submission;
  readonly track: Track;
  readonly closesUs: number;
  readonly recent: number;
}

/** A count together with the proposal that it decided. */
export interface DecidedProposal {
  readonly record: VoteRecord;
  readonly proposal: Submission;
  readonly track: Track;
  /** The proposed tariff, or null. */
  readonly tariff: NamedTariff | null;
  /** The opinions of each cluster's operators. Empty unless a yes/no proposal was counted. */
  readonly interests: ReadonlyMap<string, Interest>;
  /** Set if a members' assembly voted instead of the operators. */
  readonly members?: readonly AssemblyRecord[];
  /** Empty or absent unless an election was counted. */
  readonly ballots?: readonly RankedBallotRecord[];
}

type Enactment = Pick<VoteRecord, 'note'> & SeatChanges;

/** The operators of a cluster, a region or the council. Their opinions are the same samples as at the message level. */
export class VotingBody {
  readonly name: string;
  readonly governance: ResolvedGovernance;
  readonly agenda: Agenda;
  private readonly context: RunContext;
  private readonly assembly: ResolvedAssembly;
  /** Null for a region or the council. */
  private readonly cluster: Cluster | null;
  /** The cluster of each founder or candidate. */
  private readonly homes: readonly Cluster[];
  private readonly bodies: readonly VotingBody[];
  private readonly effects: Effects;
  private readonly opinions: Opinions;
  private readonly rule: Hook<'votingRules'>;
  private readonly outages: Outages;
  private readonly seats = new CouncilSeats();
  private readonly submittedUs: number[] = [];
  private open: OpenVote[] = [];

  constructor(
    context: RunContext,
    assembly: ResolvedAssembly,
    cluster: Cluster | null,
    clusters: readonly Cluster[],
    bodies: readonly VotingBody[],
  ) {
    this.name = assembly.name;
    this.governance = assembly;
    this.agenda = new Agenda(assembly.proposals);
    this.context = context;
    this.assembly = assembly;
    this.cluster = cluster;
    this.homes = assembly.members.map((member) => clusters.find(({ name }) => name === member.cluster)!);
    this.bodies = bodies;
    this.outages = new Outages(context.scenario.faults);
    this.effects = cluster?.effects ?? new Effects();
    this.opinions = new Opinions(createRoots(context.scenario.seed).users, this, context);
    this.rule = new Hook(context, 'votingRules', assembly.rule ?? { name: 'majority' });
  }

  nameOf(operator: number): string {
    const { cluster, number } = this.assembly.members[operator - 1] ?? {
      cluster: this.name,
      number: operator,
    };
    return `operator ${number} of ${cluster}`;
  }

  get month(): number {
    return this.context.month + 1;
  }

  experienceOf(operator: number): Readonly<Record<string, number>> {
    return experienceOf(this.homeOf(operator).months.slice(-MEMORY));
  }

  private homeOf(operator: number): Cluster {
    return this.homes[operator - 1] ?? this.homes[0];
  }

  /** A cluster that has left still governs itself, but has no part in its region or the council. */
  private includes({ name, status }: Cluster): boolean {
    if (this.assembly.council?.clusters.includes(name) === false) return false;
    return this.cluster === null ? status === 'member' : status !== 'insolvent';
  }

  /** Submits this month's proposals, and decides those whose voting period ends in this month. */
  decideMonth(): DecidedProposal[] {
    const { context } = this;
    const clusters = [...new Set(this.homes)].filter((home) => this.includes(home));
    for (const submission of clusters.length === 0 ? [] : this.agenda.submit(context, clusters)) {
      if (isExit(submission) && this.cluster?.treasury.paysLevy === false) continue;
      const { atUs } = submission;
      const track = this.trackAt(submission.track, atUs);
      const recent = this.submittedUs.filter((us) => atUs < us + track.ballotUs).length;
      this.open.push({ submission, track, closesUs: atUs + track.discussionUs + track.ballotUs, recent });
      if (!isForMembers(this.governance, submission)) this.submittedUs.push(atUs);
    }
    const endUs = Math.min(context.endUs, context.scenario.durationUs);
    const closing = this.open
      .filter(({ closesUs }) => closesUs < endUs)
      .sort((a, b) => a.closesUs - b.closesUs);
    this.open = this.open.filter(({ closesUs }) => closesUs >= endUs);
    const forMembers = closing.filter(({ submission }) => isForMembers(this.governance, submission));
    const forOperators = closing.filter((vote) => !forMembers.includes(vote));
    return [...this.askOperators(forOperators), ...this.askMembers(forMembers)];
  }

  private askMembers(closing: readonly OpenVote[]): DecidedProposal[] {
    if (closing.length === 0) return [];
    const meeting = new Meeting(this.context, this.cluster!, this.governance);
    const agenda = closing.map(({ submission }) => this.tariffOf(submission)!);
    const decided = closing.map((vote, i): DecidedProposal => {
      const { submission, track, closesUs } = vote;
      // `prices` multiplies the latest tariff, which an earlier vote of this meeting may have changed.
      const tariff = (agenda[i] = this.tariffOf(submission)!);
      const count = meeting.vote({ proposal: submission.name, track, tariff }, agenda, this.rule);
      const { result = NOT_COUNTED, members = [] } = count ?? {};
      warnOfPriceCut(this.context, this.name, submission);
      const effect =
        result.outcome === 'passed' ? this.enact(vote, closesUs + track.timelockUs, tariff).note : '';
      const record = this.recordOf(vote, result, count === null ? 'the assembly has no members' : effect);
      return { record, proposal: submission, track, tariff, interests: new Map(), members };
    });
    meeting.close();
    return decided;
  }

  private askOperators(closing: readonly OpenVote[]): DecidedProposal[] {
    const polls = closing.map((vote) => this.pollOf(vote));
    const forecastFrom = this.cluster?.tariffs.latest;
    return closing.map((vote, i) => {
      // An earlier decision of this month may have changed the electorate or the tariff.
      const isCurrent =
        forecastFrom === this.cluster?.tariffs.latest &&
        String(polls[i].setup.electorate) === String(this.present(this.electorateAt(vote.closesUs)));
      const poll = isCurrent ? polls[i] : this.pollOf(vote);
      const agenda = polls.with(i, poll).filter(({ candidates }) => candidates.length === 0);
      const tariff = this.tariffOf(vote.submission);
      const record = this.decide(vote, poll, agenda);
      const interests = record.utility === null ? new Map<string, Interest>() : poll.interestsByCluster();
      const ballots = this.listBallots(record, poll);
      return { record, proposal: vote.submission, track: vote.track, tariff, interests, ballots };
    });
  }

  private listBallots({ month, body, proposal }: VoteRecord, { rankings }: Poll): RankedBallotRecord[] {
    return rankings.map(({ operator, votes, ranking }) =>
      Object.freeze({
        month,
        body,
        proposal,
        operator: this.nameOf(operator),
        votes,
        ranking: ranking.map((one) => this.nameOf(one)),
      }),
    );
  }

  private present(operators: readonly number[]): number[] {
    return operators.filter((operator) => this.includes(this.homeOf(operator)));
  }

  /** The proposals whose voting period has not ended. */
  get undecided(): VoteRecord[] {
    return this.open.map((vote) => this.recordOf(vote, NOT_COUNTED, 'the run ends before voting closes'));
  }

  private recordOf({ submission, closesUs }: OpenVote, result: PollResult, note: string): VoteRecord {
    const month = this.context.monthAt(closesUs) + 1;
    const candidates = candidatesOf(submission).map((operator) => this.nameOf(operator));
    return Object.freeze({
      month,
      body: this.name,
      proposal: submission.name,
      track: submission.track,
      ...result,
      note,
      ...(candidates.length > 0 && { candidates }),
    });
  }

  private trackAt(name: string, us: number): Track {
    let track = this.governance.tracks.find((one) => one.name === name)!;
    for (const change of this.effects.at(us, 'track')) {
      const [changed, field] = change.name.split('.');
      if (changed === name) track = changeTrack(track, field, change.value!) ?? track;
    }
    return track;
  }

  private electorateAt(us: number): number[] {
    const everyone = this.assembly.members.map((_, i) => i + 1);
    // An appointed council lists its seat holders first.
    if (this.assembly.council !== undefined) return everyone.slice(0, this.assembly.council.clusters.length);
    if (this.assembly.scope.startsWith('council ')) {
      // A seat without an elected holder belongs to its founder.
      const holders = regionsOf(this.assembly.scope).flatMap(
        (region) =>
          this.bodies.find(({ name }) => name === `region ${region}`)?.seats.holdersAt(us) ??
          new Array<null>(SEATS_OF_REGION).fill(null),
      );
      const numberOf = (holder: string | null, seat: number): number =>
        holder === null ? seat + 1 : everyone.find((number) => this.nameOf(number) === holder)!;
      return [...new Set(holders.map(numberOf))];
    }
    const operators = new Set(everyone);
    for (const { what, operator } of this.effects.at(us, 'admit-operator', 'remove-operator'))
      if (what === 'admit-operator') operators.add(operator!);
      else operators.delete(operator!);
    return [...operators];
  }

  private pollOf({ submission, track, closesUs, recent }: OpenVote): Poll {
    const { context } = this;
    const keyOf = (operator: number): number => keyOfName(this.nameOf(operator));
    const subjectOf = (operator: number): Subject => ({
      cluster: this.homeOf(operator).name,
      person: this.nameOf(operator),
    });
    const key = keyOfName(submission.name);
    let forecast: Forecast | undefined;
    const shiftOf = (operator: number): number => {
      forecast ??= this.forecast(submission);
      const view = { operator, proposal: submission.name, months: this.homeOf(operator).months, ...forecast };
      return context.opinion.call(
        (one, ...rest) => one.shift(...rest),
        view,
        subjectOf(operator),
        keyOf(operator),
        key,
        expectShift,
      );
    };
    const electorate = this.present(this.electorateAt(closesUs));
    const isCouncil = this.assembly.scope.startsWith('council ');
    const represented = isCouncil ? this.present(this.homes.map((_, i) => i + 1)) : electorate;
    const { mandate = 'free' } = context.settings;
    const placeOf = (operator: number): string =>
      this.homeOf(operator)[mandate === 'region' ? 'region' : 'name'];
    const constituentsOf = (voter: number): number[] | null =>
      isCouncil && mandate !== 'free' && represented.includes(voter)
        ? represented.filter((one) => placeOf(one) === placeOf(voter))
        : null;
    return new Poll({
      opinions: this.opinions,
      proposal: submission,
      track,
      electorate,
      represented,
      constituentsOf,
      recent,
      delegateLimit: this.governance.delegateLimit ?? delegateLimit(electorate.length),
      cluster: this.cluster?.name ?? null,
      subjectOf,
      keyOf,
      shiftOf,
    });
  }

  /** Returns the tariff that a proposal would adopt, with its earliest start, or null. */
  private tariffOf({ changes, name }: Submission): (NamedTariff & { readonly fromUs: number }) | null {
    const change = changes.find(({ what }) => what === 'tariff');
    if (change === undefined || this.cluster === null) return null;
    const { economy, tariffs, equalRevenue } = this.cluster;
    if (change.name === '') return { ...scalePrices(tariffs.latest, change.value!, name), fromUs: 0 };
    return equalRevenue.price(economy.tariffs.find((one) => one.name === change.name)!);
  }

  private forecast(submission: Submission): Forecast {
    const proposed = this.tariffOf(submission);
    const forecast = proposed === null ? NO_CHANGE : forecastTariff(this.cluster!, proposed);
    if (!isExit(submission) || this.cluster === null) return forecast;
    return { ...forecast, levyChange: -netLevyOf(this.cluster.months.slice(-MEMORY)) };
  }

  private decide(vote: OpenVote, poll: Poll, agenda: readonly Poll[]): VoteRecord {
    const { submission, track, closesUs } = vote;
    if (!poll.setup.electorate.includes(submission.by))
      return this.recordOf(vote, NOT_COUNTED, `its author, operator ${submission.by}, has no vote`);
    const fromUs = closesUs + track.timelockUs;
    if (poll.candidates.length > 0) return this.elect(vote, poll, fromUs);
    const result = poll.count(this.rule, agenda);
    this.warnOfCount(vote, poll);
    this.warnOfSeats(poll);
    warnOfPriceCut(this.context, this.name, submission);
    if (result.outcome !== 'passed') return this.recordOf(vote, result, '');
    const { note, ...seats } = this.enact(vote, fromUs);
    return this.recordOf(vote, { ...result, ...seats }, note);
  }

  /** Weights and cluster mandates apply per seat, so they mislead if clusters hold different numbers of seats. */
  private warnOfSeats({ setup: { electorate, represented } }: Poll): void {
    const { context, assembly } = this;
    if (!assembly.scope.startsWith('council ')) return;
    const isWeighted = assembly.people.some(({ weight = 1 }) => weight !== 1);
    if (!isWeighted && context.settings.mandate !== 'cluster') return;
    const clusters = [...new Set(represented.map((operator) => this.homeOf(operator)))];
    const seats = clusters.map((home) => electorate.filter((one) => this.homeOf(one) === home).length);
    if (new Set(seats).size === 1) return;
    const unusual = clusters.flatMap(({ name }, i) => (seats[i] === 1 ? [] : `${name} has ${seats[i]}`));
    context.warn(
      'council-seats',
      `${this.name}, seats`,
      `clusters hold unequal numbers of seats (${unusual.join(', ')}), because each region has ${SEATS_OF_REGION}; weights and mandates apply per seat, so a cluster without one has no vote; governance.council.seats gives each cluster one`,
    );
  }

  private warnOfCount({ submission, closesUs }: OpenVote, { discarded, setup }: Poll): void {
    const { context, name, homes } = this;
    if (discarded > 0)
      context.warn(
        'lost-votes',
        `${name}, delegation`,
        `the limit of ${setup.delegateLimit} per delegate discarded ${Number(discarded.toFixed(2))} of the delegated votes on ${submission.name}; governance.delegateLimit changes it`,
      );
    const { tellers: validators } = this.governance;
    const clusters = [...new Set(homes.map((home) => home.name))];
    if (this.outages.blocksConsensus(validators, clusters, closesUs - 1, closesUs))
      context.warn(
        'vote-blocked',
        `${name}, consensus`,
        `a fault blocks the validators when the ballot on ${submission.name} closes, and aggregate mode cannot model the delay; move the proposal or the fault, or choose other "tellers"`,
      );
    else if (this.outages.blocksConsensus(validators, clusters, submission.atUs, closesUs))
      context.warn(
        'vote-timing',
        `${name}, validators`,
        `a fault blocks them during the vote on ${submission.name}; it ends before the ballot closes, so the vote is assumed to be counted on time`,
      );
  }

  private elect(vote: OpenVote, poll: Poll, fromUs: number): VoteRecord {
    const { weightedBallots, stands, ...result } = poll.countElection();
    this.warnOfCount(vote, poll);
    if (result.outcome !== 'passed') return this.recordOf(vote, result, '');
    const method = this.effects.valueAt(fromUs, 'election', 'method') ?? TRANSFERABLE;
    const returns = {
      weightedBallots,
      stands,
      candidates: poll.candidates.map((operator) => this.nameOf(operator)),
      rules: { method, seatsOfController: SEATS_OF_REGION },
      lot: drawKeyed(
        createRoots(this.context.scenario.seed).users,
        keyOfName(this.name),
        keyOfName(vote.submission.name),
      ),
    };
    const seats = this.seats.fill(returns, fromUs, lifetimeOf(vote.track));
    if (seats.elected?.length === 0) this.warnOfNoEffect(vote.submission, 'the election filled no seat');
    return this.recordOf(vote, { ...result, ...seats }, describeSeatChanges(seats));
  }

  private warnOfNoEffect({ plannedAs }: Submission, cause: string): string {
    this.context.warn('no-effect', `${this.name}, ${plannedAs}`, NO_EFFECT + cause);
    return NO_EFFECT + cause;
  }

  /** Returns the reason why a passed change finds nothing to act on, or null. */
  private explainIdle({ what, name, operator }: ResolvedChange, us: number): string | null {
    const [first, second] = name.split('.');
    if (what.endsWith('-operator') && this.assembly.scope.startsWith('council '))
      return "aggregate mode takes a council's members from its seats";
    if (what === 'remove-operator' && !this.electorateAt(us).includes(operator!))
      return `operator ${operator} has no vote`;
    if (what === 'confirm' && !this.effects.isTemporary(us, name))
      return `${name} is not a temporary decision in force`;
    if (what === 'recall' && this.seats.holdersAt(us)[Number(second) - 1] === null)
      return `seat ${second} has no elected holder`;
    const isUnknown = what === 'track' && !this.governance.tracks.some((one) => one.name === first);
    return isUnknown ? `there is no track ${first}` : null;
  }

  /** Applies a passed proposal, and returns its effect. */
  private enact(
    { submission, track }: OpenVote,
    fromUs: number,
    tariff = this.tariffOf(submission),
  ): Enactment {
    const notes: string[] = [];
    let seats: SeatChanges = {};
    for (const change of submission.changes) {
      const cause = this.explainIdle(change, fromUs);
      if (cause !== null) notes.push(this.warnOfNoEffect(submission, cause));
      const startUs = fromUs + (change.what === 'admit-operator' ? track.probationUs : 0);
      this.effects.add({
        change,
        proposal: submission.plannedAs,
        fromUs: startUs,
        untilUs: fromUs + lifetimeOf(track),
      });
      if (change.what !== 'recall') continue;
      seats = this.seats.recall(Number(change.name.split('.')[1]), fromUs);
      notes.push(describeSeatChanges(seats));
    }
    if (tariff !== null) {
      const council = this.bodies.find(({ name, cluster }) => name === 'council' && cluster === null);
      const limits = council?.includes(this.cluster!) ? council.effects : null;
      const parameters = this.cluster!.parametersAt(fromUs, limits);
      const startUs = Math.max(tariff.fromUs, fromUs + parameters.tariffNoticeUs);
      notes.push(this.cluster!.adoptTariff(tariff, startUs, parameters, submission.plannedAs));
    }
    return { note: notes.join('; '), ...seats };
  }
}

function isExit({ changes }: Submission): boolean {
  return changes.some(({ what, name }) => what === 'peering' && name === ALL_PEERS);
}

function lifetimeOf({ lastsUs }: Track): number {
  return lastsUs === NEVER_US ? Infinity : lastsUs;
}
