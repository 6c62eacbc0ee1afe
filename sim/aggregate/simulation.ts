/**
 * Aggregate mode steps through months instead of messages. In each month the voting bodies decide (voting-body.ts), the
 * subscribers choose their use (subscribers.ts), a queueing model serves it (serving.ts), and the clusters bill, spend
 * and decide whether to invest, sell, close or leave (cluster.ts). Bills, bookings, arrears, tallies and elections
 * come from the protocol's functions in core/.
 */
import { Digest } from '../../core/kernel/digest.ts';
import { VERSION } from '../../core/node/version.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Measurement } from '../record/measurement.ts';
import { hasMemberAssembly } from './assembly-input.ts';
import { Cluster } from './cluster.ts';
import { MICROS, RunContext } from './context.ts';
import { judgeSuccessRates } from './expectations.ts';
import { listInputWarnings } from './input-warnings.ts';
import type { EqualRevenueRecord } from './equal-revenue.ts';
import { Outages } from './fleet.ts';
import { Hook } from './hook.ts';
import { measureAggregate } from './measurements.ts';
import type { ClusterEvent, IncomeRecord, MonthRecord, OutageRecord, RunRecords } from './records.ts';
import { serveMonth, type Period } from './serving.ts';
import { listTariffChoices, type TariffChoice } from './tariff-choices.ts';
import { findLostMoney } from './conservation.ts';
import { listEvents } from './events.ts';
import { PeerAccount } from './peer-account.ts';
import { VotingBody, type DecidedProposal } from './voting-body.ts';
import { withFreshExtensions } from '../extensions/registry.ts';
import { hasElection } from '../scenario/governance/election-input.ts';
import { upgradeScenario } from '../../migrations/results/scenarios.ts';
import { withholdPass, type Warning } from '../base/warnings.ts';
import { listEstimateWarnings } from '../scenario/models/profile-warnings.ts';
import { warningOf } from './warning-kinds.ts';

/** The result of an aggregate run. Apart from the records, a run folder stores it as summary.json. */
export interface AggregateResult extends RunRecords {
  readonly fidelity: 'aggregate';
  readonly scenario: string;
  readonly seed: number;
  readonly version: string;
  readonly digest: string;
  /** `violated` if an invariant or an expectation failed, and `unknown` if the run stopped early or is invalid. */
  readonly verdict: 'pass' | 'violated' | 'unknown';
  readonly reasons: readonly string[];
  /** The number of failed checks of invariants. A missed expectation is none. Absent if the run did not record it. */
  readonly violations?: number;
  /** Input that had no effect, and planned events that did not happen, each as `subject: text`. */
  readonly warnings: readonly string[];
  /** The same warnings, each with its type and kind. */
  readonly typedWarnings?: readonly Warning[];
  /** The clusters' turning points, by month. */
  readonly events: readonly ClusterEvent[];
  /** The outages of gateways, index nodes and links, by cluster. Absent if there are none. */
  readonly outages?: readonly OutageRecord[];
  /** The prices found for tariffs with `equalRevenue`. Absent if there are none. */
  readonly equalRevenue?: readonly EqualRevenueRecord[];
  /** The sources of the incomes, for each cluster that has people. Absent if the run did not record them. */
  readonly incomes?: readonly IncomeRecord[];
  /** The tariffs of each cluster that has more than one, compared with today's. Absent if no cluster has. */
  readonly tariffChoices?: readonly TariffChoice[];
  readonly simulatedUs: number;
  readonly currency: string;
  readonly measurements: readonly Measurement[];
}

const expectViolation = (result: unknown): string | null =>
  ['undefined', 'boolean', 'string'].includes(typeof result)
    ? null
    : 'true, false or a description of the violation';

/** Creates the voting bodies of all clusters, then those of the regions and the council. */
function createBodies(context: RunContext, clusters: readonly Cluster[]): VotingBody[] {
  const { scenario } = context;
  const bodies: VotingBody[] = [];
  scenario.clusters.forEach(({ name, governance, operators }, i) => {
    if (governance === undefined) return;
    const members = Array.from({ length: operators?.count ?? 1 }, (_, at) => ({
      cluster: name,
      number: at + 1,
    }));
    bodies.push(
      new VotingBody(context, { ...governance, name, scope: '', members }, clusters[i], clusters, bodies),
    );
  });
  for (const assembly of scenario.assemblies ?? [])
    bodies.push(new VotingBody(context, assembly, null, clusters, bodies));
  return bodies;
}

/** An aggregate run that advances one month at a time. */
export class AggregateSimulation {
  /** @internal */
  readonly context: RunContext;
  /** @internal */
  readonly clusters: readonly Cluster[];
  /** @internal */
  readonly outages: Outages;
  /** @internal The periods and the decisions of the last completed month. */
  last: { readonly periods: readonly Period[]; readonly decided: readonly DecidedProposal[] } = {
    periods: [],
    decided: [],
  };
  private readonly bodies: readonly VotingBody[];
  private readonly invariants: readonly Hook<'aggregateInvariants'>[];
  private readonly months: MonthRecord[] = [];
  private readonly periods: Period[] = [];
  private readonly decided: DecidedProposal[] = [];
  private readonly violations: string[] = [];
  private hasOverflowed = false;

  constructor(scenario: ResolvedScenario) {
    scenario = withFreshExtensions(upgradeScenario(scenario));
    const context = (this.context = new RunContext(scenario));
    this.clusters = scenario.clusters.map((cluster) => new Cluster(context, cluster));
    for (const peering of scenario.peerings) {
      const [one, other] = peering.between.map((side) => this.clusters.find(({ name }) => name === side)!);
      one.peers.push(new PeerAccount(context, peering, one, other));
      other.peers.push(new PeerAccount(context, peering, other, one));
    }
    this.outages = new Outages(scenario.faults);
    this.bodies = createBodies(context, this.clusters);
    this.invariants = context.settings.invariants.map((use) => new Hook(context, 'aggregateInvariants', use));
  }

  /** The number of completed months. */
  get month(): number {
    return this.context.month;
  }

  /** The run ends after its last month, or after a month with a violation. */
  get isDone(): boolean {
    return this.month >= this.context.settings.months || this.violations.length > 0 || this.hasOverflowed;
  }

  /** Simulates the next month, and returns its record for each cluster. */
  step(): MonthRecord[] {
    if (this.isDone) throw new RangeError('the run has ended');
    const { context, clusters } = this;
    const before =
      this.month === 0
        ? clusters.map(({ economy }) => ({ cash: (economy.cashMicros ?? 0) / MICROS }))
        : this.months.slice(-clusters.length);
    for (const cluster of clusters) cluster.adoptWithoutVote();
    const decided = this.bodies.flatMap((body) => body.decideMonth());
    for (const cluster of clusters) cluster.beginMonth();
    this.last = { periods: serveMonth(context, clusters, this.outages), decided };
    for (const period of this.last.periods) this.periods.push(period);
    for (const cluster of clusters) {
      const imbalance = cluster.settle();
      if (cluster.hasExactBooks) this.note('books-balance', cluster, imbalance);
      else this.hasOverflowed = true;
    }
    this.transfer();
    // Counted before any cluster acts, so that the order of the clusters does not decide which ones may leave.
    const members = clusters.filter(({ status }) => status === 'member').length;
    const records = clusters.map((cluster) => {
      cluster.act(members === 1);
      const record = cluster.endMonth();
      for (const invariant of this.invariants) {
        const found = invariant.callFor(
          cluster.name,
          (one, ...rest) => one.check(...rest),
          cluster.months,
          expectViolation,
        );
        if (found === false)
          this.note(invariant.name, cluster, invariant.definition.statement ?? 'it does not hold');
        else if (typeof found === 'string') this.note(invariant.name, cluster, found);
      }
      return record;
    });
    for (const violation of findLostMoney(before, records))
      this.note('money-conserved', { name: 'the federation' }, violation);
    for (const one of decided) this.decided.push(one);
    this.months.push(...records);
    context.month++;
    return records;
  }

  /** Settles the peerings, and then covers deficits from the levy funds. */
  private transfer(): void {
    const { clusters } = this;
    for (const cluster of clusters) cluster.payPeers();
    for (const giver of clusters) {
      if (giver.treasury.levyFundMicros === 0) continue;
      const needy = clusters.filter(
        (other) => other.treasury.cashMicros < 0 && giver.cooperatesWith(other, this.context.endUs - 1),
      );
      giver.treasury.shareLevy(needy.map(({ treasury }) => treasury));
    }
  }

  private note(invariant: string, { name }: Pick<Cluster, 'name'>, violation: string | null): void {
    if (violation !== null)
      this.violations.push(`${invariant} in ${name}, month ${this.month + 1}: ${violation}`);
  }

  private judge(warnings: readonly Warning[]): Pick<AggregateResult, 'verdict' | 'reasons'> {
    const { scenario, settings } = this.context;
    if (this.violations.length > 0) return { verdict: 'violated', reasons: [...this.violations] };
    if (this.hasOverflowed) return { verdict: 'unknown', reasons: [this.describeOverflow()] };
    if (this.month < settings.months)
      return {
        verdict: 'unknown',
        reasons: [`the run stopped after ${this.month} of ${settings.months} months`],
      };
    // Invalid figures can neither meet nor miss an expectation.
    const validity = withholdPass<'pass'>({ verdict: 'pass', reasons: [] }, warnings);
    if (validity.verdict !== 'pass') return validity;
    const { misses, gaps } = judgeSuccessRates(scenario, this.periods, this.outages);
    if (misses.length > 0) return { verdict: 'violated', reasons: misses };
    return { verdict: gaps.length > 0 ? 'unknown' : 'pass', reasons: gaps };
  }

  private describeOverflow(): string {
    return `in month ${this.month}, an amount exceeded 9 billion ${this.context.settings.currency}, the limit of exact arithmetic; use a larger currency unit`;
  }

  private listWarnings({ votes }: RunRecords): Warning[] {
    const { context, clusters, bodies } = this;
    const { scenario } = context;
    const unpriced = clusters.flatMap((cluster) => cluster.equalRevenue.listUnpriced());
    const uncounted = votes
      .filter(({ outcome }) => outcome === 'not counted')
      .map(({ body, proposal, note }) => `${body}, ${proposal}: ${note}`);
    const untriggered = bodies.flatMap(({ name, agenda }) =>
      agenda.untriggered.map(
        (one) => `${name}, ${one}: this proposal was never made, because its condition never held`,
      ),
    );
    return [
      ...(this.hasOverflowed ? [warningOf('overflow', this.describeOverflow())] : []),
      ...listEstimateWarnings(scenario),
      ...listInputWarnings(scenario),
      ...context.warnings.values(),
      ...unpriced.map((text) => warningOf('no-effect', text)),
      ...[...uncounted, ...untriggered].map((text) => warningOf('not-decided', text)),
    ];
  }

  /** Returns the results of the months so far. */
  result(): AggregateResult {
    const { context, clusters, bodies, violations } = this;
    const { scenario, settings } = context;
    const people = clusters.map(({ subscribers }) => subscribers.report());
    const records: RunRecords = {
      months: [...this.months],
      votes: [...this.decided.map(({ record }) => record), ...bodies.flatMap(({ undecided }) => undecided)],
      quintiles: people.flatMap(({ quintiles }) => quintiles),
      cohorts: people.flatMap(({ cohorts }) => cohorts),
      ...(hasMemberAssembly(scenario)
        ? { assembly: this.decided.flatMap(({ members = [] }) => members) }
        : {}),
      ...(hasElection(scenario) ? { ballots: this.decided.flatMap(({ ballots = [] }) => ballots) } : {}),
    };
    const digest = new Digest().text(JSON.stringify(records));
    for (const { subscribers } of clusters) subscribers.addTo(digest);
    const equalRevenue = clusters.flatMap((cluster) => cluster.equalRevenue.records);
    const outages = clusters.flatMap((cluster) => cluster.outages);
    const tariffChoices = listTariffChoices(context, clusters, this.decided);
    const warnings = this.listWarnings(records);
    return {
      fidelity: 'aggregate',
      scenario: scenario.name,
      seed: scenario.seed,
      version: VERSION,
      digest: digest.hex(),
      ...this.judge(warnings),
      warnings: warnings.map(({ text }) => text),
      typedWarnings: warnings,
      violations: violations.length,
      events: clusters.flatMap(({ months }) => listEvents(months)).sort((a, b) => a.month - b.month),
      ...(outages.length === 0 ? {} : { outages }),
      ...(equalRevenue.length === 0 ? {} : { equalRevenue }),
      incomes: clusters.map(({ subscribers }) => subscribers.incomes).filter((one) => one.people > 0),
      ...(tariffChoices.length === 0 ? {} : { tariffChoices }),
      simulatedUs: Math.min(context.nowUs, scenario.durationUs),
      currency: settings.currency,
      measurements: [
        ...measureAggregate(context, records, this.decided),
        ...clusters.flatMap((one) => one.equalRevenue.measure(clusters.length > 1 ? `${one.name}: ` : '')),
      ],
      ...records,
    };
  }
}

/** Runs a scenario that has `fidelity: aggregate`. With `untilUs`, it stops after the month that contains that time. */
export function simulateAggregate(scenario: ResolvedScenario, untilUs = Infinity): AggregateResult {
  const simulation = new AggregateSimulation(scenario);
  while (!simulation.isDone && simulation.context.nowUs < untilUs) simulation.step();
  return simulation.result();
}
