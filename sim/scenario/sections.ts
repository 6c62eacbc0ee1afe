import type { z } from 'zod';
import { describe } from '../../formats/problems.ts';
import type { Problems } from './problems.ts';
import { SourcePath, type Source } from '../../formats/source.ts';
import { readDecimals } from './decimal-points.ts';

export interface Item<T> {
  /** The entry's key, or its index in a list. */
  readonly name: string;
  readonly place: SourcePath;
  /** Null if the entry has an error that was already reported. */
  readonly value: T | null;
}

export type SectionEntries<T> = ReadonlyMap<string, Item<T>>;

/**
 * Validates sections entry by entry, so that one invalid entry does not hide errors in the others. Sections that map
 * names to entries are merged across the scenario and its included files.
 */
export class SectionReader {
  readonly main: Source;
  private readonly sources: readonly Source[];
  private readonly problems: Problems;
  private readonly invalidSections = new Set<unknown>();

  constructor(main: Source, included: readonly Source[], problems: Problems) {
    this.main = main;
    this.sources = [...included, main];
    this.problems = problems;
  }

  named<T extends z.ZodType>(
    section: string,
    schema: T,
    name: RegExp,
    expected: string,
  ): SectionEntries<z.output<T>> {
    return this.namedIn(this.sources, section, schema, name, expected);
  }

  /** Like `named`, but several files may contribute entries under the same name. */
  gathered<T extends z.ZodType>(
    section: string,
    schema: T,
    name: RegExp,
    expected: string,
  ): Item<z.output<T>>[] {
    return this.sources.flatMap((source) => [
      ...this.namedIn([source], section, schema, name, expected).values(),
    ]);
  }

  private namedIn<T extends z.ZodType>(
    sources: readonly Source[],
    section: string,
    schema: T,
    name: RegExp,
    expected: string,
  ): SectionEntries<z.output<T>> {
    const items = new Map<string, Item<z.output<T>>>();
    for (const source of sources) {
      const whole = new SourcePath(source, [section]);
      const data = source.data[section];
      if (data === undefined) continue;
      if (typeof data !== 'object' || data === null || Array.isArray(data)) {
        this.problems.add(whole, `${section} is ${describe(data)}`, 'a map of names');
        this.problems.areNamesKnown = false;
        continue;
      }
      for (const [key, value] of Object.entries(data)) {
        const place = whole.at(key);
        const before = items.get(key);
        if (before !== undefined) {
          this.problems.addOfKey(
            place,
            `${key} is defined twice in ${section}`,
            `each name once: see ${before.place.toString()}`,
          );
          continue;
        }
        if (!name.test(key) || key.length > 128)
          this.problems.addOfKey(place, `"${key}" is not a valid name`, expected);
        items.set(key, { name: key, place, value: this.parse(place, value, schema) });
      }
    }
    return items;
  }

  /** Reads a list section from the main file only. */
  listed<T extends z.ZodType>(section: string, schema: T): Item<z.output<T>>[] {
    const data = this.main.data[section];
    const whole = new SourcePath(this.main, [section]);
    if (data === undefined) return [];
    if (!Array.isArray(data)) {
      this.problems.add(whole, `${section} is ${describe(data)}`, 'a list, each entry after a "-"');
      this.invalidSections.add(section);
      return [];
    }
    return data.map((value: unknown, i) => {
      const place = whole.at(i);
      return { name: String(i), place, value: this.parse(place, value, schema) };
    });
  }

  /** Reads a single value. The scenario takes precedence over included files. */
  single<T extends z.ZodType>(section: string, schema: T): Item<z.output<T>> | null {
    const source = this.sources.findLast(({ data }) => data[section] !== undefined);
    if (source === undefined) return null;
    const place = new SourcePath(source, [section]);
    return { name: section, place, value: this.parse(place, source.data[section], schema) };
  }

  /** Validates a value of the main file even if it is absent, so that a missing required section is reported. */
  required<T extends z.ZodType>(section: string, schema: T): z.output<T> | null {
    const place = new SourcePath(this.main, [section]);
    return this.parse(place, this.main.data[section], schema);
  }

  /**
   * Resolves entries that refer to other sections. If one of those is invalid, the problems that `resolve` reports are
   * dropped, because they may only be consequences.
   */
  dependent<Entries, Result>(
    entries: Entries,
    on: readonly string[],
    resolve: (entries: Entries) => Result,
  ): Result {
    const { length } = this.problems.list;
    const result = resolve(entries);
    if (on.some((section) => this.invalidSections.has(section))) this.problems.list.length = length;
    return result;
  }

  private parse<T extends z.ZodType>(place: SourcePath, value: unknown, schema: T): z.output<T> | null {
    // Most schemas run once, so compiling them would cost more than it saves.
    let parsed = schema.safeParse(value, { jitless: true });
    if (!parsed.success)
      parsed = schema.safeParse(readDecimals(value, parsed.error.issues, this.problems.decimals));
    if (parsed.success) return parsed.data;
    this.invalidSections.add(place.path[0]);
    this.problems.addIssues(place, value, parsed.error.issues);
    return null;
  }
}
