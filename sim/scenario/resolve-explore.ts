/** Resolves the `explore` section. It is not part of the resolved scenario, so editing it keeps stored runs valid. */
import { isAmbiguous } from '../../formats/numbers.ts';
import type { Source, SourcePath } from '../../formats/source.ts';
import { exploreSchema, type WrittenControl } from './aggregate/explore-schema.ts';
import type { Problems } from './problems.ts';
import { SectionReader } from './sections.ts';
import { readSetting } from './settings.ts';

type Value = string | number;

export interface Control {
  readonly name: string;
  readonly label: string;
  readonly about: string;
  readonly paths: readonly string[];
  /** The value at each position of the slider, in scenario syntax. */
  readonly values: readonly Value[];
  /** The position of the scenario's own value. */
  readonly baseline: number;
}

export interface ExploreSection {
  readonly question?: string | undefined;
  readonly controls: readonly Control[];
  readonly seeds?: number | undefined;
  readonly charts?: readonly string[] | undefined;
  readonly metrics?: readonly string[] | undefined;
  readonly assumptions?: readonly string[] | undefined;
}

const MAX_STEPS = 100;

/** `main` is the scenario as it is written, without overrides. */
export function resolveExplore(main: Source, problems: Problems): ExploreSection {
  const section = new SectionReader(main, [], problems).single('explore', exploreSchema);
  if (section === null || section.value === null) return { controls: [] };
  if (main.data['fidelity'] !== 'aggregate')
    problems.addOfKey(section.place, 'the explorer cannot run the message level', '"fidelity: aggregate"');
  const taken = new Set<string>();
  const controls = Object.entries(section.value.controls).flatMap(([name, written]) => {
    const place = section.place.at('controls', name);
    const paths = [written.set].flat();
    for (const path of paths) {
      if (taken.has(path)) problems.add(place.at('set'), `${path} is set twice`, 'one control for each path');
      taken.add(path);
    }
    const baseline = readBaseline(paths, place.at('set'), problems);
    const values = baseline === null ? null : listValues(written, baseline, place, problems);
    if (values === null) return [];
    return [
      {
        name,
        label: written.label,
        about: written.about.trim(),
        paths,
        values,
        baseline: values.indexOf(baseline!),
      },
    ];
  });
  return { ...section.value, controls };
}

function readBaseline(paths: readonly string[], place: SourcePath, problems: Problems): Value | null {
  const values = paths.map((path) => readSetting(place.source, path));
  const missing = values.findIndex((value) => typeof value !== 'string' && typeof value !== 'number');
  if (missing >= 0) {
    const hint = 'Check the path. If the key has a default, write its value in this file.';
    problems.add(place, `this file has no single value at ${paths[missing]}`, 'the baseline there', hint);
  } else if (new Set(values).size > 1)
    problems.add(place, `these paths have the values ${values.join(', ')}`, 'the same baseline at each');
  else return values[0] as Value;
  return null;
}

/** Splits a value such as `2.5EUR` into its number and its unit. Returns null for other text. */
function splitUnit(value: Value): { readonly number: number; readonly unit: string } | null {
  const [, digits, unit] = /^(-?\d*\.?\d+)\s*([^\d.,]*)$/.exec(String(value)) ?? [];
  return digits === undefined ? null : { number: Number(digits), unit };
}

/** Returns the values of the positions, including the baseline. Returns null after reporting a problem. */
function listValues(
  written: WrittenControl,
  baseline: Value,
  place: SourcePath,
  problems: Problems,
): Value[] | null {
  const refuse = (at: SourcePath, found: string, expected: string): null => {
    problems.add(at, found, expected);
    return null;
  };
  const keys = (['from', 'to', 'step'] as const).filter((key) => written[key] !== undefined);
  const { values } = written;
  if (keys.length !== (values === undefined ? 3 : 0))
    return refuse(place, 'the range of this control is unclear', 'either from, to and step, or values');
  if (values !== undefined) {
    if (values.length > MAX_STEPS || new Set(values).size < values.length)
      return refuse(
        place.at('values'),
        'there are too many values, or one is repeated',
        `at most ${MAX_STEPS} distinct values`,
      );
    return values.includes(baseline)
      ? values
      : refuse(place.at('values'), `the baseline is ${baseline}`, 'a list that contains it');
  }
  const own = splitUnit(baseline);
  if (own === null)
    return refuse(
      place,
      `the baseline "${baseline}" is not a plain number with a unit`,
      'values instead of a range',
    );
  for (const key of keys) {
    const value = written[key]!;
    if (splitUnit(value)?.unit !== own.unit)
      return refuse(
        place.at(key),
        `${key} is ${value}`,
        `a number with the unit of the baseline, ${baseline}`,
      );
    if (typeof value === 'string' && isAmbiguous(value.replace(own.unit, '').trim()))
      return refuse(place.at(key), `${value} is ambiguous`, 'no thousands separator, or a fourth decimal');
  }
  const [from, to, step] = keys.map((key) => splitUnit(written[key]!)!.number);
  if (from >= to || own.number < from || own.number > to)
    return refuse(
      place.at('from'),
      `the range is ${written.from} to ${written.to}`,
      `a rising range that contains the baseline, ${baseline}`,
    );
  const round = (number: number): number => Number(number.toFixed(9));
  const steps = Math.ceil(round((to - from) / step));
  if (step <= 0 || steps > MAX_STEPS)
    return refuse(
      place.at('step'),
      `step is ${written.step}`,
      `at least ${round((to - from) / MAX_STEPS)}${own.unit}`,
    );
  const numbers = Array.from({ length: steps }, (_, i) => round(from + i * step));
  return [...new Set([...numbers, to, own.number])]
    .sort((a, b) => a - b)
    .map((number) => (number === own.number ? baseline : joinUnit(number, own.unit)));
}

function joinUnit(number: number, unit: string): Value {
  // The fourth decimal keeps 1.125 from being read as 1125.
  return unit === '' ? number : `${number}${isAmbiguous(String(number)) ? '0' : ''}${unit}`;
}
