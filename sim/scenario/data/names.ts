/** Matches the names in a data file with the names in a scenario. */
import { didYouMean, nearestSpelling } from '../../../core/kernel/did-you-mean.ts';
import type { ResolvedRegion } from '../resolved.ts';
import { findColumn, matchColumns, nameKey, type CsvTable } from '../../../formats/csv/csv.ts';
import { DataError, listed, quoted } from '../../../formats/csv/data-error.ts';

/** Finds values by name. An exact match wins. Otherwise case, accents and punctuation are ignored, if that is unique. */
export class Names<T> {
  private readonly exact = new Map<string, T>();
  private readonly loose = new Map<string, T | undefined>();

  /** A label counts only if no entry matches it and no other value has the same label. */
  constructor(entries: Iterable<readonly [string, T]>, labels: readonly (readonly [string, T])[] = []) {
    this.add(entries);
    const isUnique = (label: string, value: T): boolean =>
      labels.every(([other, its]) => other !== label || its === value);
    this.add(labels.filter(([label, value]) => this.find(label) === undefined && isUnique(label, value)));
  }

  private add(entries: Iterable<readonly [string, T]>): void {
    for (const [name, value] of entries) {
      if (!this.exact.has(name)) this.exact.set(name, value);
      const key = looseKey(name);
      this.loose.set(key, this.loose.has(key) && this.loose.get(key) !== value ? undefined : value);
    }
  }

  find(name: string): T | undefined {
    return this.exact.get(name) ?? this.loose.get(looseKey(name));
  }

  /** Describes a name that was not found, with the nearest or the known names. */
  unknown(what: string, name: string): string {
    const known = [...this.exact.keys()];
    const hint =
      didYouMean(nearestSpelling(name, known)) || (known.length > 0 ? `known: ${listed(known)}` : '');
    return `there is no ${what} ${quoted(name)}${hint === '' ? '' : ` (${hint})`}`;
  }
}

function looseKey(name: string): string {
  return nameKey(name.normalize('NFD').replace(/[\u0300-\u036f]/g, '')) || name;
}

/** Returns the names that a region may have in a file: the one that the scenario gives, or its path, label and last step. */
export function namesOfRegion(
  { path, label }: ResolvedRegion,
  given: Readonly<Record<string, string>> = {},
): string[] {
  return Object.hasOwn(given, path) ? [given[path]] : [path, label, path.split('/').at(-1)!];
}

/** Finds the columns of a table by their usual names, or by the names under the scenario's `columns` key. */
export class Columns<K extends string> {
  private readonly usual: Readonly<Record<K, readonly string[]>>;
  private readonly given: Readonly<Partial<Record<K, string | undefined>>>;
  private readonly fallbacks: readonly Readonly<Partial<Record<string, readonly string[]>>>[];
  private readonly ranked: readonly K[];

  /**
   * @param fallbacks sets of names, each of which counts only if no column has a usual name or one of an earlier set
   * @param ranked keys for which the earliest usual name wins. For other keys, several matching columns are an error.
   */
  constructor(
    usual: Readonly<Record<K, readonly string[]>>,
    given: Readonly<Partial<Record<K, string | undefined>>> | undefined,
    fallbacks: Columns<K>['fallbacks'] = [],
    ranked: readonly NoInfer<K>[] = [],
  ) {
    this.ranked = ranked;
    this.fallbacks = fallbacks;
    this.usual = usual;
    this.given = given ?? ({} as Partial<Record<K, string>>);
  }

  get headerNames(): string[] {
    return this.keys.flatMap((key) => this.given[key] ?? this.recognised(key));
  }

  /** Returns -1 if the table has no such column, unless the scenario names one. */
  optional(table: CsvTable, key: K): number {
    const name = this.given[key];
    if (name === 'none') return -1;
    return name === undefined ? this.find(table, key) : this.required(table, key);
  }

  required(table: CsvTable, key: K): number {
    this.requireAll(table, [key]);
    return this.find(table, key);
  }

  indexes(table: CsvTable): Record<K, number> {
    return Object.fromEntries(this.keys.map((key) => [key, this.optional(table, key)])) as Record<K, number>;
  }

  /** Returns one line for each chosen column. `values` describes what was read from them. */
  describe(table: CsvTable, values: Partial<Record<K, string>>): string[] {
    return this.keys.flatMap((key) => {
      const name = table.columns[this.optional(table, key)];
      return name === undefined
        ? []
        : `${key}: column ${quoted(name)}${values[key] ? `, ${values[key]}` : ''}`;
    });
  }

  ambiguous(table: CsvTable, key: K, candidates: readonly number[]): DataError {
    const cause = `each of the columns ${listed(candidates.map((i) => table.columns[i]))} could be "${key}"`;
    return new DataError(
      table.headerLine,
      `${cause}; choose one in the scenario with "columns: { ${key}: NAME }"`,
    );
  }

  /** Throws one DataError for all missing columns: those of `keys`, and any others that the scenario names. */
  requireAll(table: CsvTable, keys: readonly K[]): void {
    const missing = this.keys.filter(
      (key) => (keys.includes(key) || (this.given[key] ?? 'none') !== 'none') && this.find(table, key) < 0,
    );
    if (missing.length === 0) return;
    const [cause, them] = missing.length === 1 ? ['is no column', 'it'] : ['are no columns', 'them'];
    const names = listed(missing.map((key) => this.given[key] ?? this.usual[key][0]));
    const mapping = missing.map((key) => `${key}: NAME`).join(', ');
    throw new DataError(
      table.headerLine,
      `there ${cause} ${names} among ${listed(table.columns)}; name ${them} in the scenario with "columns: { ${mapping} }"`,
    );
  }

  /** Lists the columns that no key reads, except those that the scenario has turned off with `none`. */
  listUnused(table: CsvTable): string[] {
    const isOff = (column: string): boolean =>
      this.keys.some(
        (key) =>
          this.given[key] === 'none' &&
          findColumn({ ...table, columns: [column] }, this.recognised(key)) === 0,
      );
    const used = this.activeKeys.map((key) => this.find(table, key));
    return table.columns.filter((column, i) => column !== '' && !used.includes(i) && !isOff(column));
  }

  unusedNotes(table: CsvTable, name: string): string[] {
    const unused = this.listUnused(table);
    if (unused.length === 0) return [];
    const free = this.activeKeys.filter((key) => this.find(table, key) < 0);
    const cause =
      unused.length === 1 ? `the column ${listed(unused)} is` : `the columns ${listed(unused)} are`;
    const remedy = `; to use one, add "columns: { KEY: NAME }" to the scenario, where KEY is ${free.join(' or ')}`;
    return [`${name}: ${cause} not used${free.length === 0 ? '' : remedy}`];
  }

  private get keys(): K[] {
    return Object.keys(this.usual) as K[];
  }

  private get activeKeys(): K[] {
    return this.keys.filter((key) => this.given[key] !== 'none');
  }

  private recognised(key: K): string[] {
    return [...this.usual[key], ...this.fallbacks.flatMap((set) => set[key] ?? [])];
  }

  private find(table: CsvTable, key: K): number {
    const name = this.given[key];
    if (name !== undefined) return findColumn(table, [name]);
    const taken = this.keys
      .flatMap((other) => this.given[other] ?? [])
      .map((one) => findColumn(table, [one]));
    for (const names of [this.usual[key], ...this.fallbacks.map((set) => set[key] ?? [])]) {
      // This also refuses two columns with the same name, between which the scenario could not choose.
      const first = findColumn(table, names);
      if (first < 0) continue;
      const all = matchColumns(table, names);
      const found = all.length === 1 ? all : all.filter((i) => !taken.includes(i));
      if (this.ranked.includes(key) && names === this.usual[key] && found.includes(first)) return first;
      if (found.length > 1) throw this.ambiguous(table, key, found);
      if (found.length === 1) return found[0];
    }
    return -1;
  }
}

/** Names the unused columns for `watershed validate`. */
export function describeUnused(columns: readonly string[]): string[] {
  return columns.length === 0 ? [] : [`not used: ${listed(columns)}`];
}

/** Counts the unused columns of a file with personal data, whose headers stay out of the results. */
export function countUnusedNotes(count: number, name: string): string[] {
  if (count === 0) return [];
  const [cause, them] = count === 1 ? ['1 column is', 'it'] : [`${count} columns are`, 'them'];
  return [`${name}: ${cause} not used; "watershed validate" names ${them}`];
}

/** Describes the rows below a table that were not read, if there are any. */
export function footerNotes({ footer }: CsvTable, name: string): string[] {
  return footer.length === 0
    ? []
    : [`${name}: the total or footnote from line ${footer[0].line} on is ignored`];
}
