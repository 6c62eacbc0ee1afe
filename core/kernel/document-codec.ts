import { assert } from './assert.ts';
import { type Ids, type Peer, type Pure, ACCELERATOR, DISK, KEYS, NETWORK, OBSERVER } from './peers.ts';
import { ByteReader, ByteWriter, MAX_CHAR_CODES, measureText, measureVarint } from './bytes.ts';
import { type Ref, type Shape, caseOf, kindIndexOf, sinceOf } from './shape.ts';
import {
  currentVersionOf,
  restoreValue,
  upgradeValue,
  VERSION_BYTES,
  VERSION_MARK,
  type VersionedShape,
  lowestVersionOf,
} from './versions.ts';

const DEVICES: readonly Peer[] = [DISK, ACCELERATOR, OBSERVER, KEYS, NETWORK];

/** A peer is encoded as its 32-byte id on first use, and afterwards as a back-reference. */
const NEW_PEER = 0;

const FIRST_SEEN = 8;

export class DocumentEncoder {
  private readonly writer = new ByteWriter();
  private seen = new Map<Peer, number>();
  private readonly ids: Ids;

  constructor(ids: Ids) {
    this.ids = ids;
  }

  /** Returns the canonical bytes of a document, for hashing and signing. */
  document<T>(shape: Shape<T>, value: T): Uint8Array {
    this.begin();
    this.value(shape as Shape, value);
    return this.writer.take();
  }

  hash<T>(pure: Pick<Pure, 'hash'>, shape: Shape<T>, value: T): string {
    return pure.hash(this.view(shape, value));
  }

  /** Returns the canonical bytes without copying. The view is valid only until the next call. */
  view<T>(shape: Shape<T>, value: T): Uint8Array {
    this.begin();
    this.value(shape as Shape, value);
    return this.writer.view();
  }

  protected begin(): ByteWriter {
    this.writer.clear();
    if (this.seen.size > 0) this.seen = new Map();
    return this.writer;
  }

  protected peer(peer: Peer): void {
    if (peer < 0) {
      assert(DEVICES.includes(peer), 'cannot encode NOBODY or an unknown device as a peer');
      this.writer.varint(-peer);
      return;
    }
    const place = this.seen.get(peer);
    if (place !== undefined) {
      this.writer.varint(FIRST_SEEN + place);
      return;
    }
    this.seen.set(peer, this.seen.size);
    this.writer.varint(NEW_PEER);
    this.writer.id(this.ids.idOf(peer));
  }

  protected value(shape: Shape, value: unknown): void {
    const writer = this.writer;
    switch (shape.tag) {
      case 'integer':
        writer.varint(shape.least < 0 ? zigzag(value as number) : (value as number));
        return;
      case 'flag':
        writer.byte(value === true ? 1 : 0);
        return;
      case 'peer':
        this.peer(value as Peer);
        return;
      case 'coded':
        writer.text(shape.coding.write(value));
        return;
      case 'text':
        writer.text(value as string);
        return;
      case 'ref': {
        const content = value as Ref;
        writer.text(content.hash);
        writer.varint(content.sizeBytes);
        writer.varint(content.keyId);
        return;
      }
      case 'optional': {
        const isPresent = value !== null && value !== undefined;
        if (!shape.isAdded) writer.byte(isPresent ? 1 : 0);
        if (isPresent) this.value(shape.item, value);
        return;
      }
      case 'list':
        writer.varint((value as unknown[]).length);
        for (const item of value as unknown[]) this.value(shape.item, item);
        return;
      case 'variant':
        if (shape.earlier.length > 0 && this.writeVersion(shape, value)) return;
        writer.varint(kindIndexOf(shape, value));
        this.value(caseOf(shape, value), value);
        return;
      case 'record': {
        if (shape.earlier.length > 0 && this.writeVersion(shape, value)) return;
        const fields = value as Record<string, unknown>;
        if (shape.later > 0) this.writeLaterFields(shape, fields);
        if (shape.added > 0) {
          const bits = bitsOfAdded(shape, fields);
          if (bits > 0) writer.byte(shape.widerMark + (bits - 1) * markStep(shape.widerMark));
        }
        const count = countWritten(shape, fields);
        for (let i = shape.later; i < count; i++) this.value(shape.shapes[i], fields[shape.names[i]]);
        return;
      }
      case 'shared':
        this.value(shape.shape, value);
        return;
      default:
        throw new TypeError(`a ${shape.tag} shape is for node state only and cannot be encoded`);
    }
  }

  private writeLaterFields(shape: RecordShape, fields: Record<string, unknown>): void {
    const version = lowestVersionOf(shape, fields);
    if (version > 1) for (const byte of [...VERSION_MARK, version]) this.writer.byte(byte);
    for (let i = 0; i < shape.later && sinceOf(shape.shapes[i]) <= version; i++)
      this.value(shape.shapes[i], fields[shape.names[i]]);
  }

  /** Writes a value's version. If that is an earlier one, it also writes the value, and returns true. */
  private writeVersion(shape: VersionedShape, value: unknown): boolean {
    const stored = restoreValue(shape, value);
    const version = stored?.version ?? currentVersionOf(shape);
    if (version > 1) for (const byte of [...VERSION_MARK, version]) this.writer.byte(byte);
    if (stored !== null) this.value(stored.shape, stored.value);
    return stored !== null;
  }
}

type RecordShape = Extract<Shape, { tag: 'record' }>;

/** Marker bytes count up from the first one, or down if that is the highest byte. */
function markStep(widerMark: number): 1 | -1 {
  return widerMark === 255 ? -1 : 1;
}

function bitsOfAdded({ names, added }: RecordShape, fields: Record<string, unknown>): number {
  let bits = 0;
  for (let i = 0; i < added; i++)
    if ((fields[names[names.length - added + i]] ?? null) !== null) bits += 1 << i;
  return bits;
}

/** One encoder per id mapping. An encoder keeps no state between documents. */
const encoders = new WeakMap<Ids, DocumentEncoder>();

function encoderOf(ids: Ids): DocumentEncoder {
  let encoder = encoders.get(ids);
  if (encoder === undefined) encoders.set(ids, (encoder = new DocumentEncoder(ids)));
  return encoder;
}

/** Returns the hash that identifies a document and that signatures cover. */
export function hashDocument<T>(pure: Pure, shape: Shape<T>, value: T): string {
  return encoderOf(pure).hash(pure, shape, value);
}

/** Encodes a document as a string with one character per byte, for embedding in another document. */
export function writeDocument<T>(ids: Ids, shape: Shape<T>, value: T): string {
  const bytes = encoderOf(ids).view(shape, value);
  let text = '';
  for (let from = 0; from < bytes.length; from += MAX_CHAR_CODES)
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(from, from + MAX_CHAR_CODES));
  return text;
}

/** Reverses `writeDocument`. Returns null if the text does not match the shape. */
export function readDocument<T>(ids: Ids, shape: Shape<T>, text: string): T | null {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return decodeDocument(bytes, shape, ids);
}

const MAX_HASH_BYTES = 128;

/** Reverses `DocumentEncoder.document`. Returns null if the bytes do not match the shape. */
export function decodeDocument<T>(bytes: Uint8Array, shape: Shape<T>, ids: Ids): T | null {
  const decoder = new Decoder(bytes);
  const value = decoder.value(shape as Shape);
  if (decoder.reader.refusal !== null || decoder.reader.remaining > 0) return null;
  const numbers = decoder.seen.map((id) => ids.peerOf(id));
  return renumber(shape as Shape, value, numbers) as T;
}

/** Decodes peers as devices (negative) or indexes into `seen`. Peer numbers are allocated only for a valid message. */
export class Decoder {
  readonly reader: ByteReader;
  readonly seen: string[] = [];
  from = 0;
  to = 0;
  origin = 0;
  originBoot = 0;
  n = 0;
  attempt = 0;

  constructor(bytes: Uint8Array) {
    this.reader = new ByteReader(bytes);
  }

  header(): void {
    this.from = this.peer();
    this.to = this.peer();
    this.origin = this.peer();
    this.originBoot = this.reader.varint();
    this.n = this.reader.varint();
    this.attempt = this.reader.varint();
  }

  peer(): number {
    const code = this.reader.varint();
    if (code === NEW_PEER) {
      const id = this.reader.id();
      if (this.seen.includes(id)) this.reader.refuse('not-canonical');
      this.seen.push(id);
      return this.seen.length - 1;
    }
    if (code < FIRST_SEEN) {
      if (!DEVICES.includes(-code)) this.reader.refuse('bad-peer');
      return -code;
    }
    if (code - FIRST_SEEN >= this.seen.length) this.reader.refuse('bad-peer');
    return code - FIRST_SEEN;
  }

  value(shape: Shape): unknown {
    const reader = this.reader;
    switch (shape.tag) {
      case 'integer': {
        const raw = reader.varint();
        const value = shape.least < 0 ? unzigzag(raw) : raw;
        if (value < shape.least || value > shape.most) reader.refuse('out-of-range');
        return value;
      }
      case 'flag': {
        const byte = reader.byte();
        if (byte > 1) reader.refuse('out-of-range');
        return byte === 1;
      }
      case 'peer':
        return this.peer();
      case 'coded':
        return shape.coding.read(reader.text(shape.maxBytes));
      case 'text':
        return reader.text(shape.maxBytes);
      case 'ref':
        return { hash: reader.text(MAX_HASH_BYTES), sizeBytes: reader.varint(), keyId: reader.varint() };
      case 'optional': {
        if (shape.isLate && reader.remaining === 0) return null;
        const byte = reader.byte();
        if (byte > 1) reader.refuse('out-of-range');
        return byte === 1 ? this.value(shape.item) : null;
      }
      case 'list': {
        const count = reader.varint();
        if (count > shape.maxItems) reader.refuse('too-many-items');
        const items: unknown[] = [];
        for (let i = 0; i < count && reader.refusal === null; i++) items.push(this.value(shape.item));
        return items;
      }
      case 'variant': {
        const upgraded = shape.earlier.length > 0 ? this.readEarlier(shape) : undefined;
        if (upgraded !== undefined) return upgraded;
        const index = reader.varint();
        if (index < shape.names.length)
          return { kind: shape.names[index], ...(this.value(shape.shapes[index]) as object) };
        reader.refuse('out-of-range');
        return null;
      }
      case 'record': {
        const upgraded = shape.earlier.length > 0 ? this.readEarlier(shape) : undefined;
        if (upgraded !== undefined) return upgraded;
        const fields = shape.later > 0 ? this.readLaterFields(shape) : {};
        const bits =
          shape.added > 0
            ? reader.skipFrom(shape.widerMark, 2 ** shape.added - 1, markStep(shape.widerMark))
            : 0;
        const count = shape.names.length - shape.added;
        let endsInNothing = false;
        for (let i = shape.later; i < count && reader.refusal === null; i++) {
          const isPresent = reader.remaining > 0;
          const field = (fields[shape.names[i]] = this.value(shape.shapes[i]));
          if (isPresent) endsInNothing = field === null && isLate(shape.shapes[i]);
        }
        if (endsInNothing && bits === 0) reader.refuse('not-canonical');
        for (let i = count; i < shape.names.length; i++) {
          const { item } = shape.shapes[i] as Extract<Shape, { tag: 'optional' }>;
          fields[shape.names[i]] = (bits >> (i - count)) % 2 === 1 ? this.value(item) : null;
        }
        return fields;
      }
      case 'shared':
        return this.value(shape.shape);
      default:
        throw new TypeError(`a ${shape.tag} shape is for node state only and cannot be encoded`);
    }
  }

  private readLaterFields(shape: RecordShape): Record<string, unknown> {
    const { reader } = this;
    const isMarked = reader.skipPair(...VERSION_MARK);
    const version = isMarked ? reader.byte() : 1;
    const fields: Record<string, unknown> = {};
    for (let i = 0; i < shape.later; i++)
      fields[shape.names[i]] = sinceOf(shape.shapes[i]) <= version ? this.value(shape.shapes[i]) : null;
    if (isMarked && (version < 2 || version !== lowestVersionOf(shape, fields))) reader.refuse('bad-version');
    return fields;
  }

  /** Reads a value's version. If that is an earlier one, it also reads and converts the value. Otherwise it returns undefined. */
  private readEarlier(shape: VersionedShape): object | null | undefined {
    const { reader } = this;
    const isMarked = reader.skipPair(...VERSION_MARK);
    const version = isMarked ? reader.byte() : 1;
    if (version === currentVersionOf(shape)) return undefined;
    if (version > currentVersionOf(shape) || (isMarked && version < 2)) reader.refuse('bad-version');
    const stored = reader.refusal === null ? this.value(shape.earlier[version - 1].shape) : null;
    const value = reader.refusal === null ? upgradeValue(shape, version, stored) : null;
    if (value === null) reader.refuse('out-of-range');
    return value;
  }
}

export function numberOf(place: number, numbers: readonly Peer[]): Peer {
  return place < 0 ? place : numbers[place];
}

export function renumber(shape: Shape, value: unknown, numbers: readonly Peer[]): unknown {
  switch (shape.tag) {
    case 'peer':
      return numberOf(value as number, numbers);
    case 'optional':
      return value === null ? null : renumber(shape.item, value, numbers);
    case 'list':
      return (value as unknown[]).map((item) => renumber(shape.item, item, numbers));
    case 'record': {
      const fields = value as Record<string, unknown>;
      for (let i = 0; i < shape.names.length; i++) {
        fields[shape.names[i]] = renumber(shape.shapes[i], fields[shape.names[i]], numbers);
      }
      return fields;
    }
    case 'variant':
      return renumber(caseOf(shape, value), value, numbers);
    case 'shared':
      return renumber(shape.shape, value, numbers);
    default:
      return value;
  }
}

/** Returns the encoded size. Each peer counts as a full id, and each value as its current version. */
export function sizeOfValue(shape: Shape, value: unknown): number {
  switch (shape.tag) {
    case 'integer':
      return measureVarint(shape.least < 0 ? zigzag(value as number) : (value as number));
    case 'flag':
      return 1;
    case 'peer':
      return 33;
    case 'coded':
    case 'text': {
      const sizeBytes = measureText(shape.tag === 'coded' ? shape.coding.keyOf(value) : (value as string));
      return measureVarint(sizeBytes) + sizeBytes;
    }
    case 'ref': {
      const content = value as Ref;
      const hashBytes = measureText(content.hash);
      const numberBytes = measureVarint(content.sizeBytes) + measureVarint(content.keyId);
      return measureVarint(hashBytes) + hashBytes + numberBytes;
    }
    case 'optional':
      return Number(!shape.isAdded) + ((value ?? null) === null ? 0 : sizeOfValue(shape.item, value));
    case 'list': {
      let sizeBytes = measureVarint((value as unknown[]).length);
      for (const item of value as unknown[]) sizeBytes += sizeOfValue(shape.item, item);
      return sizeBytes;
    }
    case 'record': {
      const fields = value as Record<string, unknown>;
      let sizeBytes = sizeOfVersion(shape) + Number(shape.added > 0 && bitsOfAdded(shape, fields) > 0);
      const count = countWritten(shape, fields);
      const version = lowestVersionOf(shape, fields);
      if (version > 1) sizeBytes += VERSION_BYTES;
      for (let i = 0; i < count; i++)
        if (sinceOf(shape.shapes[i]) <= version)
          sizeBytes += sizeOfValue(shape.shapes[i], fields[shape.names[i]]);
      return sizeBytes;
    }
    case 'variant':
      return (
        sizeOfVersion(shape) +
        measureVarint(kindIndexOf(shape, value)) +
        sizeOfValue(caseOf(shape, value), value)
      );
    case 'shared':
      return sizeOfValue(shape.shape, value);
    default:
      return 0;
  }
}

export function sizeOfVersion({ earlier }: VersionedShape): number {
  return earlier.length > 0 ? VERSION_BYTES : 0;
}

function isLate(shape: Shape): boolean {
  return shape.tag === 'optional' && shape.isLate;
}

/** Returns the number of fields to encode. Trailing `trailingField` and `addedField` fields are omitted if they are null. */
function countWritten({ names, shapes }: RecordShape, fields: Record<string, unknown>): number {
  let count = names.length;
  for (; count > 0; count--) {
    // Check the field's shape before its value, because reading a field by name is slower.
    const last = shapes[count - 1];
    if (last.tag !== 'optional' || !(last.isLate || last.isAdded)) break;
    if ((fields[names[count - 1]] ?? null) !== null) break;
  }
  return count;
}

/** Maps a signed integer of at most 52 bits to an unsigned one. `signed` shapes stay within that range. */
function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value;
}

function unzigzag(value: number): number {
  return value % 2 === 1 ? -(value + 1) / 2 : value / 2;
}
