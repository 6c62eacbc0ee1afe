import type { Summary } from '../../sim/record/summary.ts';
import type { ResolvedExpectations } from '../../sim/scenario/expect/resolved-expectations.ts';
import { clip, wrap, type Say } from '../terminal/lines.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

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
  const all = Object.entries(invariants);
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
    const names = Object.entries(invariants)
      .filter(([, count]) => count.tier === tier && count.violated > 0)
      .map(([name]) => name);
    return names.length === 0 ? [] : wrap(`${label} violated: ${names.join(', ')}`, 70);
  });
}
