import { assert } from './assert.ts';
import { Digest } from './digest.ts';
import { GrowingMap, aggregateMap } from './growing-map.ts';
import { DISK, type Peer } from './peers.ts';
import { type Own, type Ref, type Shape, caseOf, kindIndexOf } from './shape.ts';

/** Returns a deep copy that shares only immutable values with the original. */
export function cloneValue<T>(shape: Shape<T>, value: T): T {
  return clone(shape as Shape, value) as T;
}

function clone(shape: Shape, value: unknown): unknown {
  switch (shape.tag) {
    case 'optional':
      return value === null || value === undefined ? null : clone(shape.item, value);
    case 'list':
      return (value as unknown[]).map((item) => clone(shape.item, item));
    case 'record': {
      const fields = value as Record<string, unknown>;
      const copy: Record<string, unknown> = shape.earlier.length > 0 ? { ...fields } : {};
      for (let i = 0; i < shape.names.length; i++) {
        copy[shape.names[i]] = clone(shape.shapes[i], fields[shape.names[i]]);
      }
      return copy;
    }
    case 'variant':
      return { ...(value as object), ...(clone(caseOf(shape, value), value) as object) };
    case 'table': {
      const copy = value instanceof GrowingMap ? new GrowingMap() : new Map<unknown, unknown>();
      for (const [key, item] of value as Map<unknown, unknown>) copy.set(key, clone(shape.value, item));
      return copy;
    }
    case 'own':
      return (value as Own).clone();
    default:
      return value;
  }
}

/** Maps peers to ranks while state is hashed. `folded` optionally caches the digests of shared values. */
export interface Rank {
  (peer: Peer): number;
  readonly folded?: WeakMap<object, Folded>;
}

interface Folded {
  readonly shape: Shape;
  readonly digest: Digest;
}

/** Adds a digest cache to `rank`. Do not share it between drivers, because digests depend on their peer numbering. */
export function withDigestCache(rank: (peer: Peer) => number): Rank {
  return Object.assign((peer: Peer) => rank(peer), { folded: new WeakMap<object, Folded>() });
}

/**
 * Hashes a value canonically into `digest`. Peers are hashed by rank and table entries are summed, so the result
 * depends on neither peer numbering nor insertion order. Shared values are hashed separately, to allow caching.
 */
export function foldValue<T>(shape: Shape<T>, value: T, digest: Digest, rank: Rank): void {
  fold(shape as Shape, value, digest, rank);
}

function fold(shape: Shape, value: unknown, digest: Digest, rank: Rank): void {
  switch (shape.tag) {
    case 'integer':
      digest.integer(value as number);
      return;
    case 'flag':
      digest.word(value === true ? 1 : 0);
      return;
    case 'peer':
      digest.integer(rankOrDevice(value as Peer, rank));
      return;
    case 'coded':
      digest.text(shape.coding.keyOf(value));
      return;
    case 'text':
      digest.text(value as string);
      return;
    case 'ref': {
      const content = value as Ref;
      digest.text(content.hash).integer(content.sizeBytes).integer(content.keyId);
      return;
    }
    case 'optional':
      digest.word(value === null ? 0 : 1);
      if (value !== null) fold(shape.item, value, digest, rank);
      return;
    case 'list': {
      const items = value as unknown[];
      digest.word(items.length);
      for (let i = 0; i < items.length; i++) fold(shape.item, items[i], digest, rank);
      return;
    }
    case 'record': {
      const { names, shapes } = shape;
      const fields = value as Record<string, unknown>;
      for (let i = 0; i < names.length; i++) {
        const field = fields[names[i]] ?? null;
        const ofField = shapes[i];
        // Fast path: most fields are integers or null.
        if (ofField.tag === 'integer') digest.integer(field as number);
        else if (field === null && ofField.tag === 'optional') digest.word(0);
        else fold(ofField, field, digest, rank);
      }
      return;
    }
    case 'variant':
      digest.word(kindIndexOf(shape, value));
      fold(caseOf(shape, value), value, digest, rank);
      return;
    case 'table': {
      const sum =
        value instanceof GrowingMap && rank.folded !== undefined
          ? sumGrown(shape, value, rank)
          : sumAll(shape, value as Map<unknown, unknown>, rank);
      digest
        .word((value as Map<unknown, unknown>).size)
        .word(sum.high)
        .word(sum.low);
      return;
    }
    case 'shared': {
      const { high, low } = foldShared(shape.shape, value as object, rank);
      digest.word(high).word(low);
      return;
    }
    case 'derived':
      return;
    case 'own':
      (value as Own).fold(digest, rank);
      return;
  }
}

type TableShape = Extract<Shape, { tag: 'table' }>;

function sumAll(shape: TableShape, map: ReadonlyMap<unknown, unknown>, rank: Rank): Digest {
  const sum = new Digest();
  const entry = new Digest();
  for (const [key, item] of map) addEntry(shape, key, item, rank, entry, sum);
  return sum;
}

/** Hashes only the entries that were added since the last call. */
function sumGrown(shape: TableShape, map: GrowingMap<unknown, object>, rank: Rank): Digest {
  return aggregateMap(
    map,
    () => new Digest(),
    (sum, item, key) => addEntry(shape, key, item, rank, new Digest(), sum),
    rank,
  );
}

function addEntry(
  shape: TableShape,
  key: unknown,
  item: unknown,
  rank: Rank,
  entry: Digest,
  sum: Digest,
): void {
  entry.clear();
  fold(shape.key, key, entry, rank);
  fold(shape.value, item, entry, rank);
  sum.add(entry.high, entry.low);
}

function foldShared(shape: Shape, value: object, rank: Rank): Digest {
  const known = rank.folded?.get(value);
  if (known !== undefined && known.shape === shape) return known.digest;
  const digest = new Digest();
  fold(shape, value, digest, rank);
  rank.folded?.set(value, { shape, digest });
  return digest;
}

export function rankOrDevice(peer: Peer, rank: Rank): number {
  return peer <= DISK ? peer : rank(peer);
}

/** Returns up to `limit` differences between two values, each as `path: left ≠ right`. */
export function diffValues<T>(shape: Shape<T>, left: T, right: T, limit = 20): string[] {
  const lines: string[] = [];
  diff(shape as Shape, left, right, '', (line) => {
    if (lines.length < limit) lines.push(line);
  });
  return lines;
}

type Emit = (line: string) => void;

function diff(shape: Shape, left: unknown, right: unknown, path: string, say: Emit): void {
  switch (shape.tag) {
    case 'optional':
      if ((left === null) !== (right === null)) emitDifference(path, left, right, say);
      else if (left !== null) diff(shape.item, left, right, path, say);
      return;
    case 'list': {
      const leftItems = left as unknown[];
      const rightItems = right as unknown[];
      if (leftItems.length !== rightItems.length)
        emitDifference(`${path}.length`, leftItems.length, rightItems.length, say);
      const common = Math.min(leftItems.length, rightItems.length);
      for (let i = 0; i < common; i++) diff(shape.item, leftItems[i], rightItems[i], `${path}[${i}]`, say);
      return;
    }
    case 'record':
      for (let i = 0; i < shape.names.length; i++) {
        const name = shape.names[i];
        const below = path === '' ? name : `${path}.${name}`;
        diff(shape.shapes[i], (left as never)[name] ?? null, (right as never)[name] ?? null, below, say);
      }
      return;
    case 'variant':
      if (caseOf(shape, left) === caseOf(shape, right)) diff(caseOf(shape, left), left, right, path, say);
      else emitDifference(path, left, right, say);
      return;
    case 'table': {
      const leftMap = left as Map<unknown, unknown>;
      const rightMap = right as Map<unknown, unknown>;
      for (const [key, item] of leftMap) {
        if (!rightMap.has(key)) say(`${path}{${String(key)}}: only on the left`);
        else diff(shape.value, item, rightMap.get(key), `${path}{${String(key)}}`, say);
      }
      for (const key of rightMap.keys()) {
        if (!leftMap.has(key)) say(`${path}{${String(key)}}: only on the right`);
      }
      return;
    }
    case 'shared':
      diff(shape.shape, left, right, path, say);
      return;
    case 'derived':
      return;
    case 'own': {
      const identity = (number: Peer): number => number;
      const leftDigest = new Digest();
      const rightDigest = new Digest();
      (left as Own).fold(leftDigest, identity);
      (right as Own).fold(rightDigest, identity);
      if (leftDigest.hex() !== rightDigest.hex())
        emitDifference(path, leftDigest.hex(), rightDigest.hex(), say);
      return;
    }
    case 'ref': {
      const leftRef = left as Ref;
      const rightRef = right as Ref;
      assert(
        leftRef !== undefined && rightRef !== undefined,
        'a content reference is missing from one of the compared values',
      );
      for (const field of ['hash', 'sizeBytes', 'keyId'] as const) {
        if (leftRef[field] !== rightRef[field])
          emitDifference(`${path}.${field}`, leftRef[field], rightRef[field], say);
      }
      return;
    }
    case 'coded':
      if (shape.coding.keyOf(left) !== shape.coding.keyOf(right)) emitDifference(path, left, right, say);
      return;
    default:
      if (left !== right) emitDifference(path, left, right, say);
  }
}

function emitDifference(path: string, left: unknown, right: unknown, say: Emit): void {
  say(`${path}: ${JSON.stringify(left)} ≠ ${JSON.stringify(right)}`);
}
