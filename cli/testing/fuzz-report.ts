import { MARKS } from '../../core/kernel/marks.ts';
import { BRANCHES } from '../../sim/checks/coverage.ts';
import { describeExpectations, listUnchecked, type Expectation } from '../../sim/run/expectations.ts';
import { expectationsUnderFaults } from '../../sim/generators/base/expectations.ts';
import type { Campaign } from '../../sim/fuzz/fuzz.ts';
import { swarmOf } from '../../sim/generators/independent.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { COLUMNS, printLine } from '../terminal/lines.ts';
import { printFinding, type FindingContext } from './finding-report.ts';
import { counted } from '../../formats/quantity-text.ts';

/** The `file` of a campaign on generated federations. */
export const GENERATED = '(generated federations)';

/** The result of one campaign, as `--json` prints it. */
export interface FuzzReport extends Pick<
  Campaign,
  | 'file'
  | 'seeds'
  | 'events'
  | 'seedsBeyondModel'
  | 'shareWithinModel'
  | 'exceededLimits'
  | 'progress'
  | 'findings'
  | 'guarantees'
  | 'internalChecks'
  | 'witnesses'
  | 'unseen'
  | 'marks'
  | 'faultKinds'
  | 'faultPairs'
  | 'maliciousRoles'
> {
  readonly verdict: 'pass' | 'violated' | 'vacuous' | 'unknown';
  /** The range of seeds that ran, or null if none did. */
  readonly completed: string | null;
  readonly checks: 'all' | 'guarantees';
  /** The invariants of `expect.always` that no seed evaluated. */
  readonly unevaluated: readonly string[];
  /** The expectations that cannot fail this campaign. */
  readonly unchecked: readonly Expectation[];
}

export function createReport(
  campaign: Campaign,
  scenario: ResolvedScenario,
  completed: string | null,
): FuzzReport {
  const { file, seeds, events, findings, guarantees, internalChecks } = campaign;
  const { witnesses, unseen, marks, faultKinds, faultPairs, maliciousRoles } = campaign;
  const { always = [], checks = 'all' } = scenario.expectations;
  // `always` applies to the campaign as a whole, because a fault may prevent the evaluation in any one seed.
  const expectations = { ...expectationsUnderFaults(scenario.expectations), always };
  const unchecked = listUnchecked(scenario.expectations, { ...scenario, expectations });
  const counts = { ...guarantees, ...internalChecks };
  const unevaluated = always.filter(
    (name) => (counts[name] ?? 0) === 0 && !unchecked.some((one) => one.name === name),
  );
  const passed = unevaluated.length > 0 ? 'vacuous' : 'pass';
  return {
    file,
    verdict: findings.length > 0 ? 'violated' : completed === null ? 'unknown' : passed,
    seeds,
    completed,
    events,
    seedsBeyondModel: campaign.seedsBeyondModel,
    shareWithinModel: campaign.shareWithinModel,
    exceededLimits: campaign.exceededLimits,
    progress: campaign.progress,
    findings,
    checks,
    unevaluated,
    unchecked,
    guarantees,
    internalChecks,
    witnesses,
    unseen,
    marks,
    faultKinds,
    faultPairs,
    maliciousRoles,
  };
}

/** Prints the verdict and the failures, and then how much a verdict of "nothing found" covers. */
export function printReport(report: FuzzReport, scenario: FindingContext['scenario'], wallMs: number): void {
  const { file, seeds, completed, verdict, findings, unevaluated, guarantees } = report;
  if (completed === null) return printLine(`${file}: not run`);
  const found = findings.length === 0 ? 'nothing found' : counted(findings.length, 'distinct failure');
  printLine(
    `${file}: seeds ${completed}, ${(wallMs / 1000).toFixed(1)} s, ${verdict === 'vacuous' ? 'vacuous' : found}`,
  );
  if (unevaluated.length > 0)
    printLine(
      `  No seed evaluated ${unevaluated.join(', ')}, which expect.always requires. Run more seeds, or add the workload that is missing.`,
    );
  for (const finding of findings) printFinding(finding, { seeds, checks: report.checks, scenario });
  printCounts(`Guarantees, by the number of seeds out of ${seeds} that evaluated them`, guarantees);
  const internal = Object.values(report.internalChecks);
  printLine(
    report.checks === 'guarantees'
      ? 'Internal checks: skipped'
      : `Internal checks: ${internal.filter((count) => count > 0).length} of ${internal.length} evaluated`,
  );
  printFaultModel(report);
  printUnchecked(report);
}

function printFaultModel(report: FuzzReport): void {
  const { seeds, seedsBeyondModel, shareWithinModel, exceededLimits, progress } = report;
  if (progress.all === 0) return;
  const share = (seconds: number): string => `${Math.round((100 * seconds) / progress.all)} %`;
  const percent = Math.round(100 * shareWithinModel!);
  printLine(
    `Within the fault model: ${seeds - seedsBeyondModel} of ${counted(seeds, 'seed')} (${percent} %)`,
  );
  const limits = Object.entries(exceededLimits).map(([limit, count]) => `${limit} ${count}`);
  if (limits.length > 0) printLine(`Exceeded limits, by seeds: ${limits.join(', ')}`);
  printLine(
    `Simulated time with progress rules: ${share(progress.settled)} settled, ${share(progress.recovering)} recovering`,
  );
}

function printUnchecked({ unchecked, witnesses }: FuzzReport): void {
  if (unchecked.length === 0) return;
  const withCounts = unchecked.map((one) =>
    one.key === 'never' || one.key === 'sometimes'
      ? { ...one, name: `${one.name} (in ${counted(witnesses[one.name!] ?? 0, 'seed')})` }
      : one,
  );
  printLine('\nExpectations that were not checked:');
  for (const line of describeExpectations(withCounts)) printLine(`  ${line}`);
  if (unchecked.some(({ key }) => key === 'never'))
    printLine('  To forbid an event under random faults, list it in expect.neverUnderFaults.');
}

/** Prints the lists that `--verbose` adds. */
export function printCoverage(report: FuzzReport, scenario: ResolvedScenario): void {
  const { faultKinds, faultPairs, unseen } = report;
  const kinds = swarmOf(scenario).kinds.length;
  if (report.checks === 'all') printCounts('Internal checks, by seeds', report.internalChecks);
  printCounts('Faults that had an effect, by seeds', faultKinds);
  printLine(
    `  kinds: ${Object.keys(faultKinds).length} of ${kinds}; pairs in one run: ${Object.keys(faultPairs).length} of ${(kinds * (kinds - 1)) / 2}`,
  );
  printCounts('Adversaries that had an effect, by seeds', report.maliciousRoles);
  printCounts('Events observed, by seeds', report.witnesses);
  printMarks(report);
  printLine(
    `\nNot covered, out of the ${BRANCHES.length} message kinds, decisions and orders of all features:`,
  );
  printLine(`  ${unseen.join('; ') || 'none'}`);
}

function printMarks({ marks }: FuzzReport): void {
  const reached = Object.entries(marks).filter(([, seeds]) => seeds > 0);
  printCounts('Coverage marks reached, by seeds', Object.fromEntries(reached));
  const missed = Object.entries(MARKS).filter(([name]) => marks[name] === 0);
  printLine(`\nCoverage marks missed, out of those of all features:${missed.length === 0 ? ' none' : ''}`);
  for (const [name, situation] of missed) printLine(`  ${name}: ${situation}`);
}

/** Prints counts in columns, lowest first. */
function printCounts(title: string, counts: Readonly<Record<string, number>>): void {
  const entries = Object.entries(counts).sort(([, left], [, right]) => left - right);
  printLine(`\n${title}:${entries.length === 0 ? ' none' : ''}`);
  const digits = String(entries.at(-1)?.[1]).length;
  const cells = entries.map(([name, count]) => `  ${String(count).padStart(digits)} ${name}`);
  const width = Math.max(...cells.map(({ length }) => length));
  const rows = Math.ceil(cells.length / Math.max(1, Math.floor(COLUMNS / width)));
  for (let row = 0; row < rows; row++)
    console.log(
      cells
        .flatMap((cell, i) => (i % rows === row ? cell.padEnd(width) : []))
        .join('')
        .trimEnd(),
    );
}
