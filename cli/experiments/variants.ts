/** Turns the files, `--set` options and design of a command line into the variants of a study. */
import { allowsOutsideData } from '../terminal/outside-data.ts';
import { readFileSync } from 'node:fs';
import { applyMode, type ModeOptions } from '../terminal/fast-mode.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { decodeCsv } from '../../formats/csv/csv.ts';
import { DataError } from '../../formats/csv/data-error.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { Choice, Setting } from '../../sim/scenario/settings.ts';
import { listCommonTimes } from '../../sim/study/common-times.ts';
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
  const all = [...requests];
  const loaded = new Map<string, ResolvedScenario | null>();
  const variants: Variant[] = [];
  for (const request of all) {
    const variant = loadVariant(request, [], mode, loaded);
    if (variant === null) return null;
    onLoaded(variants.push(variant));
  }
  for (const [i, times] of listCommonTimes(variants).entries()) {
    const variant = times.length === 0 ? variants[i] : loadVariant(all[i], times, mode, loaded);
    if (variant === null) return null;
    variants[i] = variant;
  }
  const compared = shareTodaysPrices(
    variants,
    all.map(({ file }) => file),
  );
  if (compared[0].designRow === undefined) refuseEqualVariants(compared);
  return compared;
}

/** `times` are further settings, which do not label the variant. `loaded` caches the scenarios of repeated requests. */
function loadVariant(
  { file, settings: typed, name, design }: Request,
  times: readonly Setting[],
  mode: ModeOptions,
  loaded: Map<string, ResolvedScenario | null>,
): Variant | null {
  if (typed.some(({ path }) => path === 'seed'))
    throw new StudyError('--set seed has no effect in a study; use --seeds');
  const texts = Object.fromEntries(typed.map(({ path, text }) => [path, text]));
  const settings = [...typed, ...times];
  const key = JSON.stringify([file, texts, times]);
  if (!loaded.has(key)) {
    const written = loadToRun(file, undefined, settings);
    if (written === null && design !== undefined) printError(explainRow(design));
    loaded.set(key, written && applyMode(written, mode));
  }
  const scenario = loaded.get(key) ?? null;
  if (scenario === null) return null;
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
  return {
    name: name ?? scenario.name,
    settings: texts,
    scenario,
    ...(scenario.swarm === undefined ? {} : { under }),
    ...(design === undefined ? {} : { designRow: design.row }),
  };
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
