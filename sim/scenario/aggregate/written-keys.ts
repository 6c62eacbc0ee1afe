import { SourcePath, type Source } from '../../../formats/source.ts';

export interface WrittenKey {
  readonly place: SourcePath;
  readonly value: unknown;
}

/** Returns the values in a file that match a path such as `clusters.*.economy`, in which `*` is any key or index. */
export function findKeys(source: Source, pattern: string): WrittenKey[] {
  let found: WrittenKey[] = [{ place: new SourcePath(source, []), value: source.data }];
  for (const step of pattern.split('.'))
    found = found.flatMap(({ place, value }) =>
      Object.entries(typeof value === 'object' && value !== null ? value : {})
        .filter(([key]) => step === '*' || key === step)
        .map(([key, inner]) => ({
          place: place.at(Array.isArray(value) ? Number(key) : key),
          value: inner as unknown,
        })),
    );
  return found;
}

/** Returns the first place that has these keys in this order, with any others before and between them. */
export function findNested(place: SourcePath, value: unknown, keys: readonly string[]): SourcePath | null {
  if (keys.length === 0) return place;
  for (const [key, inner] of Object.entries(typeof value === 'object' && value !== null ? value : {})) {
    const step = Array.isArray(value) ? Number(key) : key;
    const found = findNested(place.at(step), inner, key === keys[0] ? keys.slice(1) : keys);
    if (found !== null) return found;
  }
  return null;
}

type Named = readonly { readonly group?: string }[];

/** Lists the groups of some workloads. A group with no people has no workload, but a sweep over its size may name it. */
export function listGroupNames(source: Source, own: Named, all: Named): string[] {
  const empty = findKeys(source, 'users.*.name')
    .map(({ value }) => String(value))
    .filter((name) => !all.some(({ group }) => group === name));
  return [...new Set([...own.flatMap(({ group }) => group ?? []), ...empty])];
}

const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  economy: ['economy', 'clusters.*.economy'],
  governance: ['governance', 'clusters.*.governance', 'governance.regions.*', 'governance.council'],
};

/** Like `findKeys`, but a path that starts with `economy` or `governance` also matches the nested sections of that kind. */
export function findEverywhere(source: Source, pattern: string): WrittenKey[] {
  const [section, ...rest] = pattern.split('.');
  return (SECTIONS[section] ?? [section]).flatMap((start) => findKeys(source, [start, ...rest].join('.')));
}
