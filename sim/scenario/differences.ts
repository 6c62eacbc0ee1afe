/** Lists the settings in which two resolved scenarios differ. */
import { writeFault } from './faults/write-faults.ts';
import type { ResolvedScenario } from './resolved.ts';
import { writeDuration, writeShare, writeSize } from '../../formats/write-quantities.ts';
import { groupBy } from '../base/group-by.ts';

export interface SettingDifference {
  /** The path in the resolved scenario, e.g. `parameters.retries` or `nodes[france/compute-1].slots`. */
  readonly setting: string;
  /** The value in each scenario, or null if that scenario lacks the setting. */
  readonly a: string | null;
  readonly b: string | null;
}

type Fields = Readonly<Record<string, unknown>>;

const MAX_VALUE_LENGTH = 120;
/** The same change to more entries of a list than this is shown once, with a count. */
const MAX_REPEATS = 3;
/** The suffixes of resolved keys that name a unit. */
const UNITS = { Us: writeDuration, Ppm: writeShare, Bytes: writeSize };
const SUFFIX = /(?<=[a-z])(Us|Ppm|Bytes)$/;

export function listDifferences(a: ResolvedScenario, b: ResolvedScenario): SettingDifference[] {
  const found: SettingDifference[] = [];
  const comparable = (scenario: ResolvedScenario): Fields => ({ ...scenario, faults: null, notes: null });
  const [left, right] = [a, b].map((scenario) =>
    scenario.faults.flatMap((fault) => writeFault(fault, scenario)).map((fault) => format(fault, '')),
  );
  for (const error of without(left, right)) found.push({ setting: 'fault', a: unbraced(error), b: null });
  for (const error of without(right, left)) found.push({ setting: 'fault', a: null, b: unbraced(error) });
  compare(comparable(a), comparable(b), '', '', found);
  return mergeRepeats(found);
}

/** Removes one occurrence from `all` for each of `others`. */
function without(all: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const one of others) counts.set(one, (counts.get(one) ?? 0) + 1);
  return all.filter((one) => counts.set(one, (counts.get(one) ?? 0) - 1).get(one)! < 0);
}

function compare(a: unknown, b: unknown, path: string, key: string, found: SettingDifference[]): void {
  if (a === b) return;
  if (isMap(a) && isMap(b)) {
    for (const name of new Set([...Object.keys(a), ...Object.keys(b)]))
      compare(a[name], b[name], `${path}${path === '' ? '' : '.'}${name.replace(SUFFIX, '')}`, name, found);
    return;
  }
  const lists = [a ?? [], b ?? []];
  if (lists.every((list) => Array.isArray(list) && list.every(isMap))) {
    const [left, right] = (lists as Fields[][]).map(byName);
    for (const name of new Set([...left.keys(), ...right.keys()])) {
      const one = left.get(name);
      const other = right.get(name);
      const setting = `${path}[${name}]`;
      if (one !== undefined && other !== undefined) compare(one, other, setting, key, found);
      else found.push({ setting, a: describeEntry(one), b: describeEntry(other) });
    }
    return;
  }
  if (JSON.stringify(a) === JSON.stringify(b)) return;
  const [left, right] = [a, b].map((value) => (value === undefined ? null : format(value, key)));
  found.push({ setting: path, ...shorten(left, right) });
}

/** Indexes entries by name if all have different names, and otherwise by position from 1. */
function byName(list: readonly Fields[]): Map<string, Fields> {
  const names = list.map(({ name }) => name);
  const isNamed = names.every((name) => typeof name === 'string') && new Set(names).size === list.length;
  return new Map(list.map((entry, i) => [isNamed ? (names[i] as string) : String(i + 1), entry]));
}

function describeEntry(entry: Fields | undefined): string | null {
  if (entry === undefined) return null;
  return 'name' in entry ? 'present' : shorten(unbraced(format(entry, '')), null).a;
}

function isMap(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function format(value: unknown, key: string): string {
  if (Array.isArray(value)) return `[${value.map((item) => format(item, key)).join(', ')}]`;
  if (isMap(value)) {
    const fields = Object.entries(value).map(
      ([name, field]) => `${name.replace(SUFFIX, '')}: ${format(field, name)}`,
    );
    return `{ ${fields.join(', ')} }`;
  }
  const unit = SUFFIX.exec(key)?.[0] as keyof typeof UNITS | undefined;
  return unit !== undefined && Number.isInteger(value)
    ? UNITS[unit](value as number)
    : String(value ?? 'none');
}

function unbraced(text: string): string {
  return text.slice(2, -2);
}

/** Shortens long values to the part in which they start to differ. */
function shorten(a: string | null, b: string | null): Pick<SettingDifference, 'a' | 'b'> {
  let same = 0;
  while (a !== null && b !== null && same < a.length && a[same] === b[same]) same++;
  const from = same < MAX_VALUE_LENGTH - 20 ? 0 : same - 20;
  const cut = (text: string | null): string | null =>
    text === null
      ? null
      : (from > 0 ? '…' : '') +
        text.slice(from, from + MAX_VALUE_LENGTH) +
        (text.length > from + MAX_VALUE_LENGTH ? '…' : '');
  return { a: cut(a), b: cut(b) };
}

/** Turns the same change to many entries into one, e.g. `nodes[24 entries].slots`. */
function mergeRepeats(found: readonly SettingDifference[]): SettingDifference[] {
  const ENTRY = /\[[^\]]*\]/;
  const groups = groupBy(found, ({ setting, a, b }) => JSON.stringify([setting.replace(ENTRY, '[]'), a, b]));
  return groups.flatMap((group) =>
    group.length <= MAX_REPEATS || !ENTRY.test(group[0].setting)
      ? group
      : [{ ...group[0], setting: group[0].setting.replace(ENTRY, `[${group.length} entries]`) }],
  );
}
