/** Converts a value of a core shape to JSON, replacing peer numbers with names or ids. */
import { measureText } from './bytes.ts';
import type { Ids, Peer } from './peers.ts';
import { type Ref, type Shape, caseOf, kindIndexOf, jsonNameOf } from './shape.ts';
import { currentVersionOf, restoreValue, upgradeValue, type VersionedShape } from './versions.ts';

export function toJson<T>(shape: Shape<T>, value: T, nameOf: (peer: Peer) => string): unknown {
  return write(shape as Shape, value, nameOf);
}

function isVersioned(shape: Shape): shape is VersionedShape {
  return (shape.tag === 'record' || shape.tag === 'variant') && shape.earlier.length > 0;
}

/** A value of a type's version 1 has no `storedVersion`. */
function write(shape: Shape, value: unknown, nameOf: (peer: Peer) => string): unknown {
  if (!isVersioned(shape)) return writeFields(shape, value, nameOf);
  const stored = restoreValue(shape, value) ?? { version: currentVersionOf(shape), shape, value };
  const json = writeFields(stored.shape, stored.value, nameOf) as object;
  return stored.version === 1 ? json : { storedVersion: stored.version, ...json };
}

function writeFields(shape: Shape, value: unknown, nameOf: (peer: Peer) => string): unknown {
  switch (shape.tag) {
    case 'variant':
      return { [shape.names[kindIndexOf(shape, value)]]: write(caseOf(shape, value), value, nameOf) };
    case 'coded':
      return shape.coding.toJson(value).text;
    case 'peer':
      return nameOf(value as Peer);
    case 'optional':
      return value === null || value === undefined ? null : write(shape.item, value, nameOf);
    case 'list':
      return (value as unknown[]).map((item) => write(shape.item, item, nameOf));
    case 'record': {
      const fields = value as Record<string, unknown>;
      const json: Record<string, unknown> = {};
      // `sinceVersion` fields come last, so that the earlier fields keep their places.
      shape.names.forEach((_, place) => {
        const i = (place + shape.later) % shape.names.length;
        const name = shape.names[i];
        const field = shape.shapes[i]!;
        json[jsonNameOf(field, name)] = write(field, fields[name], nameOf);
        if (field.tag === 'coded') Object.assign(json, field.coding.toJson(fields[name]).beside);
      });
      return json;
    }
    case 'shared':
      return write(shape.shape, value, nameOf);
    case 'table':
    case 'own':
      throw new TypeError(`a ${shape.tag} is state, and is not written`);
    default:
      return value;
  }
}

/** JSON input does not have the expected structure. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

/** Parses the output of `toJson`, in which peers are ids. Throws JsonError with the path of the bad field. */
export function fromJson<T>(shape: Shape<T>, json: unknown, ids: Ids, place: string): T {
  return read(shape as Shape, json, ids, place) as T;
}

function read(shape: Shape, json: unknown, ids: Ids, place: string, beside = {}): unknown {
  if (!isVersioned(shape)) return readFields(shape, json, ids, place, beside);
  const { storedVersion: version = 1 } = fieldsOf(json, place);
  const current = currentVersionOf(shape);
  if (version === current) return readFields(shape, json, ids, place);
  const old = typeof version === 'number' ? shape.earlier[version - 1] : undefined;
  if (old === undefined) throw jsonError(`${place}.storedVersion`, `a version up to ${current}`, version);
  const stored = readFields(old.shape, { ...old.omitted, ...(json as object) }, ids, place);
  const value = upgradeValue(shape, version as number, stored);
  if (value === null) throw jsonError(place, 'a valid document', json);
  return value;
}

function readFields(shape: Shape, json: unknown, ids: Ids, place: string, beside = {}): unknown {
  switch (shape.tag) {
    case 'variant': {
      const fields = fieldsOf(json, place);
      const [kind, other] = shape.names.filter((name) => name in fields);
      if (kind === undefined || other !== undefined)
        throw jsonError(place, `one of ${shape.names.join(', ')}`, json);
      return { kind, ...(read(caseOf(shape, { kind }), fields[kind], ids, `${place}.${kind}`) as object) };
    }
    case 'integer':
      if (Number.isSafeInteger(json) && (json as number) >= shape.least && (json as number) <= shape.most)
        return json;
      throw jsonError(place, `a whole number of ${shape.least} to ${shape.most}`, json);
    case 'flag':
      if (typeof json === 'boolean') return json;
      throw jsonError(place, 'true or false', json);
    case 'coded':
      if (typeof json === 'string') return shape.coding.fromJson(json, beside);
      throw jsonError(place, 'a text', json);
    case 'text':
      if (typeof json === 'string' && measureText(json) <= shape.maxBytes) return json;
      throw jsonError(place, `a text of at most ${shape.maxBytes} bytes`, json);
    case 'peer':
      if (typeof json === 'string' && /^[0-9a-f]{64}$/.test(json)) return ids.peerOf(json);
      throw jsonError(place, 'an id of 64 hexadecimal digits', json);
    case 'ref': {
      const { hash, sizeBytes, keyId } = fieldsOf(json, place) as unknown as Ref;
      return { hash, sizeBytes, keyId };
    }
    case 'optional':
      if (json === null || (json === undefined && (shape.isLate || shape.isAdded || shape.since > 1)))
        return null;
      return read(shape.item, json, ids, place);
    case 'list':
      if (!Array.isArray(json) || json.length > shape.maxItems)
        throw jsonError(place, `a list of at most ${shape.maxItems}`, json);
      return json.map((item, i) => read(shape.item, item, ids, `${place}[${i}]`));
    case 'record': {
      const fields = fieldsOf(json, place);
      return Object.fromEntries(
        shape.names.map((name, i) => {
          const field = shape.shapes[i]!;
          const key = jsonNameOf(field, name);
          return [name, read(field, fields[key], ids, `${place}.${key}`, fields)];
        }),
      );
    }
    case 'shared':
      return read(shape.shape, json, ids, place);
    default:
      throw new TypeError(`a ${shape.tag} is state, and is not written`);
  }
}

export function fieldsOf(json: unknown, place: string): Record<string, unknown> {
  if (typeof json === 'object' && json !== null && !Array.isArray(json))
    return json as Record<string, unknown>;
  throw jsonError(place, 'an object', json);
}

function jsonError(place: string, expected: string, found: unknown): JsonError {
  const shown = found === undefined ? 'nothing' : JSON.stringify(found);
  return new JsonError(`${place}: ${expected} is expected, found ${shown.slice(0, 80)}`);
}
