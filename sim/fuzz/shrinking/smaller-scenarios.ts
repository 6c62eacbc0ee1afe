import { fewerOf } from './smaller-schedules.ts';
import { parseDuration, parseGap } from '../../../formats/units.ts';
import { writeDuration } from '../../../formats/write-quantities.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { writeSides } from '../../scenario/faults/write-faults.ts';
import { shorten } from './write-schedule.ts';
import { asDecimal } from '../../scenario/decimal-points.ts';

type Fields = Readonly<Record<string, unknown>>;
type Smaller = (written: RawScenario) => Iterable<RawScenario>;

/** Shrinking strategies, largest time saving first. Each yields its smallest candidate first, which may be invalid. */
export const SCENARIO_REDUCERS: readonly Smaller[] = [
  withoutTime,
  withoutSections,
  withoutEntries,
  withSimplerSelectors,
  withoutClusters,
  withoutNodes,
  withFewerPeople,
  withShorterTraces,
  withSmallerFaults,
];

/** Optional sections that describe events. */
const EVENTS = [
  'faults',
  'malice',
  'orders',
  'users',
  'traces',
  'agents',
  'pods',
  'rollouts',
  'vouches',
  'audits',
];
const LISTS = [...EVENTS, 'peerings', 'computers'];

function* withoutTime(written: RawScenario): Generator<RawScenario> {
  const untilUs = parseDuration(asDecimal(String(written['duration'])))!;
  for (const share of [0.1, 0.25, 0.5, 0.75, 0.9]) {
    const wholeUs = Math.ceil((untilUs * share) / 1_000_000) * 1_000_000;
    if (wholeUs < untilUs) yield shorten(written, wholeUs);
  }
}

function* withoutSections(written: RawScenario): Generator<RawScenario> {
  const there = [
    'parameters',
    'start',
    'startsWithin',
    'boards',
    'sharedAccounts',
    'calm',
    'computers',
    'governance',
    'economy',
    ...EVENTS,
  ].filter((name) => written[name] !== undefined);
  for (const fewer of fewerOf(there))
    yield pick(written, (name) => !there.includes(name) || fewer.includes(name));
}

function* withoutEntries(written: RawScenario): Generator<RawScenario> {
  for (const section of LISTS) {
    const entries = written[section];
    if (!Array.isArray(entries)) continue;
    for (const fewer of fewerOf(entries, 1)) yield { ...written, [section]: fewer };
  }
  const parameters = (written['parameters'] ?? {}) as Fields;
  for (const fewer of fewerOf(Object.entries(parameters), 1))
    yield { ...written, parameters: Object.fromEntries(fewer) };
}

/** Splits a fault with `pairs` into one fault per pair, which is easier to read and to shrink. */
function* withSimplerSelectors(written: RawScenario): Generator<RawScenario> {
  const faults = (written['faults'] ?? []) as Fields[];
  for (const [i, fault] of faults.entries())
    for (const [kind, effect] of Object.entries(fault)) {
      if (typeof effect !== 'object' || effect === null || !('pairs' in effect)) continue;
      const { pairs, ...others } = effect as Fields;
      const { sides, bothWays = false } = pairs as {
        sides: Record<'from' | 'to', string | string[]>[];
        bothWays?: boolean;
      };
      const split = sides.map(({ from, to }) => ({
        ...fault,
        [kind]: { ...writeSides({ from: [from].flat(), to: [to].flat() }, bothWays), ...others },
      }));
      yield { ...written, faults: faults.toSpliced(i, 1, ...split) };
    }
}

function* withoutClusters(written: RawScenario): Generator<RawScenario> {
  const clusters = written['clusters'] as Fields;
  const names = Object.keys(clusters);
  for (const fewer of fewerOf(names, 1)) {
    const gone = names.filter((name) => !fewer.includes(name));
    yield without(
      written,
      gone,
      pick(clusters, (name) => fewer.includes(name)),
    );
  }
}

function* withoutNodes(written: RawScenario): Generator<RawScenario> {
  const clusters = written['clusters'] as Readonly<Record<string, Fields>>;
  for (const [cluster, fields] of Object.entries(clusters)) {
    const nodes = fields['nodes'] as Fields;
    const withNodes = (fewer: Fields, gone: readonly string[]): RawScenario =>
      without(written, gone, { ...clusters, [cluster]: { ...fields, nodes: fewer } });
    const groups = Object.keys(nodes);
    for (const left of fewerOf(groups, 1)) {
      const gone = groups.filter((group) => !left.includes(group)).map((group) => `${cluster}/${group}`);
      yield withNodes(
        pick(nodes, (group) => left.includes(group)),
        gone,
      );
    }
    for (const [group, written] of Object.entries(nodes)) {
      const count = typeof written === 'number' ? written : Number((written as Fields)['count'] ?? 1);
      for (const fewer of smallerCounts(count)) {
        const gone = Array.from({ length: count - fewer }, (_, i) => `${cluster}/${group}-${fewer + i + 1}`);
        const smaller = typeof written === 'number' ? fewer : { ...(written as Fields), count: fewer };
        yield withNodes({ ...nodes, [group]: smaller }, gone);
      }
    }
  }
}

function* withFewerPeople(written: RawScenario): Generator<RawScenario> {
  for (const section of ['users', 'agents', 'pods']) {
    const entries = written[section];
    if (!Array.isArray(entries)) continue;
    for (const [i, entry] of (entries as Fields[]).entries()) {
      const changed = (fields: Fields): RawScenario => ({
        ...written,
        [section]: entries.with(i, { ...entry, ...fields }) as unknown,
      });
      for (const field of ['people', 'each'])
        for (const fewer of smallerCounts(Number(entry[field] ?? 1))) yield changed({ [field]: fewer });
      const gapUs = parseGap(asDecimal(String(entry['rate']))) ?? Infinity;
      for (const [rate, everyUs] of RATES) if (everyUs > gapUs) yield changed({ rate });
      yield* listsOf(entry).map(([field, fewer]) => changed({ [field]: fewer }));
    }
  }
}

/** Number of ways in which one trace is shortened. More would use up the search's runs on a long trace. */
const TRACE_CANDIDATES = 15;

/** Removes rows from the traces that `inlineData` has written. */
function* withShorterTraces(written: RawScenario): Generator<RawScenario> {
  const traces = (written['traces'] ?? []) as Fields[];
  for (const [i, trace] of traces.entries()) {
    if (typeof trace['text'] !== 'string') continue;
    const [header, ...rows] = trace['text'].trimEnd().split('\n');
    let left = TRACE_CANDIDATES;
    for (const fewer of fewerOf(rows, 1)) {
      if (left-- === 0) break;
      yield { ...written, traces: traces.with(i, { ...trace, text: [header, ...fewer, ''].join('\n') }) };
    }
  }
}

/** In ascending order of rate. */
const RATES = [
  ['1/min', 60e6],
  ['6/min', 10e6],
  ['30/min', 2e6],
  ['2/s', 0.5e6],
  ['10/s', 0.1e6],
] as const;

/** Yields scenarios in which one fault, adversary or order is shorter, simpler or has fewer targets. */
function* withSmallerFaults(written: RawScenario): Generator<RawScenario> {
  for (const section of ['faults', 'malice', 'orders']) {
    const entries = written[section];
    if (!Array.isArray(entries)) continue;
    for (const [i, entry] of (entries as Fields[]).entries()) {
      const changed = (fields: Fields): RawScenario => ({
        ...written,
        [section]: entries.with(i, fields) as unknown,
      });
      for (const field of ['flap', 'mustFire', 'name', 'share', 'from', 'until'])
        if (entry[field] !== undefined) yield changed(pick(entry, (name) => name !== field));
      for (const [field, value] of Object.entries(entry)) {
        if (field === 'for' || field === 'at')
          for (const rounder of rounderTimes(String(value))) yield changed({ ...entry, [field]: rounder });
        else if (typeof value === 'object' && value !== null && !Array.isArray(value))
          for (const [inner, fewer] of listsOf(value as Fields))
            yield changed({ ...entry, [field]: { ...value, [inner]: fewer } });
      }
      for (const [field, fewer] of listsOf(entry)) yield changed({ ...entry, [field]: fewer });
    }
  }
}

type Path = readonly string[];

/** Returns the path of every key and list item in a value, parents before their children. */
export function keyPathsOf(value: unknown, path: Path = []): Path[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]: [string, unknown]) => [
    [...path, key],
    ...keyPathsOf(inner, [...path, key]),
  ]);
}

/** Returns a copy without the item at the path, or the value itself if the path does not exist. */
export function withoutPath<T>(value: T, [key, ...rest]: Path): T {
  if (typeof value !== 'object' || value === null || !(key in value)) return value;
  const inner = (value as Fields)[key];
  if (Array.isArray(value))
    return (
      rest.length === 0 ? value.toSpliced(Number(key), 1) : value.with(Number(key), withoutPath(inner, rest))
    ) as T;
  if (rest.length === 0) return pick(value as Fields, (other) => other !== key) as T;
  return { ...value, [key]: withoutPath(inner, rest) };
}

/** For each field that holds a list, returns shorter versions of that list. */
function listsOf(fields: Fields): [string, unknown[]][] {
  return Object.entries(fields).flatMap(([field, value]) =>
    Array.isArray(value) && field !== 'between' && !isLink(field, value) && value.length > 1
      ? [...fewerOf(value as unknown[], 1)].map((fewer): [string, unknown[]] => [field, fewer])
      : [],
  );
}

/** Removing one end of a link would cut every link of the other end. */
function isLink(field: string, value: readonly unknown[]): boolean {
  return field === 'cutLink' && !Array.isArray(value[0]);
}

function smallerCounts(count: number): number[] {
  return [...new Set([1, Math.floor(count / 2), count - 1])].filter((fewer) => fewer >= 1 && fewer < count);
}

function rounderTimes(text: string): string[] {
  const us = parseDuration(asDecimal(text)) ?? 0;
  const shorter = [1_000_000, 10_000_000, Math.floor(us / 2_000_000) * 1_000_000];
  const rounded = [10_000_000, 1_000_000, 100_000].map((unit) => Math.floor(us / unit) * unit);
  return [...new Set([...shorter, ...rounded])].filter((one) => one > 0 && one < us).map(writeDuration);
}

/** Returns the scenario with `clusters` replaced, and with every mention of the names in `gone` removed. */
function without(written: RawScenario, gone: readonly string[], clusters: Fields): RawScenario {
  const isGone = (word: string): boolean =>
    gone.some((name) => word.startsWith(name) && /^(\/.*|-\d+)?$/.test(word.slice(name.length)));
  const rest = Object.entries(written).flatMap(([section, value]): [string, unknown][] => {
    if (!LISTS.includes(section) && section !== 'calm') return [[section, value]];
    const left = prune(value, isGone, section);
    return left === undefined ? [] : [[section, left]];
  });
  const kept = Object.entries(clusters).map(([name, fields]): [string, unknown] => {
    const { seedClusters, ...others } = fields as Fields;
    const seeds = prune(seedClusters, isGone, 'seedClusters');
    return [name, seeds === undefined ? others : { ...others, seedClusters: seeds }];
  });
  return { ...Object.fromEntries(rest), clusters: Object.fromEntries(kept) };
}

/** Lists under these keys name two sides, and are meaningless if one side is removed. */
const SIDES = ['between', 'unpeer', 'peering'];

/** Removes the deleted names from `value`, the value of the field `name`. Returns undefined if nothing meaningful remains. */
function prune(value: unknown, isGone: (word: string) => boolean, name: string): unknown {
  // These fields hold site names and CSV text, which may begin like the name of a cluster.
  if (name === 'cutLink' || name === 'text') return value;
  if (typeof value === 'string') return isGone(value) ? undefined : value;
  if (Array.isArray(value)) {
    const inner = name === 'peerings' ? 'peering' : 'item';
    const left = value.map((item) => prune(item, isGone, inner)).filter((item) => item !== undefined);
    const isWhole = left.length === value.length;
    return left.length === 0 || (SIDES.includes(name) && !isWhole) ? undefined : left;
  }
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([key, inner]): [string, unknown] => [
    key,
    prune(inner, isGone, key),
  ]);
  return fields.some(([, inner]) => inner === undefined) ? undefined : Object.fromEntries(fields);
}

function pick(fields: Fields, isKept: (name: string) => boolean): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => isKept(name)));
}
