import { keyOfName } from '../engine/seeds.ts';
import { expectMetric, metricValueOf } from '../extensions/measure.ts';
import { count, fromExtension, mean, proportion, type Measurement } from '../record/measurement.ts';
import { measureSeats, measureVotes } from '../record/vote-measurements.ts';
import type { ResolvedScenario, ResolvedWorkload } from '../scenario/resolved.ts';
import { sumOf } from '../base/arithmetic.ts';
import { hasOperatorVotes } from './assembly-input.ts';
import { measureAssemblies } from './assembly-measurements.ts';
import { countWarmUpMonths } from './calendar.ts';
import { MICROS, type RunContext } from './context.ts';
import { FEDERATION, Hook } from './hook.ts';
import { measurePeople, ratio } from './people-measurements.ts';
import { sumsOver, type MonthRecord, type RunRecords, type VoteRecord } from './records.ts';
import type { DecidedProposal } from './voting-body.ts';

/** Returns the metrics of the whole federation, then those of the extensions and of each cluster. */
export function measureAggregate(
  context: RunContext,
  all: RunRecords,
  allDecided: readonly DecidedProposal[],
): Measurement[] {
  const { workloads, clusters } = context.scenario;
  const { currency } = context.settings;
  const warmUp = countWarmUpMonths(context.scenario);
  const isMeasured = ({ month }: { readonly month: number }): boolean => month > warmUp;
  const records = {
    ...all,
    months: all.months.filter(isMeasured),
    votes: all.votes.filter(isMeasured),
    ...(all.assembly === undefined ? {} : { assembly: all.assembly.filter(isMeasured) }),
    ...(all.ballots === undefined ? {} : { ballots: all.ballots.filter(isMeasured) }),
  };
  const decided = allDecided.filter(({ record }) => isMeasured(record));
  const hasPeople = workloads.length > 0;
  const hasMoney = hasPeople || clusters.some(({ economy }) => economy);
  const hasVotes = [
    ...clusters.flatMap(({ governance }) => governance ?? []),
    ...(context.scenario.assemblies ?? []),
  ].some(({ proposals }) => proposals.length > 0);
  const hasWelfare = hasOperatorVotes(context.scenario);
  const founders = sumOf(clusters, ({ operators }) => operators?.count ?? 1);
  return [
    ...measureAssemblies(clusters, all.months, decided),
    ...(hasPeople ? measurePeople(records, currency, hasUnequalUse(context.scenario)) : []),
    ...(hasMoney ? measureFederation(context, records) : []),
    ...(hasWelfare ? measureWelfare(decided, founders) : []),
    ...(hasVotes ? measureDecisions(decided, records.votes) : []),
    ...measureExtensions(context, records),
    ...(clusters.length > 1 ? clusters : []).flatMap(({ name }, i) =>
      [
        ...measureAssemblies([clusters[i]], all.months, decided),
        ...(hasMoney ? measureCluster(context, all, name) : []),
        ...(hasWelfare ? measureRepresentation(decided, name) : []),
      ].map((one) => detailOf(name, one)),
    ),
    ...measureSeats(records.votes),
  ];
}

/** Returns true if some people of one cluster want more requests than others. */
export function hasUnequalUse({ workloads, aggregate }: ResolvedScenario): boolean {
  const gapsUs = new Map(workloads.map((one) => [one.cluster, one.users * one.meanGapUs]));
  // Gaps are rounded, so equal rates can differ slightly.
  const differs = workloads.some(
    (one) => Math.abs((one.users * one.meanGapUs) / gapsUs.get(one.cluster)! - 1) > 0.01,
  );
  const isSpread = ({ members }: ResolvedWorkload): boolean =>
    members === undefined
      ? aggregate!.spreadPpm > 0
      : members.requests.some((one) => one !== members.requests[0]);
  return differs || workloads.some(isSpread);
}

function detailOf(cluster: string, { metric, ...values }: Measurement): Measurement {
  const coverage = metric.coverage === undefined ? {} : { coverage: `${cluster}: ${metric.coverage}` };
  return {
    metric: { ...metric, name: `${cluster}: ${metric.name}`, ...coverage, isDetail: true },
    ...values,
  };
}

/** Removes the error of floating-point sums, so that amounts that cancel give 0. */
function roundAmount(value: number): number {
  return Math.round(value * MICROS) / MICROS + 0;
}

function amount(name: string, currency: string, value: number, meaning: string): Measurement {
  return mean(`${name}, ${currency}`, roundAmount(value), { unit: currency, meaning });
}

function lowestCash(months: readonly MonthRecord[], currency: string): Measurement {
  const lowest = months.reduce((least, { cash }) => Math.min(least, cash), months.at(0)?.cash ?? 0);
  return amount(
    'lowest cash',
    currency,
    lowest,
    "The lowest of a cluster's cash balances at the end of a month",
  );
}

/** Transfers between clusters are neither receipts nor costs of the federation. */
function measureFederation({ scenario, settings }: RunContext, { months }: RunRecords): Measurement[] {
  const { currency } = settings;
  const sum = sumsOver(months);
  const closing = sumsOver(months.slice(-scenario.clusters.length));
  const costs = sum('spent') - sum('levy') - sum('toOthers');
  const covered = 'Cost recovery: revenue as a share of spending, without transfers between clusters';
  const clustersThat = (status: MonthRecord['status'], name: string, meaning: string): Measurement => {
    const { size } = new Set(months.filter((one) => one.status === status).map(({ cluster }) => cluster));
    const { metric, value } = count(name, size, { meaning });
    return { metric: { ...metric, range: [0, scenario.clusters.length] }, value };
  };
  const all = [
    ratio('costs covered, %', '%', sum('revenue'), roundAmount(costs), covered, 'spending'),
    amount('closing cash', currency, closing('cash'), 'Cash of all clusters at the end of the run'),
    lowestCash(months, currency),
    count('nodes bought', sum('nodesBought'), { meaning: 'Compute nodes that the clusters bought' }),
  ];
  if (settings.divestment !== undefined || settings.insolvency !== undefined)
    all.push(count('nodes sold', sum('nodesSold'), { meaning: 'Compute nodes that the clusters sold' }));
  if (settings.insolvency !== undefined)
    all.push(clustersThat('insolvent', 'clusters insolvent', 'Clusters that debt closed'));
  if (scenario.clusters.length > 1)
    all.push(
      clustersThat('left', 'clusters that left', 'Clusters that left the federation'),
      amount('levy fund', currency, closing('levyFund'), 'Unspent levy at the end of the run'),
      amount('unpaid between clusters', currency, closing('owed'), 'Debt to peers at the end of the run'),
    );
  return all;
}

function measureCluster(
  { scenario, settings: { currency } }: RunContext,
  all: RunRecords,
  name: string,
): Measurement[] {
  const history = all.months.filter(({ cluster }) => cluster === name);
  const warmUp = countWarmUpMonths(scenario);
  const months = history.slice(warmUp);
  const quintiles = all.quintiles.filter(({ cluster }) => cluster === name);
  const cohorts = all.cohorts.filter(({ cluster }) => cluster === name);
  const workloads = scenario.workloads.filter(({ cluster }) => cluster === name);
  const sum = sumsOver(months);
  const closing = sumsOver(months.slice(-1));
  const fromLevy = sum('levyReceived') + sum('levyRefund');
  const earned = sum('revenue') + sum('fromOthers') - fromLevy;
  const costs = sum('spent') - sum('levy') + closing('owed') - (history[warmUp - 1]?.owed ?? 0);
  const covered = 'Receipts as a share of costs, including unpaid ones, and without the levy';
  const became = (status: MonthRecord['status'], meaning: string): Measurement =>
    proportion(`${status}, %`, Number(months.some((one) => one.status === status)), 1, {
      meaning,
      per: 'runs',
    });
  const departure = history.find(({ status }) => status !== 'member');
  return [
    ...measurePeople({ months, quintiles, cohorts }, currency, hasUnequalUse({ ...scenario, workloads })),
    ratio('costs covered, %', '%', earned, roundAmount(costs), covered, 'costs'),
    count('nodes bought', sum('nodesBought'), { meaning: 'Compute nodes that the cluster bought' }),
    count('nodes sold', sum('nodesSold'), { meaning: 'Compute nodes that the cluster sold' }),
    amount('net levy', currency, sum('levy') - fromLevy, 'Levy paid, minus levy received or refunded'),
    amount('closing cash', currency, closing('cash'), 'Cash at the end of the run'),
    lowestCash(months, currency),
    amount('owed to peers', currency, closing('owed'), 'Debt to peers at the end of the run'),
    became('left', 'The cluster left the federation'),
    became('insolvent', 'Debt closed the cluster'),
    mean('months as a member', departure?.month ?? history.length, {
      meaning: 'Months until the cluster left or closed, or the run ended',
    }),
  ];
}

function isPassed({ outcome }: Pick<VoteRecord, 'outcome'>): boolean {
  return outcome === 'passed';
}

/** Members' gains are money, which cannot be added to the operators' utilities. Consumer surplus measures them. */
function measureWelfare(decided: readonly DecidedProposal[], founders: number): Measurement[] {
  const yesOrNo = decided.flatMap(({ record, members }) =>
    record.utility === null || members !== undefined ? [] : record,
  );
  const gained = sumOf(yesOrNo.filter(isPassed), ({ utility }) => utility!);
  const atStake = sumOf(yesOrNo, ({ utility }) => Math.abs(utility!));
  const lost = sumOf(yesOrNo, (one) => (isPassed(one) === one.utility! > 0 ? 0 : Math.abs(one.utility!)));
  const efficiency = 'Utility gained, on a scale from the worst possible decisions (0) to the best (100)';
  return [
    // Exits and triggers change the number of votes, which the other metrics divide by.
    ratio(
      'total welfare',
      '',
      gained,
      founders,
      "Operators' utility from all passed proposals, per founding operator",
      'founding operators',
    ),
    ratio(
      'welfare',
      '',
      gained,
      sumOf(yesOrNo, ({ operators }) => operators),
      "Operators' utility from the passed proposals",
      'operators times proposals',
    ),
    ratio('welfare efficiency, %', '%', atStake - lost, atStake, efficiency, 'utility at stake'),
  ];
}

function measureDecisions(decided: readonly DecidedProposal[], votes: readonly VoteRecord[]): Measurement[] {
  // A majority is a majority of operators, or of the members who gain or lose, whatever their weights.
  const counted = decided
    .filter(({ record }) => record.outcome !== 'not counted')
    .map(({ record, members }) => ({
      ...record,
      electorate:
        members === undefined ? record.operators : sumOf(members, (one) => one.gainers + one.losers),
    }));
  return [
    proportion('passed, %', counted.filter(isPassed).length, counted.length, {
      meaning: 'Proposals that passed',
      per: 'proposals voted on',
    }),
    ...measureVotes(
      counted,
      votes.map(({ outcome }) => ({ fate: outcome })),
    ),
  ];
}

/** Measures how well the decisions of a cluster, its region and the council suit the cluster's operators. */
function measureRepresentation(decided: readonly DecidedProposal[], cluster: string): Measurement[] {
  let all = 0;
  let agreeing = 0;
  let gained = 0;
  for (const { record, interests } of decided) {
    const { operators = 0, wantedBy = 0, utility = 0 } = interests.get(cluster) ?? {};
    all += operators;
    agreeing += record.outcome === 'passed' ? wantedBy : operators - wantedBy;
    if (record.outcome === 'passed') gained += utility;
  }
  const per = 'operators times proposals';
  return [
    ratio('welfare', '', gained, all, "Operators' utility from the passed proposals", per),
    ratio('agreement, %', '%', agreeing, all, 'Operators who wanted the outcome of a vote', per),
  ];
}

function measureExtensions(
  context: RunContext,
  { months, votes, quintiles, cohorts, assembly, ballots }: RunRecords,
): Measurement[] {
  const lastMonth = { scenario: context.scenario, nowUs: context.nowUs, month: context.month - 1 };
  return context.settings.metrics.map((use) => {
    const view = {
      months: [...months],
      votes: [...votes],
      quintiles: quintiles.map((one) => ({ ...one })),
      cohorts: cohorts.map((one) => ({ ...one })),
      ...(assembly === undefined ? {} : { assembly: [...assembly] }),
      ...(ballots === undefined ? {} : { ballots: [...ballots] }),
    };
    const hook = new Hook(lastMonth, 'aggregateMetrics', use);
    const check = expectMetric(hook.definition);
    const result = hook.call(
      (one, ...rest) => one.measure(...rest),
      view,
      FEDERATION,
      keyOfName(use.name),
      0,
      check,
    );
    return fromExtension(metricValueOf(use.name, hook.definition, result));
  });
}
