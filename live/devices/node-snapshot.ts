/** Saves and restores a node's state as JSON, preserving shared references. Journal files start from such snapshots. */
import { configInForce } from '../../core/node/config-in-force.ts';
import { findDeviceCallers } from '../../core/node/device-answers.ts';
import { type Node, nodeStateShape } from '../../core/node/node-state.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import { CHUNK_BYTES } from '../../core/schema/pod-version.ts';
import type { LiveIds } from '../base/identity.ts';

/** A JSON primitive, or a reference to an object: its index in a one-element list. */
type Saved = null | boolean | number | string | readonly [number];
type SavedObject =
  | readonly Saved[]
  | { readonly map: readonly (readonly [Saved, Saved])[] }
  | { readonly set: readonly Saved[] }
  | { readonly numbers: string; readonly base64: string }
  | { readonly constant: string }
  | { readonly class: string | null; readonly fields: Readonly<Record<string, Saved>> };

export interface NodeSnapshot {
  /** Ids by peer number. */
  readonly ids: readonly string[];
  /** The first object is the root. */
  readonly objects: readonly SavedObject[];
}

/** Throws TypeError if the state contains a value that cannot be serialised. */
export function saveNode(node: Node, ids: LiveIds): NodeSnapshot {
  const state: Record<string, unknown> = {};
  for (const name of stateNames) state[name] = node[name];
  return { ids: ids.all, objects: new Saver().save(state) };
}

/** The size of a pod with one small version on three hosts, and of each further chunk's name. */
const POD_BYTES = 2_500;
const CHUNK_NAME_BYTES = 150;

/** Estimates the part of a snapshot that describes pods, without visiting them. */
export function estimatePodState({ pods }: Node): number {
  return pods === null
    ? 0
    : pods.entries.size * POD_BYTES + Math.floor(pods.usedBytes / CHUNK_BYTES) * CHUNK_NAME_BYTES;
}

/** Restores a snapshot into a node that has the same configuration and peer numbers. */
export function restoreNode(node: Node, { objects }: NodeSnapshot): void {
  Object.assign(node, restore(objects));
  node.config = configInForce(node);
  node.askers = findDeviceCallers(node);
}

const stateNames = (nodeStateShape as unknown as { names: readonly (keyof Node)[] }).names;

type Class = new () => object;
type Fields = Record<string, unknown>;

/** Registries of the classes that state may contain, and of constants, which are saved by path instead of by value. */
const classes = new Map<string, Class>();
const constants = new Map<string, object>();
const placeOf = new Map<object, string>();
learnShape(nodeStateShape as Shape, '');

function learnShape(shape: Shape, path: string): void {
  switch (shape.tag) {
    case 'record':
      shape.names.forEach((name, i) => learnShape(shape.shapes[i]!, `${path}.${name}`));
      return;
    case 'optional':
    case 'list':
      return learnShape(shape.item, path);
    case 'table':
      return learnShape(shape.value, path);
    case 'own':
      return learnObject(shape.make(), path);
  }
}

/** Registers the classes and shapes found in a new instance. The instance must already contain all that it may use. */
function learnObject(made: object, path: string): void {
  if (isShape(made)) {
    if (placeOf.has(made)) return;
    constants.set(path, made);
    placeOf.set(made, path);
    learnShape(made, path);
  } else if (!isPlain(made) && !ArrayBuffer.isView(made) && !(made instanceof Map)) {
    classes.set(made.constructor.name, made.constructor as Class);
    for (const [name, part] of Object.entries(made as Fields))
      if (isObject(part)) learnObject(part, `${path}.${name}`);
  }
}

class Saver {
  private readonly numbers = new Map<object, number>();
  private readonly found: object[] = [];

  save(state: object): SavedObject[] {
    this.value(state, 'state');
    const saved: SavedObject[] = [];
    // The list grows during the loop, as saving an object discovers its children.
    for (let i = 0; i < this.found.length; i++) saved.push(this.object(this.found[i]!));
    return saved;
  }

  private value(value: unknown, name: string): Saved {
    if (isObject(value)) {
      let number = this.numbers.get(value);
      if (number === undefined) {
        number = this.found.push(value) - 1;
        this.numbers.set(value, number);
      }
      return [number];
    }
    const isKnown =
      value === null ||
      typeof value === 'boolean' ||
      typeof value === 'string' ||
      (typeof value === 'number' && Number.isFinite(value));
    if (!isKnown)
      throw new TypeError(`${name}: a node's state holds ${String(value)}, which JSON cannot represent`);
    return value as Saved;
  }

  private object(object: object): SavedObject {
    const constant = placeOf.get(object);
    if (constant !== undefined) return { constant };
    if (Array.isArray(object)) return object.map((item, i) => this.value(item, `[${i}]`));
    if (object instanceof Map)
      return {
        map: [...object].map(([key, item]) => [this.value(key, 'key'), this.value(item, String(key))]),
      };
    if (object instanceof Set) return { set: [...object].map((item) => this.value(item, 'item')) };
    if (ArrayBuffer.isView(object)) {
      const bytes = Buffer.from(object.buffer, object.byteOffset, object.byteLength);
      return { numbers: object.constructor.name, base64: bytes.toString('base64') };
    }
    const name = isPlain(object) ? null : object.constructor.name;
    if (name !== null && classes.get(name) !== object.constructor)
      throw new TypeError(`a node's state holds a ${name}, which its shape does not declare`);
    const fields: Record<string, Saved> = {};
    for (const [field, value] of Object.entries(object as Fields))
      // Functions are not saved, because the constructor recreates them.
      if (typeof value !== 'function' && value !== undefined) fields[field] = this.value(value, field);
    return { class: name, fields };
  }
}

const ARRAYS = {
  Int8Array,
  Int16Array,
  Int32Array,
  Uint8Array,
  Uint16Array,
  Uint32Array,
  Float64Array,
} as const;

function restore(saved: readonly SavedObject[]): object {
  const made = saved.map(makeEmpty);
  const valueOf = (value: Saved): unknown => (isReference(value) ? made[value[0]] : value);
  saved.forEach((object, i) => {
    if (isList(object)) for (const item of object) (made[i] as unknown[]).push(valueOf(item));
    else if ('map' in object)
      for (const [key, item] of object.map)
        (made[i] as Map<unknown, unknown>).set(valueOf(key), valueOf(item));
    else if ('set' in object) for (const item of object.set) (made[i] as Set<unknown>).add(valueOf(item));
    else if ('fields' in object)
      for (const [name, value] of Object.entries(object.fields)) (made[i] as Fields)[name] = valueOf(value);
  });
  return made[0]!;
}

function makeEmpty(object: SavedObject): object {
  if (isList(object)) return [];
  if ('map' in object) return new Map();
  if ('set' in object) return new Set();
  if ('numbers' in object) {
    const make = known(ARRAYS[object.numbers as keyof typeof ARRAYS], object.numbers);
    const bytes = Uint8Array.from(Buffer.from(object.base64, 'base64'));
    return new make(bytes.buffer);
  }
  if ('constant' in object) return known(constants.get(object.constant), object.constant);
  return object.class === null ? {} : new (known(classes.get(object.class), object.class))();
}

function known<T>(found: T | undefined, name: string): T {
  if (found === undefined)
    throw new TypeError(`the node snapshot contains ${name}, which this version does not know`);
  return found;
}

function isList(object: SavedObject): object is readonly Saved[] {
  return Array.isArray(object);
}

function isReference(value: Saved): value is readonly [number] {
  return Array.isArray(value);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function isPlain(value: object): boolean {
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}

function isShape(value: object): value is Shape {
  return 'tag' in value && 'maxItems' in value;
}
