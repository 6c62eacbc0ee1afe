import { describeIncomes } from '../aggregate/income-sources.ts';
import type {
  AssemblyRecord,
  CohortRecord,
  MonthRecord,
  QuintileRecord,
  RankedBallotRecord,
  VoteRecord,
} from '../aggregate/records.ts';
import type { AggregateResult } from '../aggregate/simulation.ts';
import { hashScenario } from '../scenario/hash.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { nameRun } from '../tables/record.ts';
import type { Cell } from '../../formats/csv-writer.ts';
import { hashDecisions } from './decision-hashes.ts';
import { customTable, runsTable, type ColumnInfo, type RunTable } from './run-table.ts';
import type { StoredRun } from './stored-run.ts';

type Columns<Row> = Readonly<
  Record<keyof Row, readonly [ColumnInfo['type'] | 'money', meaning: string, empty?: string]>
>;

const DEMAND = 'Requests that all people, subscribed or not, would send if all were free';

const MONTHS: Columns<MonthRecord> = {
  month: ['integer', 'Month of the run, from 1'],
  cluster: ['text', 'Cluster name'],
  tariff: ['text', 'Name of the tariff in force'],
  people: ['integer', 'Current and former subscribers'],
  subscribers: ['integer', 'Subscribers during the month'],
  left: ['integer', 'Subscribers who left at the end of the month'],
  returned: ['integer', 'Former subscribers who returned at the end of the month'],
  wanted: ['integer', 'Requests that the subscribers would send if all were free'],
  sent: ['integer', 'Requests sent'],
  answered: ['integer', 'Requests answered'],
  answeredElsewhere: ['integer', 'Requests that other clusters answered'],
  nodes: ['integer', 'Compute nodes, including those that are down'],
  nodesBought: ['integer', 'Compute nodes ordered at the end of the month'],
  load: ['number', 'Offered work divided by the capacity without faults'],
  availability: ['number', 'Share of that capacity that faults left'],
  charged: ['money', 'Total of the bills'],
  revenue: ['money', 'Payments from subscribers'],
  fromOthers: ['money', 'Payments from other clusters and from levy funds'],
  spent: ['money', 'All payments by the cluster, including invested, levy and to_others'],
  invested: ['money', 'Spent on infrastructure'],
  levy: ['money', 'Paid into the levy fund'],
  cash: ['money', 'Cash at the end of the month; negative for a deficit'],
  reserve: ['money', 'Hardware renewal reserve at the end of the month'],
  debt: ['money', 'Unpaid bills at the end of the month'],
  inArrears: ['integer', 'Subscribers with debt at the end of the month'],
  surplus: ['money', 'Consumer surplus: the value of the answers, minus charges, plus rebates'],
  status: ['text', 'member, left or insolvent, at the end of the month'],
  levyReceived: ['money', "Grants from other clusters' levy funds; part of from_others"],
  levyRefund: ['money', 'Own levy fund, taken back on leaving or closing; part of from_others'],
  levyFund: ['money', 'Unspent levy at the end of the month; not part of cash'],
  toOthers: ['money', 'Payments to other clusters for their work'],
  owed: ['money', 'Debt to other clusters at the end of the month'],
  limited: [
    'number',
    'Share of the month in which a peer served only lifeline requests, because of that debt',
  ],
  nodesSold: ['integer', 'Compute nodes sold at the end of the month'],
  sales: ['money', 'Proceeds of the sold nodes'],
  demand: ['integer', DEMAND],
};

const NOT_YES_OR_NO = 'an election, or not counted';

const VOTES: Columns<VoteRecord> = {
  month: ['integer', 'Month in which voting closes'],
  body: ['text', 'The deciding cluster, region or council'],
  proposal: ['text', 'Proposal name, numbered from its second submission'],
  track: ['text', 'Voting track'],
  outcome: ['text', 'passed, rejected, no quorum or not counted'],
  yes: [
    'number',
    'Votes in favour, in the units of the voting rule; in an election, votes that rank a candidate',
  ],
  no: ['number', 'Votes against, in the units of the voting rule'],
  turnout: ['number', 'Total weight of the operators who voted or were represented'],
  electorate: ['number', 'Total weight of the eligible operators'],
  operators: [
    'integer',
    'Number of eligible operators; for the council, all represented operators; for an assembly, its members',
  ],
  wantedBy: ['integer', 'Number of these operators who privately favour the proposal', NOT_YES_OR_NO],
  utility: [
    'number',
    "Sum of the operators' utilities if the proposal passes; for an assembly, the members' monthly gain",
    NOT_YES_OR_NO,
  ],
  note: ['text', 'The effect of the decision, or the reason why it has none', 'nothing to note'],
  candidates: ['text', 'Candidates, joined with +', 'not an election'],
  elected: [
    'text',
    'Operators who won a council seat, in order of election, joined with +',
    'no seat was filled',
  ],
  recalled: ['text', 'Operators who lost a council seat, joined with +', 'no seat holder was recalled'],
  method: ['text', 'single transferable vote, plurality or lot', 'no winners were counted'],
};

const BALLOTS: Columns<RankedBallotRecord> = {
  month: VOTES.month,
  body: ['text', 'The electing region'],
  proposal: VOTES.proposal,
  operator: ['text', 'The voting operator'],
  votes: ['number', "The operator's weight, plus the votes delegated to it"],
  ranking: ['text', 'Candidates, best first, joined with +'],
};

const QUINTILES: Columns<QuintileRecord> = {
  cluster: ['text', 'Cluster name'],
  quintile: ['integer', 'From 1 (lowest incomes) to 5'],
  people: ['integer', 'Current and former subscribers'],
  subscribers: ['integer', 'Subscribers at the end of the run'],
  income: ['money', 'Total income in the months with a subscription'],
  wanted: ['integer', 'Requests that the subscribers would send if all were free'],
  answered: ['integer', 'Requests answered'],
  paid: ['money', 'Total paid'],
  surplus: ['money', 'Total consumer surplus'],
  demand: ['integer', DEMAND],
  charged: ['money', 'Total of the bills'],
  personMonths: ['integer', 'People, summed over the months'],
  subscriberMonths: ['integer', 'Subscribers, summed over the months'],
};

const { cluster: CLUSTER, ...OUTCOMES } = QUINTILES;
const COHORTS: Columns<CohortRecord> = {
  cluster: CLUSTER,
  group: ['text', 'Name of the group of users', 'the group has no name'],
  useQuintile: ['integer', "From 1 (the cluster's fewest requests in the scenario or its table) to 5"],
  ...OUTCOMES,
  quintile: ['integer', 'From 1 (lowest incomes) to 5, or 0 if the income is unknown'],
};

const ASSEMBLY: Columns<AssemblyRecord> = {
  month: VOTES.month,
  cluster: CLUSTER,
  proposal: VOTES.proposal,
  rival: ['text', 'The tariff with which the members compare the proposed one'],
  group: COHORTS.group,
  useQuintile: COHORTS.useQuintile,
  quintile: COHORTS.quintile,
  members: ['integer', 'Subscribers in the month of the vote'],
  billsBefore: ['money', 'Forecast total of their monthly bills under the rival'],
  billsAfter: ['money', 'Forecast total of their monthly bills under the proposed tariff'],
  gain: ['money', 'Forecast change in their monthly consumer surplus, plus any shared change in revenue'],
  gainers: ['integer', 'Members who would gain'],
  losers: ['integer', 'Members who would lose'],
  yes: ['integer', 'Members for whom a yes was cast, whatever its weight'],
  no: ['integer', 'Members for whom a no was cast, whatever its weight'],
  abstained: ['integer', 'Members for whom a blank ballot was cast'],
  indirect: ['integer', 'Members whose vote a proxy or a representative cast'],
};

function cellOf(value: unknown): Cell {
  return Array.isArray(value) ? value.join('+') || null : ((value ?? null) as Cell);
}

function tableOf<Row>(name: string, run: string, columns: Columns<Row>, rows: readonly Row[]): RunTable {
  const fields = Object.keys(columns) as (keyof Row & string)[];
  const described = fields.map((field) => {
    const [type, meaning, empty = ''] = columns[field];
    return {
      name: field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
      ...(type === 'money' ? { type: 'number' as const, unit: 'units of the currency' } : { type }),
      meaning,
      empty,
      of: (row: Row) => cellOf(row[field]),
    };
  });
  return customTable(name, run, described, rows);
}

/** Returns an aggregate run as a study stores it, with the table `runs` and one for each kind of record. */
export function storedAggregateRun(scenario: ResolvedScenario, result: AggregateResult): StoredRun {
  const { seed, version, digest, verdict, reasons, simulatedUs, measurements, months } = result;
  const hash = hashScenario(scenario);
  const run = nameRun(scenario, hash, simulatedUs);
  const [asked, ok] = (['sent', 'answered'] as const).map((field) =>
    months.reduce((sum, one) => sum + one[field], 0),
  );
  const runs = runsTable({
    run,
    scenario: scenario.name,
    scenario_hash: `x${hash.slice(0, 16)}`,
    seed,
    version,
    digest: `x${digest}`,
    verdict,
    planned_us: scenario.durationUs,
    simulated_us: simulatedUs,
    nodes: scenario.nodes.length,
    clusters: scenario.clusters.length,
    asked,
    ok,
    failed: asked - ok,
    open: 0,
  });
  const tables = [
    runs,
    tableOf('months', run, MONTHS, months),
    tableOf('votes', run, VOTES, result.votes),
    tableOf('quintiles', run, QUINTILES, result.quintiles),
    tableOf('cohorts', run, COHORTS, result.cohorts),
  ];
  if (result.assembly !== undefined) tables.push(tableOf('assembly', run, ASSEMBLY, result.assembly));
  if (result.ballots !== undefined) tables.push(tableOf('ballots', run, BALLOTS, result.ballots));
  const decided = hashDecisions(result.votes);
  const missedRevenues = (result.equalRevenue ?? [])
    .filter(({ isReached }) => !isReached)
    .map(({ tariff, target, revenue }) => ({ tariff, target, revenue }));
  return {
    run,
    seed,
    digest,
    verdict,
    ...(verdict === 'violated' && { violations: result.violations! }),
    reason: reasons[0] ?? '',
    measurements,
    ...(decided && { decided }),
    ...(result.incomes?.length ? { incomes: describeIncomes(result.incomes) } : {}),
    ...(missedRevenues.length > 0 && { missedRevenues }),
    tables,
  };
}
