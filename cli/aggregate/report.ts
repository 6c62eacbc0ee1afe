import { groups } from 'd3-array';
import { formatDuration } from '../../formats/units.ts';
import { countWarmUpMonths } from '../../sim/aggregate/calendar.ts';
import { Outages } from '../../sim/aggregate/fleet.ts';
import { sumOf } from '../../sim/base/arithmetic.ts';
import { hasUnequalUse } from '../../sim/aggregate/measurements.ts';
import { sumsOver, type QuintileRecord } from '../../sim/aggregate/records.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import { labelOfTariff, FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import { hasMemberRows } from '../../sim/scenario/aggregate/resolved-members.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { DAY_US } from '../../formats/csv/timestamps.ts';
import { withDecisionsBeforeWelfare } from '../../sim/study/decision-metrics.ts';
import { labelOf } from '../../sim/study/metric.ts';
import { describeSeats } from '../../viz/decisions/election-text.ts';
import { describeAggregateTie } from '../../viz/decisions/election-ties.ts';
import {
  ASSEMBLY_HEADER,
  explainAssemblyTables,
  listAssemblyTables,
} from '../../viz/figures/assembly-tables.ts';
import { explainIncomes, hasIncomes, isShown } from '../../viz/figures/incomes.ts';
import { labelOfOutage } from '../../viz/figures/marks.ts';
import { alignColumns, clip, COLUMNS, printLine, wrap } from '../terminal/lines.ts';
import { printVerdict, printWarnings, repeatFailure } from '../terminal/verdict.ts';
import { printBills, printDecisions } from './decision-report.ts';
import { isSurplus, SURPLUS_BASIS } from './surplus.ts';
import { printParagraph, printTable } from './table.ts';
import type { Warning } from '../../sim/base/warnings.ts';
import { counted, formatFigure, formatNumber, formatPercent } from '../../formats/quantity-text.ts';

/** The most rows of a table, and the most warnings, that the report prints. The run folder has all of them. */
const MOST_ROWS = 12;
const MOST_ASSEMBLY_VOTES = 6;

export function describeAggregate({ aggregate, clusters, workloads }: ResolvedScenario): string {
  return [
    counted(aggregate!.months, 'month'),
    counted(
      sumOf(workloads, ({ users }) => users),
      'subscriber',
    ),
    counted(
      sumOf(clusters, ({ operators }) => operators?.count ?? 1),
      'operator',
    ),
    counted(clusters.length, 'cluster'),
  ].join(', ');
}

/** Prints the verdict, the decision and the warnings, then the results, then where the run is stored. */
export function printAggregate(
  result: AggregateResult,
  scenario: ResolvedScenario,
  path: string,
  wallMs: number,
): void {
  printLine(`\n${scenario.name}, seed ${scenario.seed}: ${describeAggregate(scenario)}\n`);
  if (scenario.about !== '') printLine(`${wrap(scenario.about, COLUMNS).join('\n')}\n`);
  printVerdict(result, 'no check failed; aggregate mode does not test the protocols', printLine);
  printLine();
  printDecisions(result);
  printMergedWarnings(result);
  printBills(result);
  const warmUp = countWarmUpMonths(scenario);
  printFoundPrices(result);
  if (warmUp > 0) printLine(`Metrics, quintiles and groups omit a warm-up of ${counted(warmUp, 'month')}.\n`);
  if (scenario.workloads.length > 0 && result.months.length > 0) {
    printPeriods(result);
    if (scenario.clusters.length > 1) printClusters(result, scenario.clusters.length);
    printPeople(result, scenario);
  }
  printFaults(result, scenario);
  printEvents(result);
  printVotes(result);
  printAssemblies(result);
  printMetrics(result, scenario);
  printLine(`digest   ${result.digest}`);
  printLine(`time     ${(wallMs / 1_000).toFixed(1)} s`);
  const assembly = result.assembly === undefined ? '' : ', assembly.csv';
  const ballots = result.ballots === undefined ? '' : ', ballots.csv';
  printLine(`results  ${path}/ (months.csv, votes.csv, quintiles.csv, cohorts.csv${assembly}${ballots})`);
  if (hasMemberRows(scenario))
    printLine('privacy  The folder holds personal data. watershed view --board shows only totals.');
  repeatFailure(result, printLine);
}

function printMergedWarnings(result: AggregateResult): void {
  const all = mergeSimilar(result.typedWarnings ?? []);
  // Only the first rows are printed, so notes come last.
  const warnings = ['invalid', 'result', 'note'].flatMap((type) => all.filter((one) => one.type === type));
  if (warnings.length === 0) return;
  printWarnings(warnings.slice(0, MOST_ROWS), result.reasons, printLine);
  if (warnings.length > MOST_ROWS)
    printLine(`         and ${warnings.length - MOST_ROWS} more, in summary.json`);
  printLine();
}

/** Keeps one of the warnings that differ only in their figures and in the body or proposal that they concern. */
function mergeSimilar(warnings: readonly Warning[]): Warning[] {
  const wordingOf = ({ text }: Warning): string => text.replace(/^[^:]*, [^:]*:|\d[\d.,]*/g, '');
  return groups(warnings, wordingOf).map(([, [first, ...others]]) =>
    others.length === 0
      ? first
      : { ...first, text: `${first.text} (and ${others.length} similar, in summary.json)` },
  );
}

function percent(part: number, whole: number): string {
  return whole === 0 ? '-' : formatPercent(part, whole);
}

/** Prints the whole federation by month, by year, or by several years if the run is long. */
function printPeriods({ months, currency }: AggregateResult): void {
  const last = months.at(-1)!.month;
  const length = last <= MOST_ROWS ? 1 : 12 * Math.ceil(last / 12 / MOST_ROWS);
  const rows = Array.from({ length: Math.ceil(last / length) }, (_, i) => {
    const from = i * length + 1;
    const to = Math.min(last, (i + 1) * length);
    const sum = sumsOver(months.filter(({ month }) => month >= from && month <= to));
    const closing = sumsOver(months.filter(({ month }) => month === to));
    const period = from === to ? String(from) : `${from}-${to}`;
    const costs = sum('spent') - sum('levy') - sum('toOthers');
    const amounts = [sum('revenue'), sum('sales'), costs, closing('cash'), closing('levyFund')];
    return {
      service: [
        period,
        formatNumber(closing('subscribers')),
        formatNumber(closing('nodes')),
        percent(sum('answered'), sum('demand')),
        percent(sum('answered'), sum('sent')),
      ],
      money: [period, ...amounts.map(formatAmount)],
    };
  });
  printTable('All clusters (subscribers and nodes in the last month)', [
    ['months', 'subscribers', 'nodes', 'demand met', 'answered if sent'],
    ...rows.map(({ service }) => service),
  ]);
  printTable(`Money of all clusters (${currency}; without transfers between them)`, [
    ['months', 'revenue', 'node sales', 'costs', 'closing cash', 'levy fund'],
    ...rows.map(({ money }) => money),
  ]);
}

function formatAmount(amount: number): string {
  return formatNumber(Math.round(amount) || 0);
}

function printClusters({ months, currency }: AggregateResult, count: number): void {
  const rows = months.slice(-count).map(({ cluster, status, subscribers, cash, owed }) => {
    const sum = sumsOver(months.filter((one) => one.cluster === cluster));
    const levy = sum('levy') - sum('levyReceived') - sum('levyRefund');
    return [cluster, status, ...[subscribers, levy, cash, owed].map(formatAmount)];
  });
  printTable(`Clusters at the end (${currency})`, [
    ['cluster', 'status', 'subscribers', 'net levy paid', 'cash', 'owed to peers'],
    ...rows,
  ]);
}

function printFoundPrices({ equalRevenue = [] }: AggregateResult): void {
  if (equalRevenue.length === 0) return;
  printLine('Equal revenue');
  for (const { cluster, month, text } of equalRevenue.slice(0, MOST_ROWS))
    for (const line of wrap(`${cluster}, month ${month}: ${text}`, COLUMNS - 2)) printLine(`  ${line}`);
  if (equalRevenue.length > MOST_ROWS)
    printLine(`  and ${formatNumber(equalRevenue.length - MOST_ROWS)} more, in summary.json`);
  printLine();
}

function printFaults({ months }: AggregateResult, { faults, aggregate }: ResolvedScenario): void {
  const { monthUs } = aggregate!;
  const endUs = (months.at(-1)?.month ?? 0) * monthUs;
  const outages = new Outages(faults).during(0, endUs).toSorted((a, b) => a.fault.atUs - b.fault.atUs);
  if (outages.length === 0) return;
  printLine('Faults');
  for (const { fault, untilUs } of outages.slice(0, MOST_ROWS)) {
    const lengthUs = untilUs - fault.atUs;
    const length = lengthUs < DAY_US ? formatDuration(lengthUs) : counted(lengthUs / DAY_US, 'day');
    const period = untilUs >= endUs ? 'until the end' : `for ${length}`;
    printLine(`  month ${Math.floor(fault.atUs / monthUs) + 1}, ${period}: ${labelOfOutage(fault)}`);
  }
  if (outages.length > MOST_ROWS) printLine(`  and ${outages.length - MOST_ROWS} more, in the scenario`);
  printLine();
}

function printEvents({ events }: AggregateResult): void {
  if (events.length === 0) return;
  printLine('Events');
  for (const { month, text } of events.slice(0, MOST_ROWS)) printLine(`  month ${month}: ${text}`);
  if (events.length > MOST_ROWS) printLine(`  and ${events.length - MOST_ROWS} more, in summary.json`);
  printLine();
}

function printPeople(result: AggregateResult, scenario: ResolvedScenario): void {
  const { quintiles, cohorts, currency } = result;
  const print = (
    title: string,
    labels: readonly string[],
    partOf: (i: number) => readonly QuintileRecord[],
  ): void => {
    const rows = labels.map((label, i) => {
      const sum = sumsOver(partOf(i));
      const withIncome = sumsOver(partOf(i).filter(({ quintile }) => quintile > 0));
      const per = (part: number, whole: number): string => (whole === 0 ? '-' : formatFigure(part / whole));
      return [
        label,
        percent(sum('answered'), sum('demand')),
        per(sum('surplus'), sum('personMonths')),
        percent(sum('subscriberMonths'), sum('personMonths')),
        per(sum('charged'), sum('subscriberMonths')),
        ...(hasIncomes(result) ? [per(100 * withIncome('paid'), sum('income'))] : []),
      ];
    });
    const header = ['', 'demand met', 'surplus', 'subscribed', 'bill'];
    if (hasIncomes(result)) header.push('income paid, %');
    printTable(
      `${title} (${currency} a month; bill${hasIncomes(result) ? ' and income paid' : ''} while subscribed)`,
      [header, ...rows],
    );
  };
  const ranks = (low: string, high: string): string[] => [`1 (${low})`, '2', '3', '4', `5 (${high})`];
  printParagraph(explainIncomes(result));
  if (hasIncomes(result))
    print('Income quintiles', ranks('poorest', 'richest'), (i) =>
      quintiles.filter((one) => one.quintile === i + 1),
    );
  if (hasUnequalUse(scenario))
    print('Use quintiles', ranks('lightest', 'heaviest'), (i) =>
      cohorts.filter((one) => one.useQuintile === i + 1),
    );
  const names = [...new Set(cohorts.flatMap(({ group }) => group || []))];
  if (names.length > 0) print('Groups', names, (i) => cohorts.filter(({ group }) => group === names[i]));
}

/** Says whose cash a metric of several clusters is: the closing cash is their sum, but the lowest cash is not. */
function nameCashOwner(label: string): string {
  return label
    .replace(/^closing cash,/, 'closing cash of all clusters,')
    .replace(/^lowest cash,/, 'lowest cash of any one cluster,');
}

function printMetrics(result: AggregateResult, { clusters }: ResolvedScenario): void {
  const { measurements } = result;
  const whole: string[][] = [];
  const partial: string[][] = [];
  const values = new Map(measurements.map(({ metric, value }) => [metric, value]));
  for (const metric of withDecisionsBeforeWelfare(
    [...values.keys()].filter((one) => !one.isDetail && isShown(result, one)),
  )) {
    const value = values.get(metric) ?? null;
    const label = isSurplus(metric) ? `${labelOf(metric)} ${SURPLUS_BASIS}` : labelOf(metric);
    const note = metric.name.startsWith(`adopted ${FIRST_TARIFF},`)
      ? ` (${labelOfTariff(FIRST_TARIFF)})`
      : '';
    const row = [
      (clusters.length > 1 ? nameCashOwner(label) : label) + note,
      value === null ? '-' : formatFigure(value),
    ];
    const share = measurements.find((one) => one.metric.name === metric.coverage);
    if (share === undefined) whole.push(row);
    else partial.push([...row, `covers ${percent(share.numerator!, share.denominator!)}`]);
  }
  printTable('Metrics', whole);
  printTable('Metrics that omit former subscribers or unsent requests', partial);
}

function printAssemblies(result: AggregateResult): void {
  const tables = listAssemblyTables(result);
  if (tables.length === 0) return;
  printParagraph(`How the members voted. ${explainAssemblyTables(result)}`);
  for (const { title, rows } of tables.slice(0, MOST_ASSEMBLY_VOTES))
    printTable(title, [ASSEMBLY_HEADER, ...rows]);
  if (tables.length > MOST_ASSEMBLY_VOTES)
    printLine(`and ${formatNumber(tables.length - MOST_ASSEMBLY_VOTES)} more, in assembly.csv\n`);
  printTable('Tariff in the last month', [
    ...new Map(result.months.map(({ cluster, tariff }) => [cluster, labelOfTariff(tariff)])),
  ]);
}

function printVotes({ votes, ballots }: AggregateResult): void {
  if (votes.length === 0) return;
  const shown = votes.slice(0, MOST_ROWS);
  const rows = shown.map(({ month, body, proposal, outcome, yes, no, candidates }) => [
    `${body}: ${proposal}`,
    String(month),
    ...(candidates === undefined ? [formatFigure(yes), formatFigure(no)] : ['-', '-']),
    candidates !== undefined && outcome === 'passed' ? 'election' : outcome,
  ]);
  const [header, ...lines] = alignColumns(
    [['proposal', 'month', 'yes', 'no', 'outcome'], ...rows],
    COLUMNS - 2,
  );
  printLine(`Votes\n  ${header}`);
  lines.forEach((line, i) => {
    console.log(`  ${line}`);
    const { note, elected = [], recalled = [] } = shown[i];
    if (elected.length + recalled.length > 0)
      for (const part of wrap(describeSeats(shown[i]), COLUMNS - 4)) console.log(`    ${part}`);
    else if (note !== '') console.log(`    ${clip(note, COLUMNS - 4)}`);
    const tie = describeAggregateTie(shown[i], votes, ballots);
    for (const part of tie.flatMap((text) => wrap(text, COLUMNS - 4))) console.log(`    ${part}`);
  });
  if (votes.length > shown.length)
    printLine(`  and ${formatNumber(votes.length - shown.length)} more, in votes.csv`);
  printLine();
}
