import type { Shape } from '../kernel/shape.ts';

/** The keys from `from` up to, but not including, `before`. */
export interface KeyRange {
  readonly from: string;
  readonly before: string;
  readonly limit: number;
  /** Starts at the highest key. */
  readonly isReversed?: boolean;
}

/** Named tables of rows that are sorted by key. A value has one character per byte. */
export interface Tables {
  get(table: string, key: string): string | undefined;
  /** Returns the values in a range, in key order. */
  scan(table: string, range: KeyRange): string[];
  /** Offers a derived value for later calls of `get`. It may be lost at any time, so no result may depend on that. */
  cache(table: string, key: string, value: string): void;
}

export interface WritableTables extends Tables {
  /** A null value deletes the row. */
  put(table: string, key: string, value: string | null): void;
}

/**
 * Read access to the stored records that are too many to load at start-up: the usage records (R2-11). They are written
 * through the DISK device like any other record, and can be read here once the write has completed.
 *
 * The result of a read is an input of the step. A live node journals it, and a replay returns the journaled result
 * without running the query. A query must therefore leave the node unchanged.
 */
export interface Archive {
  read<T>(result: Shape<T>, query: (tables: Tables) => T): T;
}

const NO_TABLES: Tables = { get: () => undefined, scan: () => [], cache: () => undefined };
export const EMPTY_ARCHIVE = Object.freeze<Archive>({ read: (_, query) => query(NO_TABLES) });
