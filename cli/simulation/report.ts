import type { DecisionReport } from '../../sim/checks/decisions.ts';
import { describeSeats } from '../../viz/decisions/election-text.ts';
import { rank } from '../../viz/words/ranking.ts';
import type { Phase } from '../../sim/base/phases.ts';
import { describePieces } from '../../sim/base/stream-pieces.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { LineCounts } from '../../sim/record/files.ts';
import { formatDuration } from '../../formats/units.ts';
import { alignColumns, clip, wrap, type Say } from '../terminal/lines.ts';
import { printVerdict, printWarnings, repeatFailure } from '../terminal/verdict.ts';
import { printFaults } from './fault-report.ts';
import { printMoney } from './money-report.ts';
import { printServing } from './serving-report.ts';
import { printFinalState, type FinalState } from './outcomes.ts';
import type { Latencies, Summary } from '../../sim/record/summary.ts';
import { printMetrics } from './metrics-report.ts';
import { printProtocolCounters } from './protocol-report.ts';
import { expectsNothing, printChecks } from './verdict-report.ts';
import { counted, formatLatency, formatNumber, formatPercent } from '../../formats/quantity-text.ts';

export interface SavedSummary extends Summary {
  /** The final state of pods, models and trust. */
  readonly standing?: FinalState;
  /** Line counts of the output files, so that readers can detect truncation. */
  readonly written?: LineCounts;
}

/** Prints the report of `run`: the verdict, the results by importance, then how the run was made and where it is stored. */
export function printSummary(
  summary: SavedSummary,
  {
    about,
    durationUs,
    expectations,
    faults,
  }: Pick<ResolvedScenario, 'about' | 'durationUs' | 'expectations' | 'faults'>,
  path: string,
  { verbose = false }: { readonly verbose?: boolean } = {},
): void {
  const minutes = summary.simulatedUs / 60_000_000;
  const say = (line = ''): void => console.log(line);
  say();
  const size = `${counted(summary.nodes, 'node')} in ${counted(summary.clusters, 'cluster')}`;
  say(`${summary.scenario}, seed ${summary.seed}: ${formatNumber(minutes)} simulated minutes, ${size}`);
  say();
  if (about !== '') for (const line of [...wrap(about, 78), '']) say(line);
  const hasOthers = [summary.pods, summary.agents, summary.decisions].some((one) => one !== undefined);
  const hasRequests = summary.requests.total > 0 || !hasOthers;
  const isUnasked = hasRequests && expectsNothing(expectations);
  printVerdict(summary, isUnasked ? 'no expectations for requests are set; see `expect`' : null, say);
  printChecks(summary, say);
  printWarnings(summary.typedWarnings ?? [], summary.reasons, say);
  say();
  if (summary.warmUpUs !== undefined)
    say(`Request and serving metrics exclude a warm-up of ${summary.warmUpUs / 1e6} s.\n`);
  const sections = rank([
    { matter: 'service', print: () => hasRequests && printRequests(summary, say) },
    { matter: 'service', print: () => printAgents(summary, say) },
    { matter: 'service', print: () => printPods(summary, say) },
    { matter: 'decision', print: () => printDecisions(summary, say) },
    { matter: 'money', print: () => printMoney(summary, say) },
    { matter: 'activity', print: () => summary.standing && printFinalState(summary.standing, say) },
    { matter: 'latency', print: () => hasRequests && printLatencies(summary, say) },
  ]);
  for (const { print } of sections) print();
  printServing(summary, say);
  printMetrics(summary, say);
  printFaults(summary, faults, say);
  printSinglePoints(summary, say);
  if (verbose) printProtocolCounters(summary, say);
  printSimplifications(summary, say);
  const isWhole = summary.simulatedUs >= durationUs;
  const upTo = isWhole ? '' : `up to ${formatDuration(summary.simulatedUs)}: `;
  say(`digest   ${summary.digest}   (${upTo}the same on every machine)`);
  say(`time     ${(summary.wallMs / 1000).toFixed(1)} s`);
  say(`written  ${path}/`);
  say(`view     npx watershed view ${path}`);
  repeatFailure(summary, say);
}

function printSinglePoints({ singlePointsOfFailure }: Summary, say: Say): void {
  if (singlePointsOfFailure.length === 0) return;
  say('Single points of failure');
  for (const point of singlePointsOfFailure)
    wrap(point, 74).forEach((line, i) => say(`  ${i === 0 ? '' : '  '}${line}`));
  say();
}

/** Prints the effects of coarse stream pieces and of fast mode. */
function printSimplifications(summary: Summary, say: Say): void {
  for (const text of describePieces(summary))
    wrap(text, 69).forEach((line, i) => say((i === 0 ? 'pieces' : '').padEnd(9) + line));
  summary.fast?.omits
    .flatMap((omission) => wrap(`omits ${omission}`, 69))
    .forEach((line, i) => say((i === 0 ? 'fast' : '').padEnd(9) + line));
}

export function printRequests(
  {
    requests,
    outcomesByPhase,
    retries,
  }: Pick<Summary, 'requests' | 'retries'> & Partial<Pick<Summary, 'outcomesByPhase'>>,
  say: Say,
): void {
  const { total, ok, errors, open, servedBy } = requests;
  say(`Requests ${pad(formatNumber(total), 11)}`);
  const ended = total - open;
  say(row('answered', ok, ended));
  for (const [stage, where] of [
    ['local', 'by the gateway itself'],
    ['cluster', 'in the home cluster'],
    ['federation', 'by another cluster'],
  ] as const) {
    say(row(`  ${where}`, servedBy[stage], ended));
  }
  const span = (code: string): string => {
    const during = outcomesByPhase?.during[code] ?? 0;
    return during > 0 ? `   ${formatNumber(during)} of them during faults` : '';
  };
  for (const code of Object.keys(errors).sort((left, right) => errors[right] - errors[left])) {
    say(row(code, errors[code], ended) + span(code));
  }
  if (open > 0) say(`${row('still open', open, 0).trimEnd()}   left out of the shares`);
  if (retries !== undefined) {
    say(row('first attempts', retries.requests, total));
    say(row('  eventually answered', ok, retries.requests - open));
    say(row('  abandoned', retries.failed, retries.requests - open));
  }
  say();
}

function printPods({ pods }: Summary, say: Say): void {
  if (pods === undefined) return;
  const { total, certified, astray, ended } = pods;
  say(`Pods     ${pad(formatNumber(total), 11)}`);
  for (const how of Object.keys(ended).sort((left, right) => ended[right] - ended[left]))
    say(row(how, ended[how], total));
  if (certified > 0) say(`  ${certified} deletions certified`);
  if (astray > 0) say(`  ${astray} replicas stayed in a forbidden region beyond the grace period`);
  say();
}

function printDecisions({ decisions, proposals = [] }: Summary, say: Say): void {
  if (decisions === undefined) return;
  say(`Decisions${pad(formatNumber(decisions.length), 11)}`);
  // Set-up votes of many clusters must not push an election out of the list.
  const chosen = decisions
    .toSorted((a, b) => Number(b.elected !== undefined) - Number(a.elected !== undefined))
    .slice(0, MOST_DECISIONS);
  const shown = decisions.filter((one) => chosen.includes(one));
  const rows = shown.map((one) => [clip(`${one.cluster}: ${one.proposal}`, 40), ...describeCount(one)]);
  // The columns hold words, so they are padded here, before `alignColumns` would align them to the right.
  const widthOf = (column: number): number => Math.max(...rows.map((cells) => cells[column].length));
  const padded = rows.map((cells) => cells.map((cell, column) => cell.padEnd(widthOf(column))));
  alignColumns(padded, 78).forEach((line, i) => {
    say(`  ${line}`.trimEnd());
    if (shown[i].elected !== undefined)
      for (const part of wrap(describeSeats(shown[i]), 74)) say(`    ${part}`);
  });
  if (decisions.length > shown.length) say(`  and ${decisions.length - shown.length} more, in summary.json`);
  const uncounted = proposals.filter(({ reason }) => reason !== null);
  for (const { cluster, proposal, reason } of uncounted.slice(0, MOST_DECISIONS))
    wrap(`${cluster}: ${proposal} was not counted: ${reason}`, 76).forEach((line, i) =>
      say(`  ${i === 0 ? '' : '  '}${line}`),
    );
  if (uncounted.length > MOST_DECISIONS)
    say(`  and ${uncounted.length - MOST_DECISIONS} more, in summary.json`);
  say();
}

const MOST_DECISIONS = 12;

function describeCount({ outcome, yes, no, abstained, electorate, candidates }: DecisionReport): string[] {
  if (candidates !== undefined)
    return [outcome === 'passed' ? 'election' : outcome, `${counted(yes, 'ranked vote')}, of ${electorate}`];
  // Declarations and the council's copies of regional results pass without ballots.
  if (outcome === 'passed' && yes + no + abstained === 0) return ['recorded', 'needs no vote'];
  return [outcome, `${yes} yes, ${no} no, of ${electorate}`];
}

function printAgents({ agents }: Summary, say: Say): void {
  if (agents === undefined) return;
  const { total, open, ended } = agents;
  say(`Agents   ${pad(formatNumber(total), 11)}`);
  for (const how of Object.keys(ended).sort((left, right) => ended[right] - ended[left]))
    say(row(how, ended[how], total));
  if (open > 0) say(row('still running', open, total));
  say();
}

function printLatencies(summary: Summary, say: Say): void {
  const hasFaults = summary.faults.length > 0;
  const regions = Object.entries(summary.latencyMsByRegion);
  const rowsOf = (...phases: Phase[]): string[][] => [
    ...(hasFaults ? [['', ...phases.map((phase) => PHASE_HEADINGS[phase])]] : []),
    ...regions.map(([region, byPhase]) => [
      region,
      ...phases.map((phase) => formatPercentiles(byPhase[phase])),
    ]),
  ];
  const overall = formatPercentiles(summary.latencyMs);
  const rows: string[][] = [];
  if (!hasFaults) rows.push(...rowsOf('before'), ['all requests', overall]);
  else if (regions.every(([, { between }]) => between.count === 0))
    rows.push(...rowsOf('before', 'during', 'after'));
  // Four phases do not fit side by side.
  else rows.push(...rowsOf('before', 'during'), ...rowsOf('between', 'after'));
  say("Latency, seconds: p50 / p95 / p99, by the user's home region");
  for (const line of alignColumns(rows, 78)) say(`  ${line}`);
  if (hasFaults) say(`  all requests, over the whole run: ${overall}`);
  say();
}

const PHASE_HEADINGS: Readonly<Record<Phase, string>> = {
  before: 'before',
  during: 'during faults',
  between: 'between faults',
  after: 'after',
};

function formatPercentiles({ p50, p95, p99 }: Latencies): string {
  if (p50 === null || p95 === null || p99 === null) return '–';
  return [p50, p95, p99].map(formatLatency).join(' / ');
}

function row(name: string, count: number, total: number): string {
  const share = total === 0 ? '' : formatPercent(count, total);
  return `  ${name.padEnd(24)}${pad(formatNumber(count), 8)}${pad(share, 9)}`;
}

function pad(text: string, width: number): string {
  return text.padStart(width);
}
