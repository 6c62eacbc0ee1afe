/** Short names for a study's factors, values and variants. */
import type { RunLabel } from '../../sim/study/variant.ts';
import type { Factor } from '../figures/study-data.ts';

/** The user's replacements for labels. Each key is a label, a path or a value. */
export type Renames = ReadonlyMap<string, string>;

/** Longer values are numbered. The page lists them in full. */
const MAX_VALUE = 40;

/** Returns the shortest ending of a path that starts with a name and that no other path has. */
function shorten(path: string, paths: readonly string[]): string {
  const parts = path.split('.');
  const endings = parts.map((_, i) => parts.slice(-1 - i).join('.'));
  const isOwn = (ending: string): boolean =>
    /^\D/.test(ending) && paths.every((other) => other === path || !`.${other}`.endsWith(`.${ending}`));
  return endings.find(isOwn) ?? path;
}

/** Returns the settings that vary, with the values that occur in `shown`. */
export function findFactors(
  all: readonly RunLabel[],
  shown: readonly RunLabel[],
  renames: Renames,
): Factor[] {
  const paths = [...new Set(all.flatMap(({ settings }) => Object.keys(settings)))].filter((path) =>
    all.some(({ settings }) => settings[path] !== all[0].settings[path]),
  );
  let numbered = 0;
  return paths.map((path) => {
    const values = [...new Set(shown.map((variant) => valueOf(variant, path)))];
    const isLong = values.some(({ length }) => length > MAX_VALUE);
    const levels = values.map((value) => {
      const label = isLong ? `#${++numbered}` : value;
      return { value, label: renames.get(label) ?? renames.get(value) ?? label };
    });
    const label = shorten(path, paths);
    return { path, label: renames.get(label) ?? renames.get(path) ?? label, levels };
  });
}

export function valueOf({ settings }: RunLabel, path: string): string {
  return Object.hasOwn(settings, path) ? settings[path] : '(not set)';
}

export function labelVariant(variant: RunLabel, factors: readonly Factor[], renames: Renames): string {
  const { name, settings, designRow } = variant;
  const isNamedBySettings = Object.keys(settings).some((path) => name.startsWith(`${path}=`));
  if (designRow !== undefined || !isNamedBySettings || factors.length === 0) return renames.get(name) ?? name;
  return labelSettings(variant, factors);
}

export function labelSettings(variant: RunLabel, factors: readonly Factor[]): string {
  const parts = factors.map(({ path, label, levels }) => {
    const value = valueOf(variant, path);
    // No-break spaces keep a setting on one line.
    return `${label}\u00a0=\u00a0${levels.find((one) => one.value === value)?.label ?? value}`;
  });
  return parts.join(', ');
}
