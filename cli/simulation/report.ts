import type { DecisionReport } from '../../sim/checks/decisions.ts';
import { describeSeats } from '../../viz/decisions/election-text.ts';
import { describePieces } from '../../sim/base/stream-pieces.ts';
import type { ResolvedExpectations } from '../../sim/scenario/expect/resolved-expectations.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { LineCounts } from '../../sim/record/files.ts';
import { listCounts } from '../../sim/invariants/aliases.ts';
import { formatDuration } from '../../formats/units.ts';
import type { Delays } from '../../sim/checks/detector-accuracy.ts';
import { alignColumns, clip, counted, formatNumber, wrap } from '../terminal/lines.ts';
import { printMoney } from './money-report.ts';
import { printServing } from './serving-report.ts';
import { printFinalState, type FinalState } from './outcomes.ts';
import type { Latencies, Summary } from '../../sim/record/summary.ts';
import { printMetrics } from './metrics-report.ts';

export interface SavedSummary extends Summary {
  /** The final state of pods, models and trust. */
  readonly standing?: FinalState;
  /** Line counts of the output files, so that readers can detect truncation. */
  readonly written?: LineCounts;
}

export function printSummary(
  summary: SavedSummary,
  { about, durationUs, expectations }: Pick<ResolvedScenario, 'about' | 'durationUs' | 'expectations'>,
  path: string,
): void {
  const minutes = summary.simulatedUs / 60_000_000;
  const say = (line = ''): void => console.log(line);
  say();
  const size = `${counted(summary.nodes, 'node')} in ${counted(summary.clusters, 'cluster')}`;
  say(`${summary.scenario}, seed ${summary.seed}: ${formatNumber(minutes)} simulated minutes, ${size}`);
  say();
  for (const line of wrap(about, 78)) say(line);
  say();
  const hasOthers = [summary.pods, summary.agents, summary.decisions].some((one) => one !== undefined);
  const hasRequests = summary.requests.total > 0 || !hasOthers;
  if (summary.warmUpUs !== undefined)
    say(`Request and serving metrics exclude a warm-up of ${summary.warmUpUs / 1e6} s.\n`);
  if (hasRequests) printRequests(summary, say);
  printAgents(summary, say);
  printPods(summary, say);
  printDecisions(summary, say);
  printMoney(summary, say);
  if (summary.standing !== undefined) printFinalState(summary.standing, say);
  if (hasRequests) printLatencies(summary, say);
  printServing(summary, say);
  printMetrics(summary, say);
  printFaults(summary, say);
  printMembership(summary, say);
  printDiscovery(summary, say);
  printMessages(summary, say);
  const rate = `${formatNumber(summary.eventsPerSecond)} per second`;
  say(`${formatNumber(summary.events)} events in ${(summary.wallMs / 1000).toFixed(1)} s, ${rate}`);
  say();
  const isUnasked = summary.verdict === 'pass' && hasRequests && expectsNothing(expectations);
  say(
    `verdict  ${summary.verdict}${isUnasked ? '   (no expectations for requests are set; see `expect`)' : ''}`,
  );
  say(`checks   ${describeInvariants(summary)}`);
  if (summary.checks === 'guarantees' && summary.fast === undefined)
    say('         guarantees only; the internal checks were skipped');
  for (const line of listViolated(summary)) say(`         ${line}`);
  for (const reason of summary.reasons.slice(0, MOST_REASONS)) {
    wrap(reason, 69).forEach((line, i) => say(`       ${i === 0 ? '· ' : '  '}${clip(line, 71)}`));
  }
  const omitted = summary.reasons.length - MOST_REASONS;
  if (omitted > 0) say(`         and ${omitted} more, in summary.json`);
  for (const warning of summary.warnings ?? [])
    wrap(warning, 69).forEach((line, i) => say((i === 0 ? 'warning' : '').padEnd(9) + line));
  for (const text of describePieces(summary))
    wrap(text, 69).forEach((line, i) => say((i === 0 ? 'pieces' : '').padEnd(9) + line));
  summary.fast?.omits
    .flatMap((omission) => wrap(`omits ${omission}`, 69))
    .forEach((line, i) => say((i === 0 ? 'fast' : '').padEnd(9) + line));
  summary.singlePointsOfFailure.forEach((point, i) => {
    wrap(point, 54).forEach((line, j) =>
      say(`${i + j === 0 ? 'single points of failure' : ''}`.padEnd(26) + line),
    );
  });
  const isWhole = summary.simulatedUs >= durationUs;
  const upTo = isWhole ? '' : `up to ${formatDuration(summary.simulatedUs)}: `;
  say(`digest   ${summary.digest}   (${upTo}the same on every machine)`);
  say(`written  ${path}/`);
  say(`view     npx watershed view ${path}`);
}

/** Returns true if the scenario accepts any request outcome except INTERNAL. */
function expectsNothing({ okAtLeastPpm, levels = [], never, sometimes }: ResolvedExpectations): boolean {
  return (
    okAtLeastPpm === 0 && levels.length + sometimes.length === 0 && never.every((one) => one === 'INTERNAL')
  );
}

const MOST_REASONS = 5;

/** Says how many invariants were exercised, how often, and which were violated. */
function describeInvariants({ invariants }: Summary): string {
  const all = listCounts(invariants);
  const tested = all.filter(([, { checked }]) => checked > 0);
  const checks = tested.reduce((sum, [, { checked }]) => sum + checked, 0);
  const broken = all.filter(([, { violated }]) => violated > 0);
  const kept = broken.length === 0 ? 'no violations' : `${broken.length} violated`;
  return clip(
    `${tested.length} of ${all.length} invariants, checked ${formatNumber(checks)} times; ${kept}`,
    70,
  );
}

function listViolated({ invariants }: Summary): string[] {
  return Object.entries({ guarantee: 'guarantees', internal: 'internal checks' }).flatMap(([tier, label]) => {
    const names = listCounts(invariants)
      .filter(([, count]) => count.tier === tier && count.violated > 0)
      .map(([name]) => name);
    return names.length === 0 ? [] : wrap(`${label} violated: ${names.join(', ')}`, 70);
  });
}

type Say = (line?: string) => void;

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
  const rows = Object.entries(summary.latencyMsByRegion).map(([region, byPhase]) => [
    region,
    ...(hasFaults ? SHOWN_PHASES : SHOWN_PHASES.slice(0, 1)).map(([phase]) =>
      formatPercentiles(byPhase[phase]),
    ),
  ]);
  if (hasFaults) rows.unshift(['', ...SHOWN_PHASES.map(([, heading]) => heading)]);
  rows.push(['all requests', formatPercentiles(summary.latencyMs)]);
  say("Latency, seconds: p50 / p95 / p99, by the user's home region");
  for (const line of alignColumns(rows, 78)) say(`  ${line}`);
  say();
}

/** Requests sent between two faults appear only in summary.json. */
const SHOWN_PHASES = [
  ['before', 'before'],
  ['during', 'during faults'],
  ['after', 'after'],
] as const;

function formatPercentiles({ p50, p95, p99 }: Latencies): string {
  if (p50 === null || p95 === null || p99 === null) return '–';
  const digits = (ms: number): number => (ms < 1_000 ? 2 : ms < 100_000 ? 1 : 0);
  return [p50, p95, p99].map((ms) => (ms / 1000).toFixed(digits(ms))).join(' / ');
}

function printFaults({ faults }: Summary, say: Say): void {
  if (faults.length === 0) return;
  say('Faults');
  for (const { label, fired, affected } of faults) {
    const became = fired === 0 ? 'never fired' : `affected ${formatNumber(affected)}`;
    say(`  ${clip(label, 56).padEnd(57)}${became}`);
  }
  if (faults.some(({ label }) => label.includes('cutLink '))) {
    say('  For cutLink, "affected" counts the pairs of regions whose latency changed,');
    say('  plus the messages dropped for lack of a path. It does not count requests.');
  }
  say();
}

/** Prints nothing if no node crashed, left or was suspected. */
function printMembership({ membership }: Summary, say: Say): void {
  const { suspected, refuted, dead, left, crashes, suspicionMs, deathMs } = membership;
  const givenUp = dead.rightly + dead['cut-off'] + dead.falsely;
  if (suspected + givenUp + left + crashes === 0) return;
  say('Failure detection');
  if (suspected > 0)
    say(`  suspected ${formatNumber(suspected)} times, refuted ${formatNumber(refuted)} times`);
  if (givenUp > 0) {
    const truths = [
      [dead.rightly, 'correctly'],
      [dead['cut-off'], 'partitioned'],
      [dead.falsely, 'falsely'],
    ] as const;
    const parts = truths.flatMap(([count, what]) => (count > 0 ? [`${formatNumber(count)} ${what}`] : []));
    say(`  declared dead ${formatNumber(givenUp)} times: ${parts.join(', ')}`);
  }
  if (left > 0) say(`  graceful leaves observed: ${formatNumber(left)}`);
  if (crashes > 0) {
    const found = `${formatNumber(suspicionMs.count)} suspected${spanOf(suspicionMs)}`;
    const lost = `${formatNumber(deathMs.count)} declared dead${spanOf(deathMs)}`;
    say(`  ${formatNumber(crashes)} ${crashes === 1 ? 'crash' : 'crashes'}: ${found}, ${lost}`);
  }
  say();
}

/** Formats the range from p50 to p99. */
function spanOf({ p50, p99 }: Delays): string {
  if (p50 === null || p99 === null) return '';
  return p50 === p99 ? ` after ${inSeconds(p50)} s` : ` after ${inSeconds(p50)} – ${inSeconds(p99)} s`;
}

function inSeconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function printDiscovery({ discovery, borders }: Summary, say: Say): void {
  const { joined, removed, quarantined, sessionsUp, sessionsDown, clusters, ejected } = discovery;
  const lines: string[] = [];
  const add = (what: string, counts: readonly (readonly [number, string])[]): void => {
    const parts = counts
      .filter(([count]) => count > 0)
      .map(([count, how]) => `${formatNumber(count)} ${how}`);
    if (parts.length > 0) lines.push(`  ${what.padEnd(12)}${parts.join(', ')}`);
  };
  add('directories', [
    [joined, 'listed'],
    [removed, 'removed'],
    [quarantined, 'quarantined'],
  ]);
  add('sessions', [
    [sessionsUp, 'opened'],
    [sessionsDown, 'closed'],
    [borders.sessionsUp, 'open at the end'],
  ]);
  add('clusters', [[clusters, 'discovered by bridges']]);
  add('breakers', [[ejected, 'peers temporarily ejected']]);
  if (lines.length === 0) return;
  say('Discovery');
  for (const line of lines) say(line);
  say();
}

function printMessages({ messages, dropped, duplicated }: Summary, say: Say): void {
  const byType = new Map<string, number>();
  for (const [name, count] of Object.entries(messages)) {
    const type = name.slice(0, name.indexOf('/'));
    byType.set(type, (byType.get(type) ?? 0) + count);
  }
  say('Messages by type');
  const parts = [...byType].map(([type, count]) => `${type} ${formatNumber(count)}`);
  for (let i = 0; i < parts.length; i += 3)
    say(
      `  ${parts
        .slice(i, i + 3)
        .map((part) => part.padEnd(24))
        .join(' ')}`.trimEnd(),
    );
  const lost = Object.entries(dropped)
    .filter(([, count]) => count > 0)
    .map(([fate, count]) => `${formatNumber(count)} ${fate}`);
  if (duplicated > 0) lost.push(`${formatNumber(duplicated)} duplicated`);
  if (lost.length > 0) say(`  of these: ${lost.join(', ')}`);
  say();
}

function row(name: string, count: number, total: number): string {
  const share = total === 0 ? '' : `${((100 * count) / total).toFixed(1)} %`;
  return `  ${name.padEnd(24)}${pad(formatNumber(count), 8)}${pad(share, 9)}`;
}

function pad(text: string, width: number): string {
  return text.padStart(width);
}
