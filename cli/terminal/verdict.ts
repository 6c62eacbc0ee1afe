/** The verdict and the warnings with which the report of a run opens, at either fidelity. */
import type { Warning } from '../../sim/base/warnings.ts';
import { findShortfall, type JudgedRun } from '../../viz/words/shortfalls.ts';
import { clip, wrap, type Say } from './lines.ts';

const MOST_REASONS = 5;

/** Prints the verdict and its first reasons. `limitOfPass` says what a pass does not show. */
export function printVerdict(run: JudgedRun, limitOfPass: string | null, say: Say): void {
  const { verdict, reasons = [] } = run;
  const remark =
    verdict === 'violated'
      ? `the run ${findShortfall(run)!.predicate}`
      : verdict === 'pass'
        ? limitOfPass
        : null;
  say(`verdict  ${verdict}${remark === null ? '' : `   (${remark})`}`);
  for (const reason of reasons.slice(0, MOST_REASONS)) {
    wrap(reason, 69).forEach((line, i) => say(`       ${i === 0 ? '· ' : '  '}${clip(line, 71)}`));
  }
  const omitted = reasons.length - MOST_REASONS;
  if (omitted > 0) say(`         and ${omitted} more, in summary.json`);
}

/** Repeats a verdict other than `pass`, because a long report scrolls it off the screen. */
export function repeatFailure({ verdict }: JudgedRun, say: Say): void {
  if (verdict !== 'pass') say(`\nThe verdict is "${verdict}". The reasons are at the top of this report.`);
}

/** Prints each warning under the name of its type, unless the verdict gave it as one of its `reasons`. */
export function printWarnings(warnings: readonly Warning[], reasons: readonly string[], say: Say): void {
  for (const { type, text } of warnings.filter((one) => !reasons.includes(one.text)))
    wrap(text, 69).forEach((line, i) => say((i === 0 ? type : '').padEnd(9) + line));
}
