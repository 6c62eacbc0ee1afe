import type { Digest } from './digest.ts';
import type { Peer } from './peers.ts';
import type { EarlierVersion } from './versions.ts';

/**
 * A runtime type description (schema) for message bodies and node state.
 *
 * The kernel is built around shapes. Encoding (`document-codec.ts`), cloning, hashing and diffing (`snapshot.ts`) all
 * walk the same shape, so none of them can miss a field. The other files provide envelopes, peer numbers, time,
 * randomness and deterministic containers, and contain no protocol logic.
 */
export type Shape<T = unknown> =
  | { readonly tag: 'integer'; readonly least: number; readonly most: number; readonly of?: T }
  | { readonly tag: 'flag'; readonly of?: T }
  | { readonly tag: 'peer'; readonly of?: T }
  | { readonly tag: 'ref'; readonly of?: T }
  | { readonly tag: 'coded'; readonly maxBytes: number; readonly coding: Coding<unknown>; readonly of?: T }
  | { readonly tag: 'text'; readonly maxBytes: number; readonly of?: T }
  | {
      readonly tag: 'optional';
      readonly item: Shape;
      readonly isLate: boolean;
      readonly isAdded: boolean;
      /** The version of its record that introduced this field. */
      readonly since: number;
      readonly of?: T;
    }
  | { readonly tag: 'list'; readonly item: Shape; readonly maxItems: number; readonly of?: T }
  | {
      readonly tag: 'record';
      readonly names: readonly string[];
      readonly shapes: readonly Shape[];
      /** The number of trailing `addedField` fields, and the marker byte that signals the presence of the first alone. */
      readonly added: number;
      readonly widerMark: number;
      /** The number of `sinceVersion` fields. They come first, in the order of their versions. */
      readonly later: number;
      readonly earlier: readonly EarlierVersion<unknown>[];
      readonly of?: T;
    }
  | {
      readonly tag: 'variant';
      /** The kinds, and the record of each. */
      readonly names: readonly string[];
      readonly shapes: readonly Shape[];
      readonly earlier: readonly EarlierVersion<unknown>[];
      readonly of?: T;
    }
  | { readonly tag: 'table'; readonly key: Shape; readonly value: Shape; readonly of?: T }
  | { readonly tag: 'shared'; readonly shape: Shape; readonly of?: T }
  | { readonly tag: 'derived'; readonly of?: T }
  | { readonly tag: 'own'; readonly make: () => Own; readonly of?: T };

/** The value type of a record shape whose `trailingField` or `addedField` fields K may be omitted. A missing field counts as null. */
export type WithOptional<T, K extends keyof T> = Readonly<Omit<T, K> & Partial<Pick<T, K>>>;

/** The type of the values of a shape. */
export type Of<S> = S extends Shape<infer T> ? T : never;

/** A structure that implements its own cloning and hashing, such as a heap. It may appear in state, but not in messages. */
export interface Own {
  clone(): Own;
  fold(digest: Digest, rank: (peer: Peer) => number): void;
}

/** A reference to content stored outside the core. `keyId` identifies the encryption key; 0 means plaintext. */
export interface Ref {
  readonly hash: string;
  readonly sizeBytes: number;
  readonly keyId: number;
}

/** Converts an immutable value to and from the text that encodes it. */
interface Coding<T> {
  write(value: T): string;
  read(text: string): T;
  /** Identifies the value in digests and sizes, without the parts of its text that are only for people. */
  keyOf(value: T): string;
  /** In JSON, the value is a text, with machine-readable fields beside it in the same object. */
  toJson(value: T): { readonly text: string; readonly beside: object };
  fromJson(text: string, beside: Record<string, unknown>): T;
}

interface Parts {
  readonly coding?: Coding<unknown> | null;
  readonly least?: number;
  readonly most?: number;
  readonly maxBytes?: number;
  readonly maxItems?: number;
  readonly item?: Shape | null;
  readonly isLate?: boolean;
  readonly isAdded?: boolean;
  readonly since?: number;
  readonly later?: number;
  readonly added?: number;
  readonly widerMark?: number;
  readonly names?: readonly string[];
  readonly shapes?: readonly Shape[];
  readonly key?: Shape | null;
  readonly value?: Shape | null;
  readonly shape?: Shape | null;
  readonly make?: (() => Own) | null;
}

const NONE: readonly never[] = [];

/**
 * Creates every shape with the same fields in the same order, so that code that walks over shapes stays monomorphic.
 */
function createShape<T>(tag: Shape['tag'], parts: Parts): Shape<T> {
  const { least = 0, most = 0, maxBytes = 0, maxItems = 0, names = [], shapes = [] } = parts;
  const { item = null, isLate = false, isAdded = false, added = 0, widerMark = 0 } = parts;
  const { key = null, value = null, shape = null, make = null, coding = null } = parts;
  const ofItems = {
    item,
    isLate,
    isAdded,
    added,
    widerMark,
    key,
    value,
    shape,
    make,
    coding,
    earlier: NONE,
    jsonName: '',
  };
  const { since = 1, later = 0 } = parts;
  const all = { tag, least, most, maxBytes, maxItems, names, shapes, since, later, ...ofItems };
  return all as unknown as Shape<T>;
}

export const integer = createShape<number>('integer', { most: Number.MAX_SAFE_INTEGER });
/** A signed 32-bit word. */
export const word = createShape<number>('integer', { least: -2147483648, most: 2147483647 });
export const signed = createShape<number>('integer', { least: -(2 ** 51), most: 2 ** 51 });
export const flag = createShape<boolean>('flag', {});
export const peer = createShape<Peer>('peer', {});
export const ref = createShape<Ref>('ref', {});

/** Gives a record's field another name in JSON, where a published name differs from the one in the code. */
export function inJsonAs<T>(jsonName: string, shape: Shape<T>): Shape<T> {
  return { ...shape, jsonName } as unknown as Shape<T>;
}

export function jsonNameOf(field: Shape, name: string): string {
  return (field as { jsonName?: string }).jsonName || name;
}

export function upTo(most: number): Shape<number> {
  return createShape('integer', { most });
}

export function text(maxBytes: number): Shape<string> {
  return createShape('text', { maxBytes });
}

/** A value that is encoded like `text(maxBytes)`. */
export function coded<T>(maxBytes: number, coding: Coding<T>): Shape<T> {
  return createShape('coded', { maxBytes, coding });
}

export function optional<T>(item: Shape<T>): Shape<T | null> {
  return createShape('optional', { item: item as Shape });
}

/** An optional field at the end of a message body or a file. A trailing null takes no bytes. */
export function trailingField<T>(item: Shape<T>): Shape<T | null> {
  return createShape('optional', { item: item as Shape, isLate: true });
}

/**
 * An optional field that takes no bytes while it is null. Such fields come last. A record may have up to seven of them if its
 * first field is optional, or two if that is a short string or list. To extend a stored type, use `sinceVersion` instead.
 */
export function addedField<T>(item: Shape<T>): Shape<T | null> {
  return createShape('optional', { item: item as Shape, isAdded: true });
}

/**
 * A field that a record gained in this version, counted from 1. It is null in older values. A value is encoded in the lowest
 * version that can hold it, so older values keep their bytes, hashes and signatures. See docs/internals/stored-data.md.
 */
export function sinceVersion<T>(version: number, item: Shape<T>): Shape<T | null> {
  if (version < 2) throw new RangeError('the fields of version 1 are plain ones');
  return createShape('optional', { item: item as Shape, since: version });
}

export function sinceOf(shape: Shape): number {
  return shape.tag === 'optional' ? shape.since : 1;
}

export function list<T>(item: Shape<T>, maxItems: number): Shape<T[]> {
  return createShape('list', { item: item as Shape, maxItems });
}

export function record<F extends Record<string, Shape>>(fields: F): Shape<{ [K in keyof F]: Of<F[K]> }> {
  const later = Object.keys(fields).filter((name) => sinceOf(fields[name]) > 1);
  later.sort((left, right) => sinceOf(fields[left]) - sinceOf(fields[right]));
  const names = [...new Set([...later, ...Object.keys(fields)])];
  const shapes = names.map((name) => fields[name]);
  const isPlain = (shape: Shape): boolean => shape.tag !== 'optional' || !shape.isAdded;
  const added = shapes.length - 1 - shapes.findLastIndex(isPlain);
  const widerMark = added > 0 ? markBefore(shapes[later.length]) : 0;
  return createShape('record', { names, shapes, added, widerMark, later: later.length });
}

/** The values of a variant: the fields of one of its records, and `kind`, which names that record. */
type VariantOf<Cases> = { [K in keyof Cases]: { readonly kind: K } & Of<Cases[K]> }[keyof Cases];

/** A tagged union of records. The position of a kind is stored, so add new kinds at the end. */
export function variant<Cases extends Record<string, Shape>>(cases: Cases): Shape<VariantOf<Cases>> {
  return createShape('variant', { names: Object.keys(cases), shapes: Object.values(cases) });
}

export function kindIndexOf({ names }: Extract<Shape, { tag: 'variant' }>, value: unknown): number {
  return names.indexOf((value as { kind: string }).kind);
}

/** Returns the record that describes a variant's value. */
export function caseOf(shape: Extract<Shape, { tag: 'variant' }>, value: unknown): Shape {
  return shape.shapes[kindIndexOf(shape, value)];
}

/** Returns a byte that no encoded value of the shape starts with. */
function markBefore(first: Shape): number {
  switch (first.tag) {
    case 'record':
      return markBefore(first.shapes[0]);
    case 'shared':
      return markBefore(first.shape);
    case 'ref':
    case 'text':
    case 'coded':
    case 'list':
      // The encoding of a string or list starts with a byte from 253 to 255 only if its length exceeds 252.
      return 255;
    default:
      return 2;
  }
}

/** A map, for node state only. Behaviour must never depend on its insertion order. */
export function table<K, V>(key: Shape<K>, value: Shape<V>): Shape<Map<K, V>> {
  return createShape('table', { key: key as Shape, value: value as Shape });
}

/** An immutable object, such as a received message body. Clones share it instead of copying it. */
export function shared<T extends object>(shape: Shape<T>): Shape<T> {
  return createShape('shared', { shape: shape as Shape });
}

/** An immutable cached value that is derived from other state. Clones share it, and digests omit it. */
export function derived<T>(): Shape<T> {
  return createShape('derived', {});
}

export function own<T extends Own>(make: () => T): Shape<T> {
  return createShape('own', { make });
}

export function visitRefs(shape: Shape, value: unknown, visit: (found: Ref) => void): void {
  switch (shape.tag) {
    case 'ref':
      return visit(value as Ref);
    case 'optional':
      if (value !== null && value !== undefined) visitRefs(shape.item, value, visit);
      return;
    case 'list':
      if (mayHoldRefs(shape.item)) for (const item of value as unknown[]) visitRefs(shape.item, item, visit);
      return;
    case 'record': {
      const fields = value as Record<string, unknown>;
      for (let i = 0; i < shape.names.length; i++) {
        if (mayHoldRefs(shape.shapes[i])) visitRefs(shape.shapes[i], fields[shape.names[i]], visit);
      }
      return;
    }
    case 'variant':
      return visitRefs(caseOf(shape, value), value, visit);
    case 'table':
      for (const item of (value as Map<unknown, unknown>).values()) visitRefs(shape.value, item, visit);
      return;
    case 'shared':
      return visitRefs(shape.shape, value, visit);
  }
}

/** Returns true if values of this shape can contain content references. The result is cached. */
export function mayHoldRefs(shape: Shape): boolean {
  let known = holders.get(shape);
  if (known === undefined) holders.set(shape, (known = findRefs(shape)));
  return known;
}

const holders = new WeakMap<Shape, boolean>();

function findRefs(shape: Shape): boolean {
  switch (shape.tag) {
    case 'ref':
      return true;
    case 'optional':
    case 'list':
      return mayHoldRefs(shape.item);
    case 'record':
    case 'variant':
      return shape.shapes.some(mayHoldRefs);
    case 'table':
      return mayHoldRefs(shape.key) || mayHoldRefs(shape.value);
    case 'shared':
      return mayHoldRefs(shape.shape);
    default:
      return false;
  }
}
