/** Matches the names in a data file with the names in a scenario. */
import { didYouMean, nearestSpelling } from '../../../core/kernel/did-you-mean.ts';
import type { ResolvedRegion } from '../resolved.ts';
import { findColumn, nameKey, requireColumn, type CsvTable } from './csv.ts';
import { listed, quoted } from './data-error.ts';

/** Finds values by name. An exact match wins. Otherwise case, accents and punctuation are ignored, if that is unique. */
export class Names<T> {
  private readonly exact = new Map<string, T>();
  private readonly loose = new Map<string, T | undefined>();

  constructor(entries: Iterable<readonly [string, T]>) {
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

  constructor(
    usual: Readonly<Record<K, readonly string[]>>,
    given: Readonly<Partial<Record<K, string | undefined>>> | undefined,
  ) {
    this.usual = usual;
    this.given = given ?? ({} as Partial<Record<K, string>>);
  }

  get headerNames(): string[] {
    return (Object.keys(this.usual) as K[]).flatMap((key) => this.given[key] ?? this.usual[key]);
  }

  /** Returns -1 if the table has no such column, unless the scenario names one. */
  optional(table: CsvTable, key: K): number {
    const name = this.given[key];
    if (name === 'none') return -1;
    return name === undefined ? findColumn(table, this.usual[key]) : this.required(table, key);
  }

  required(table: CsvTable, key: K): number {
    const name = this.given[key];
    return requireColumn(
      table,
      name === undefined ? this.usual[key] : [name],
      `name it in the scenario with "columns: { ${key}: NAME }"`,
    );
  }
}

/** Describes the rows below a table that were not read, if there are any. */
export function footerNotes({ footer }: CsvTable, name: string): string[] {
  return footer.length === 0
    ? []
    : [`${name}: the total or footnote from line ${footer[0].line} on is ignored`];
}
