/** Turns the files, `--set` options and design of a command line into the variants of a study. */
import { allowsOutsideData } from '../terminal/outside-data.ts';
import { readFileSync } from 'node:fs';
import { applyMode, type ModeOptions } from '../terminal/fast-mode.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { decodeCsv } from '../../formats/csv/csv.ts';
import { DataError } from '../../formats/csv/data-error.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { Choice } from '../../sim/scenario/settings.ts';
import { readDesign } from '../../sim/study/design.ts';
import { findOriginals, StudyError, type Variant } from '../../sim/study/variant.ts';
import type { TypedSetting } from '../terminal/overrides.ts';
import { cliExtensions } from '../terminal/extensions.ts';
import { printError, printNote } from '../terminal/lines.ts';
import { loadToRun } from '../terminal/load-scenario.ts';
import { shareTodaysPrices } from '../../sim/study/same-today.ts';

/** A variant before its file is loaded. */
export interface Request {
  readonly file: string;
  readonly settings: readonly TypedSetting[];
  /** Defaults to the scenario's name. */
  readonly name?: string;
  /** The design that the settings come from, and their place in it. */
  readonly design?: { readonly file: string; readonly line: number; readonly row: number };
}

/** Yields the combinations lazily, so that an oversized sweep is refused before any of them is built. */
export function* combineChoices(
  file: string,
  [first, ...rest]: readonly Choice[],
  settings: readonly TypedSetting[] = [],
): Generator<Request> {
  if (first !== undefined)
    for (const value of first.values)
      yield* combineChoices(file, rest, [...settings, { path: first.path, ...value }]);
  else if (settings.length === 0) yield { file, settings };
  else yield { file, settings, name: settings.map(({ path, text }) => `${path}=${text}`).join(' ') };
}

/** Returns a request for each row of a design. The `common` settings apply to every row. Throws StudyError. */
export function requestDesign(file: string, design: string, common: readonly TypedSetting[]): Request[] {
  try {
    return readDesign(decodeCsv(readFileSync(design), design, printNote)).map(({ line, settings }, i) => ({
      file,
      settings: [...common, ...settings],
      name: `row ${i + 1}`,
      design: { file: design, line, row: i + 1 },
    }));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!(error instanceof DataError) && code === undefined) throw error;
    const reason = { ENOENT: 'there is no such file', EISDIR: 'this is a folder; expected a CSV file' }[
      code!
    ];
    throw new StudyError(`${design}: ${reason ?? message}`);
  }
}

/** Loads the variants. If a scenario is invalid, prints its problems and returns null. Throws StudyError. */
export function loadVariants(
  requests: Iterable<Request>,
  mode: ModeOptions,
  onLoaded: (count: number) => void,
): Variant[] | null {
  const variants: Variant[] = [];
  const files: string[] = [];
  const loaded = new Map<string, ResolvedScenario>();
  for (const { file, settings, name, design } of requests) {
    if (settings.some(({ path }) => path === 'seed'))
      throw new StudyError('--set seed has no effect in a study; use --seeds');
    const texts = Object.fromEntries(settings.map(({ path, text }) => [path, text]));
    const key = JSON.stringify([file, texts]);
    if (!loaded.has(key)) {
      const written = loadToRun(file, undefined, settings);
      if (written === null && design !== undefined) printError(explainRow(design));
      const scenario = written && applyMode(written, mode);
      if (scenario === null) return null;
      loaded.set(key, scenario);
    }
    const scenario = loaded.get(key)!;
    // A scenario with random faults is reloaded for each seed, so that each run equals the one from `run --seed`.
    const under = (seed: number): ResolvedScenario =>
      applyMode(
        loadScenario(file, {
          seed,
          settings,
          extensions: cliExtensions(),
          allowOutsideData: allowsOutsideData(),
        }),
        mode,
      )!;
    variants.push({
      name: name ?? scenario.name,
      settings: texts,
      scenario,
      ...(scenario.swarm === undefined ? {} : { under }),
      ...(design === undefined ? {} : { designRow: design.row }),
    });
    files.push(file);
    onLoaded(variants.length);
  }
  const compared = shareTodaysPrices(variants, files);
  if (compared[0].designRow === undefined) refuseEqualVariants(compared);
  return compared;
}

function explainRow({ file, line, row }: NonNullable<Request['design']>): string {
  return (
    `${file}: line ${line}: the scenario is invalid with the values of this row (design row ${row}).\n` +
    'If a column needs a unit, add it to the header, e.g. "users.0.rate (/min)".\n' +
    'If it needs whole numbers, round them where you make the design.'
  );
}

/** Designs repeat rows on purpose. Elsewhere, equal variants are a mistake. */
function refuseEqualVariants(variants: readonly Variant[]): void {
  for (const [i, original] of findOriginals(variants).entries())
    if (original !== i)
      throw new StudyError(
        `These two variants resolve to the same scenario:\n  ${variants[original].name}\n  ${variants[i].name}\n` +
          'Remove one of them. If they should differ, check whether the scenario overrides the value elsewhere.',
      );
}
