import { listCounts } from '../../sim/invariants/aliases.ts';
import type { Summary } from '../../sim/record/summary.ts';
import type { ResolvedExpectations } from '../../sim/scenario/expect/resolved-expectations.ts';
import { clip, formatNumber, wrap, type Say } from '../terminal/lines.ts';

const MOST_REASONS = 5;

type Judged = Pick<Summary, 'verdict' | 'reasons'>;

/** Prints the verdict and its first reasons. `limitOfPass` says what a pass does not show. */
export function printVerdict({ verdict, reasons }: Judged, limitOfPass: string | null, say: Say): void {
  say(`verdict  ${verdict}${verdict === 'pass' && limitOfPass !== null ? `   (${limitOfPass})` : ''}`);
  for (const reason of reasons.slice(0, MOST_REASONS)) {
    wrap(reason, 69).forEach((line, i) => say(`       ${i === 0 ? '· ' : '  '}${clip(line, 71)}`));
  }
  const omitted = reasons.length - MOST_REASONS;
  if (omitted > 0) say(`         and ${omitted} more, in summary.json`);
}

/** Repeats a verdict other than `pass`, because a long report scrolls it off the screen. */
export function repeatFailure({ verdict }: Judged, say: Say): void {
  if (verdict !== 'pass') say(`\nThe verdict is "${verdict}". The reasons are at the top of this report.`);
}

export function printWarnings(warnings: readonly string[], say: Say): void {
  for (const warning of warnings)
    wrap(warning, 69).forEach((line, i) => say((i === 0 ? 'warning' : '').padEnd(9) + line));
}

/** Prints the checks behind the verdict. */
export function printChecks(summary: Summary, say: Say): void {
  say(`checks   ${describeInvariants(summary)}`);
  if (summary.fast !== undefined) say('         fast mode skips most invariants');
  else if (summary.checks === 'guarantees') say('         guarantees only; the internal checks were skipped');
  for (const line of listViolated(summary)) say(`         ${line}`);
}

/** Returns true if the scenario accepts any request outcome except INTERNAL. */
export function expectsNothing({
  okAtLeastPpm,
  levels = [],
  never,
  sometimes,
}: ResolvedExpectations): boolean {
  return (
    okAtLeastPpm === 0 && levels.length + sometimes.length === 0 && never.every((one) => one === 'INTERNAL')
  );
}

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
