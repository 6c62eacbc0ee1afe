/**
 * Versions of stored types. Every type starts at version 1, whose encoding has no marker. A later version starts with
 * `VERSION_MARK` and its number. docs/internals/stored-data.md explains how to add one.
 */
import { sinceOf, type Shape } from './shape.ts';

/** A padded zero, with which no canonical value starts. */
export const VERSION_MARK = [0x80, 0x00] as const;
export const VERSION_BYTES = VERSION_MARK.length + 1;

export interface Versioned {
  /** Set if the value was signed in an earlier version. It is then hashed, stored and sent in that version. */
  readonly storedVersion?: number;
}

/** An earlier version of a type, and its conversion. Only `migrations/` declares these. */
export interface EarlierVersion<T, Old = never> {
  readonly shape: Shape;
  /** The values of fields that JSON of this version may omit. */
  readonly omitted?: object;
  /** Returns null if the stored value is invalid. Peers must pass through unchanged. */
  upgrade(old: Old): T | null;
  /** For a signed type, the inverse of `upgrade`. Without it, a value is stored again in the current version. */
  restore?(value: T): object;
}

export type VersionedShape = Extract<Shape, { tag: 'record' | 'variant' }>;

/** Gives a record or a variant its earlier versions, oldest first. The shape itself is the version after those. */
export function versioned<T extends object>(
  shape: Shape<T>,
  ...earlier: readonly EarlierVersion<NoInfer<T>>[]
): Shape<T & Versioned> {
  if (shape.tag === 'record' && shape.later > 0)
    throw new TypeError('a record has either earlier versions or sinceVersion fields');
  return { ...shape, earlier } as Shape<T & Versioned>;
}

export function currentVersionOf({ earlier }: VersionedShape): number {
  return earlier.length + 1;
}

/** Returns the lowest version that can hold a record with `sinceVersion` fields. */
export function lowestVersionOf(
  { names, shapes, later }: Extract<Shape, { tag: 'record' }>,
  fields: Record<string, unknown>,
): number {
  for (let i = later - 1; i >= 0; i--) if ((fields[names[i]] ?? null) !== null) return sinceOf(shapes[i]);
  return 1;
}

/** Returns the shape and the value in which a value was signed, or null if that is the current version. */
export function restoreValue(
  { earlier }: VersionedShape,
  value: unknown,
): { version: number; shape: Shape; value: unknown } | null {
  const version = (value as Versioned).storedVersion;
  if (version === undefined) return null;
  const old = earlier[version - 1];
  return { version, shape: old.shape, value: old.restore!(value) };
}

/** Converts a value of an earlier version. Returns null if it is invalid. */
export function upgradeValue({ earlier }: VersionedShape, version: number, stored: unknown): object | null {
  const old = earlier[version - 1];
  const value = old.upgrade(stored as never) as object | null;
  return value === null || old.restore === undefined ? value : { ...value, storedVersion: version };
}
