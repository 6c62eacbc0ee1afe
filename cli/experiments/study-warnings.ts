/** The lines below a study's tables, which say what its figures cover. */
import { describeExpectations, listUnchecked } from '../../sim/run/expectations.ts';
import type { Analysis } from '../../sim/study/analysis.ts';
import { describeChosenTimes } from '../../sim/study/common-times.ts';
import { countChangedDecisions } from '../../sim/study/decision-hashes.ts';
import { findMissedMonthEndUs } from '../../sim/study/partial-month.ts';
import type { Precision } from '../../sim/study/precision.ts';
import type { StudyOutcome } from '../../sim/study/report.ts';
import { columnOf, type CompactResult } from '../../sim/study/results.ts';
import { findOriginals, isLargeDesign, type Variant } from '../../sim/study/variant.ts';
import { listOmissions } from '../../sim/base/fast-mode.ts';
import { describePieces, reportPieces } from '../../sim/base/stream-pieces.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

export function listWarnings(study: StudyOutcome, analysis: Analysis): string[] {
  const { variants, results, progress } = study;
  const repeats =
    variants[0].designRow === undefined ? 0 : variants.length - new Set(findOriginals(variants)).size;
  const groups = isLargeDesign(variants)
    ? [{ which: '', runs: [...new Set(results.flat())] }]
    : results.map((runs, i) => ({ which: variants.length === 1 ? '' : ` of ${variants[i].name}`, runs }));
  return [
    ...describeChosenTimes(variants),
    ...analysis.caveats,
    ...describeChecks(variants),
    ...new Set(variants.flatMap(({ scenario }) => describePieces(reportPieces(scenario)))),
    ...new Set(
      variants.flatMap(({ scenario }) => listOmissions(scenario).map((one) => `Fast mode omitted ${one}.`)),
    ),
    ...new Set(
      variants.flatMap(({ scenario }) =>
        describeExpectations(listUnchecked(scenario.expectations, scenario)).map(
          (one) => `Not checked: ${one}`,
        ),
      ),
    ),
    ...(progress.precision?.isReached === true ? [describePrecision(progress.precision)] : []),
    ...(repeats === 0
      ? []
      : [
          `Rows that repeat an earlier row share its runs: ${formatNumber(repeats)} of ${formatNumber(variants.length)}.`,
        ]),
    ...describeEqualOutcomes(study, analysis),
    ...new Set(variants.flatMap(({ scenario }) => describePartialMonth(scenario))),
    ...groups.flatMap(({ which, runs }) =>
      describeVerdicts(
        runs.filter((run) => run !== null),
        which,
      ),
    ),
  ];
}

function describeChecks(variants: readonly Variant[]): string[] {
  const all = variants.map(({ scenario }) => scenario.expectations);
  if (all.some(({ keepsNamedChecks }) => keepsNamedChecks))
    return ['checks   guarantees and expect.always; --checks all adds the internal checks'];
  return all.some(({ checks }) => checks === 'guarantees')
    ? ['checks   guarantees only; the internal checks were skipped (see --checks)']
    : [];
}

export function formatWidth(width: number | null): string {
  return width === null ? 'unknown' : String(Number(width.toPrecision(3)));
}

export function describePrecision({ metric, width, seeds, widest, isReached }: Precision): string {
  const state = `the widest interval of "${metric}" is ${formatWidth(widest)} wide (target: ${width})`;
  if (isReached) return `Stopped at ${counted(seeds, 'seed')}: ${state}.`;
  const cause =
    widest === null ? `"${metric}" has too few differing values for an interval in some variant` : state;
  return `Target width not reached at the cap of ${counted(seeds, 'seed')}: ${cause}. Raise --max-seeds to continue; stored runs are reused.`;
}

/** Warns if variants have identical decisions and metrics. Message counts are noisy, so they only need to agree within error. */
function describeEqualOutcomes({ variants, results }: StudyOutcome, analysis: Analysis): string[] {
  const twins = variants.filter((_, i) => {
    const { base, isInvalid, differences } = analysis.variants[i];
    if (isInvalid || analysis.variants[base].isInvalid) return false;
    if (base === i || !results[i].some(Boolean) || results[base][0] === results[i][0]) return false;
    if (countChangedDecisions(results[base], results[i]) !== undefined) return false;
    return analysis.metrics.every((metric) =>
      metric.name.startsWith('messages')
        ? Math.abs(differences[metric.name]?.mean ?? 0) <= (differences[metric.name]?.margin ?? Infinity)
        : columnOf(results[base], metric).join() === columnOf(results[i], metric).join(),
    );
  });
  if (twins.length === 0) return [];
  const names = `${twins[0].name}${twins.length > 1 ? `, and ${twins.length - 1} more` : ''}`;
  const varied = Object.keys(variants[0].settings).filter((path) =>
    variants.some(({ settings }) => settings[path] !== variants[0].settings[path]),
  );
  // The only varied setting is in use if another of its values has an effect.
  const isUsed = varied.length === 1 && twins.length < new Set(findOriginals(variants)).size - 1;
  const hint = isUsed ? '' : ' The setting may be unused here, or overridden by a cluster or a voting track.';
  return [`${names}: no outcome differs under any seed.${hint}`];
}

function describePartialMonth(scenario: Variant['scenario']): string[] {
  const endUs = findMissedMonthEndUs(scenario);
  if (endUs === undefined) return [];
  return [
    `The last month is incomplete, so “pay” and “costs covered” have no value. To measure them, set "duration: ${Math.floor(endUs / 1_000_000)}s".`,
  ];
}

function describeVerdicts(runs: readonly CompactResult[], which: string): string[] {
  const vacuous = runs.filter(({ verdict }) => verdict === 'vacuous');
  // The opening already gives the reasons of invalid runs.
  const failed = runs.filter(
    ({ verdict, reason, warnings = [] }) =>
      verdict !== 'pass' && verdict !== 'vacuous' && !warnings.some(({ text }) => text === reason),
  );
  const seeds = [...new Set(failed.map(({ seed }) => seed))];
  return [
    ...(vacuous.length === 0
      ? []
      : [`${counted(vacuous.length, 'run')}${which} vacuous: ${vacuous[0].reason}`]),
    ...(failed.length === 0
      ? []
      : [
          `${counted(failed.length, 'run')}${which} did not pass: seeds ${seeds.slice(0, 12).join(', ')}${seeds.length > 12 ? ' …' : ''}`,
          `  ${failed[0].verdict}: ${failed[0].reason}`,
        ]),
  ];
}
