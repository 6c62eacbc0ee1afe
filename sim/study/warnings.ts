/** Summarises the warnings of a study's runs by variant. */
import { kindOfWarning } from '../record/warning-kinds.ts';
import { combineLengthWarnings } from './length-advice.ts';
import type { VariantResults } from './results.ts';

/** A warning that some of a variant's runs gave. */
export interface VariantWarning {
  /** The wording in the first such run. Its figures may differ in the others. */
  readonly text: string;
  /** The seed of that run. */
  readonly seed: number;
  /** The number of runs with this warning. */
  readonly runs: number;
}

/** Warnings are of one kind if they have the same subject, and the rest differs only in its figures. */
function kindOf(text: string): string {
  const [subject, ...rest] = text.split(': ');
  return subject + rest.join().replace(/-?\d[\d.,]*/g, '');
}

export function countWarnings(results: VariantResults): VariantWarning[] {
  const byKind = new Map<string, VariantWarning>();
  for (const { seed, warnings = [] } of results.filter((run) => run !== null)) {
    const seen = new Set<string>();
    for (const text of new Set(warnings)) {
      // Two warnings of one run are never merged.
      const kind = seen.has(kindOf(text)) ? text : kindOf(text);
      seen.add(kind);
      const known = byKind.get(kind) ?? { text, seed, runs: 0 };
      byKind.set(kind, { ...known, runs: known.runs + 1 });
    }
  }
  return [...byKind.values()];
}

interface WarnedVariant {
  readonly runs: readonly unknown[];
  readonly warnings?: readonly VariantWarning[];
}

const MAX_LINES = 10;
const MAX_NAMED = 6;

/** Returns a line for each warning, with its variants and the number of their runs. Runs that are too short share one. */
export function describeWarnings(
  variants: readonly WarnedVariant[],
  nameOf: (i: number) => string,
): string[] {
  const texts = variants.flatMap(({ warnings = [] }) => warnings.map(({ text }) => text));
  const tooShort = combineLengthWarnings(texts)?.text;
  const runsByText = new Map<string, Map<number, number>>();
  for (const [variant, { warnings = [] }] of variants.entries())
    for (const warning of warnings) {
      const text = kindOfWarning(warning.text) === 'too-short' ? (tooShort ?? warning.text) : warning.text;
      const runsByVariant = runsByText.get(text) ?? new Map<number, number>();
      runsByVariant.set(variant, (runsByVariant.get(variant) ?? 0) + warning.runs);
      runsByText.set(text, runsByVariant);
    }
  const repeats = new Map<string, number>();
  const lines = [...runsByText].map(([text, runsByVariant]) => {
    const places = [...runsByVariant].map(([variant, runs]) => ({ variant, runs }));
    const rank = repeats.get(kindOf(text)) ?? 0;
    repeats.set(kindOf(text), rank + 1);
    if (places.length === variants.length && places.every(({ runs }, i) => runs === variants[i].runs.length))
      return { rank: rank + 0.5, line: `every run: ${text}` };
    const named = places
      .slice(0, MAX_NAMED)
      .map(({ variant, runs }) => `${nameOf(variant)} (${runs} of ${variants[variant].runs.length} runs)`);
    const others = places.length > MAX_NAMED ? ` and ${places.length - MAX_NAMED} more` : '';
    return { rank, line: `${named.join(', ')}${others}: ${text}` };
  });
  // Each kind gets a line before any gets a second. A warning about some variants distorts comparisons, so it leads.
  const shown = lines
    .sort((a, b) => a.rank - b.rank)
    .slice(0, MAX_LINES)
    .map(({ line }) => line);
  return lines.length > MAX_LINES ? [...shown, `warnings.csv has ${lines.length - MAX_LINES} more`] : shown;
}
