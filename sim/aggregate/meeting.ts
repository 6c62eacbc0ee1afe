/**
 * One month's meeting of a members' assembly. Its voters (member-roll.ts) compare each proposed tariff with the latest
 * adopted one (member-poll.ts), so rival tariffs meet in turn, and each winner faces the next.
 */
import type { Track } from '../../core/governance/documents/tracks.ts';
import { sumOf } from '../base/arithmetic.ts';
import type { ResolvedMemberAssembly } from '../scenario/aggregate/resolved-assembly.ts';
import type { ResolvedGovernance } from '../scenario/governance/resolved-governance.ts';
import type { Cluster } from './cluster.ts';
import { quintilesOfCohort } from './cohorts.ts';
import { MICROS, type RunContext } from './context.ts';
import { Hook } from './hook.ts';
import { countMembers, type MemberCount } from './member-poll.ts';
import { callRoll, type Roll } from './member-roll.ts';
import type { PollResult } from './poll.ts';
import type { AssemblyRecord } from './records.ts';
import { labelOfTariff } from './tariff-name.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import type { AggregateWarningKind } from './warning-kinds.ts';

/** A meeting that cuts the charges by more than this share gets a warning, if its members ignore the lost revenue. */
const LARGE_CUT = 0.1;

/** The members' month under one tariff, in micros and in the order of the roll. */
interface Prospects {
  readonly bills: Float64Array;
  readonly surpluses: Float64Array;
  readonly meanBill: number;
}

interface Motion {
  readonly proposal: string;
  readonly track: Track;
  readonly tariff: NamedTariff;
}

export class Meeting {
  private readonly context: RunContext;
  private readonly cluster: Cluster;
  private readonly governance: ResolvedGovernance;
  private readonly assembly: ResolvedMemberAssembly;
  private readonly roll: Roll;
  /** The latest tariff before the meeting. */
  private readonly opening: NamedTariff;
  private readonly prospects = new Map<NamedTariff, Prospects>();
  private readonly contests: {
    readonly motion: Motion;
    readonly rival: NamedTariff;
    readonly hasPassed: boolean;
  }[] = [];

  constructor(context: RunContext, cluster: Cluster, governance: ResolvedGovernance) {
    this.context = context;
    this.cluster = cluster;
    this.governance = governance;
    this.assembly = governance.memberAssembly!;
    this.roll = callRoll(context, cluster, this.assembly);
    this.opening = cluster.tariffs.latest;
  }

  /** Counts the vote on a tariff. `agenda` holds all of the meeting's tariffs. Returns null if there are no members. */
  vote(
    motion: Motion,
    agenda: readonly NamedTariff[],
    rule: Hook<'votingRules'>,
  ): { readonly result: PollResult; readonly members: AssemblyRecord[] } | null {
    if (this.roll.members.length === 0) return null;
    const rival = this.cluster.tariffs.latest;
    const gains = this.gainsFrom(motion.tariff, rival);
    const { result, byCohort, lostProxies } = this.count(motion, agenda, rule);
    this.contests.push({ motion, rival, hasPassed: result.outcome === 'passed' });
    if (result.outcome === 'no quorum')
      this.warn(
        'no-quorum',
        'turnout',
        `the vote on ${motion.proposal} missed the quorum, so ${labelOfTariff(rival.name)} stays whatever the members prefer; see governance.quorum`,
      );
    if (lostProxies > 0)
      this.warn(
        'lost-votes',
        'proxies',
        `${lostProxies} were lost in the vote on ${motion.proposal}, because no similar member voted, or those who did reached governance.delegateLimit`,
      );
    if (gains.every((gain) => gain === 0))
      this.warn(
        'no-effect',
        'abstentions',
        `no member gains or loses from ${motion.proposal}, so none votes for it`,
      );
    return { result, members: this.describe(motion, gains, byCohort) };
  }

  /** Warns if the meeting's result could mislead. */
  close(): void {
    const winner = this.cluster.tariffs.latest;
    if (winner === this.opening) return;
    const stronger = this.findStronger(winner);
    if (stronger !== undefined)
      this.warn(
        'order-of-votes',
        'order of votes',
        `the assembly adopted ${winner.name}, but ${labelOfTariff(stronger.name)} would beat it in a direct vote, so the result depends on the order of the proposals`,
      );
    const cut = 1 - this.prospectsUnder(winner).meanBill / this.prospectsUnder(this.opening).meanBill;
    if (cut > LARGE_CUT && !this.assembly.sharesRevenue)
      this.warn(
        'lost-revenue',
        'lost revenue',
        `${winner.name} cuts the charges by ${Math.round(100 * cut)} %, which the members ignore; with governance.assembly.sharesRevenue they expect to cover it`,
      );
  }

  /** Returns a tariff that lost before the winner was proposed, but would pass against it: a Condorcet cycle. */
  private findStronger(winner: NamedTariff): NamedTariff | undefined {
    const { contests } = this;
    const won = contests.findLastIndex(({ motion, hasPassed }) => hasPassed && motion.tariff === winner);
    const { motion, rival } = contests[won];
    const losers = contests.slice(0, won).map((one) => (one.hasPassed ? one.rival : one.motion.tariff));
    const agenda = contests.map((one) => one.motion.tariff);
    // A separate hook keeps these trial votes out of the state of an extension's rule.
    const rule = new Hook(this.context, 'votingRules', this.governance.rule ?? { name: 'majority' });
    return losers.find(
      (tariff) =>
        tariff !== rival &&
        this.count({ ...motion, tariff }, agenda.with(won, tariff), rule).result.outcome === 'passed',
    );
  }

  private warn(kind: AggregateWarningKind, subject: string, text: string): void {
    this.context.warn(kind, `${this.cluster.name}, ${subject}`, text);
  }

  private count(
    { proposal, track, tariff }: Motion,
    agenda: readonly NamedTariff[],
    rule: Hook<'votingRules'>,
  ): MemberCount {
    const rival = this.cluster.tariffs.latest;
    return countMembers({
      cluster: this.cluster.name,
      proposal,
      track,
      rule,
      delegateLimit: this.governance.delegateLimit,
      roll: this.roll,
      gains: this.gainsFrom(tariff, rival),
      // The built-in rule ignores the agenda, whose cost grows with the square of its length.
      agenda: rule.name === 'majority' ? [] : agenda.map((other) => this.gainsFrom(other, rival)),
    });
  }

  private prospectsUnder(tariff: NamedTariff): Prospects {
    const known = this.prospects.get(tariff);
    if (known !== undefined) return known;
    const { length } = this.roll.members;
    const bills = new Float64Array(length);
    const surpluses = new Float64Array(length);
    let place = 0;
    this.cluster.subscribers.forecastEach(tariff, (billMicros, value) => {
      bills[place] = billMicros;
      surpluses[place++] = value * MICROS - billMicros;
    });
    const prospects = { bills, surpluses, meanBill: bills.reduce((sum, bill) => sum + bill, 0) / length };
    this.prospects.set(tariff, prospects);
    return prospects;
  }

  /** Returns each member's monthly gain in whole micros, so that a floating-point error cannot decide a vote. */
  private gainsFrom(tariff: NamedTariff, rival: NamedTariff): Float64Array {
    const before = this.prospectsUnder(rival);
    const after = this.prospectsUnder(tariff);
    const dividend = this.assembly.sharesRevenue ? after.meanBill - before.meanBill : 0;
    return after.surpluses.map((surplus, i) => Math.round(surplus - before.surpluses[i] + dividend));
  }

  private describe(
    { proposal, tariff }: Motion,
    gains: Float64Array,
    byCohort: MemberCount['byCohort'],
  ): AssemblyRecord[] {
    const { members } = this.roll;
    const rival = this.cluster.tariffs.latest;
    const cohorts = [...byCohort.keys()].sort((a, b) => a - b);
    const placesByCohort = new Map(cohorts.map((cohort) => [cohort, [] as number[]]));
    members.forEach(({ cohort }, place) => placesByCohort.get(cohort)!.push(place));
    return [...placesByCohort].map(([cohort, places]) => {
      const total = (micros: Float64Array): number => sumOf(places, (place) => micros[place]) / MICROS;
      const { yes, no, abstain, indirect } = byCohort.get(cohort)!;
      return Object.freeze({
        month: this.context.month + 1,
        cluster: this.cluster.name,
        proposal,
        rival: rival.name,
        group: members[places[0]].group,
        ...quintilesOfCohort(cohort),
        members: places.length,
        billsBefore: total(this.prospectsUnder(rival).bills),
        billsAfter: total(this.prospectsUnder(tariff).bills),
        gain: total(gains),
        gainers: sumOf(places, (place) => Number(gains[place] > 0)),
        losers: sumOf(places, (place) => Number(gains[place] < 0)),
        yes,
        no,
        abstained: abstain,
        indirect,
      });
    });
  }
}
