/** Summarises the warnings of a study's runs by variant. */
import { combineAdvice, describeAdvice } from '../base/run-times.ts';
import type { Warning, WarningType } from '../base/warnings.ts';
import type { VariantResults } from './results.ts';

/** A warning that some of a variant's runs gave, as the first of them worded it. Its figures may differ in the others. */
export interface VariantWarning extends Warning {
  /** The seed of that run. */
  readonly seed: number;
  /** The number of runs with this warning. */
  readonly runs: number;
}

/** A warning with the variants that it concerns, ready to show. */
export type WarningLine = Pick<Warning, 'type' | 'text'>;

/** Warnings are merged if they have the same subject, and the rest differs only in its figures. */
function patternOf(text: string): string {
  const [subject, ...rest] = text.split(': ');
  return subject + rest.join().replace(/-?\d[\d.,]*/g, '');
}

/** One invalid run suffices, because leaving out its seed would bias the mean of the others. */
export function hasInvalidRun(results: VariantResults): boolean {
  return results.some((run) => run?.warnings?.some(({ type }) => type === 'invalid'));
}

export function countWarnings(results: VariantResults): VariantWarning[] {
  const merged = new Map<string, VariantWarning>();
  for (const { seed, warnings = [] } of results.filter((run) => run !== null)) {
    const seen = new Set<string>();
    for (const [text, warning] of new Map(warnings.map((one) => [one.text, one]))) {
      // Two warnings of one run are never merged.
      const key = seen.has(patternOf(text)) ? text : patternOf(text);
      seen.add(key);
      const known = merged.get(key) ?? { ...warning, seed, runs: 0 };
      merged.set(key, { ...known, runs: known.runs + 1 });
    }
  }
  return [...merged.values()];
}

interface WarnedVariant {
  readonly runs: readonly unknown[];
  readonly warnings?: readonly VariantWarning[];
}

const MAX_LINES = 10;
const MAX_NAMED = 6;
const URGENCY: readonly WarningType[] = ['invalid', 'result', 'note'];

/**
 * Returns a line for each warning of the runs, with its variants and the number of their runs, and then the study's own
 * notes. Runs that are too short share one line, whose times suit all of them.
 */
export function describeWarnings(
  { variants, warnings: notes = [] }: { variants: readonly WarnedVariant[]; warnings?: readonly string[] },
  nameOf: (i: number) => string,
): WarningLine[] {
  const all = variants.flatMap(({ warnings = [] }) => warnings);
  const advice = combineAdvice(all.flatMap((one) => one.advice ?? []));
  const byText = new Map<string, { type: WarningType; runsByVariant: Map<number, number> }>();
  for (const [variant, { warnings = [] }] of variants.entries())
    for (const warning of warnings) {
      const text = warning.advice === undefined ? warning.text : describeAdvice(advice!);
      if (!byText.has(text)) byText.set(text, { type: warning.type, runsByVariant: new Map() });
      const { runsByVariant } = byText.get(text)!;
      runsByVariant.set(variant, (runsByVariant.get(variant) ?? 0) + warning.runs);
    }
  const repeats = new Map<string, number>();
  const lines = [...byText].map(([text, { type, runsByVariant }]) => {
    const places = [...runsByVariant].map(([variant, runs]) => ({ variant, runs }));
    const rank = repeats.get(patternOf(text)) ?? 0;
    repeats.set(patternOf(text), rank + 1);
    if (places.length === variants.length && places.every(({ runs }, i) => runs === variants[i].runs.length))
      return { rank: rank + 0.5, type, text: `every run: ${text}` };
    const named = places
      .slice(0, MAX_NAMED)
      .map(({ variant, runs }) => `${nameOf(variant)} (${runs} of ${variants[variant].runs.length} runs)`);
    const others = places.length > MAX_NAMED ? ` and ${places.length - MAX_NAMED} more` : '';
    return { rank, type, text: `${named.join(', ')}${others}: ${text}` };
  });
  // Each cause gets a line before any gets a second. A warning about some variants distorts comparisons, so it leads.
  const shown = lines
    .sort(
      (a, b) =>
        Math.floor(a.rank) - Math.floor(b.rank) ||
        URGENCY.indexOf(a.type) - URGENCY.indexOf(b.type) ||
        a.rank - b.rank,
    )
    .slice(0, MAX_LINES)
    .map(({ type, text }) => ({ type, text }));
  const omitted = lines.length > MAX_LINES ? [`warnings.csv has ${lines.length - MAX_LINES} more`] : [];
  return [...shown, ...[...omitted, ...notes].map((text): WarningLine => ({ type: 'note', text }))];
}
