import { assert } from '../../core/kernel/assert.ts';
import { cloneNode } from '../../core/node/node-state.ts';
import type { Watcher, World } from './world.ts';
import type { RoutingPure } from '../../core/requests/router.ts';
import { PolicyRouter } from '../extensions/router.ts';

/**
 * An in-memory snapshot of a world. It can be restored any number of times without affecting the original.
 *
 * A checkpoint cannot be serialized. To reproduce a run in another process, rerun its scenario and seed.
 */
export class Checkpoint {
  private readonly world: World;

  /** Takes the snapshot. The world must not be in the middle of a step. */
  constructor(world: World, watcher: Watcher | null) {
    this.world = copyWorld(world, watcher);
  }

  get nowUs(): number {
    return this.world.nowUs;
  }

  /** Returns an independent world in the snapshot's state, without a watcher. */
  copy(): World {
    return copyWorld(this.world, null);
  }
}

function copyWorld(world: World, watcher: Watcher | null): World {
  const copier = new Copier();
  copier.shareAll(world.scenario);
  copier.share(world.roots);
  // Identities can be shared, because all are registered before the first event.
  copier.share(world.identities);
  // The model catalogue never changes.
  copier.share(world.library);
  for (const machine of world.machines) {
    copier.share(machine.wire);
    const node = cloneNode(machine.node);
    node.archive = copier.copy(node.archive);
    copier.put(machine.node, node);
    copier.share(machine.node.pure);
  }
  // Envelope bodies are immutable.
  for (const { want, answer, refused } of world.users.log.recent) {
    copier.share(want);
    copier.share(answer);
    copier.share(refused);
  }
  copier.put(watcher, null);
  copier.put(world.users.onEnded, null);
  copier.put(world.podOwners.onEnded, null);
  const copy = copier.copy(world);
  // A routing policy must see the copy's time and state.
  for (const { node, wire } of copy.machines) {
    const { nodeRouter, clusterRouter }: RoutingPure = node.pure;
    const router = nodeRouter ?? clusterRouter;
    if (router instanceof PolicyRouter)
      Object.assign(node, { pure: copier.copy(router).addTo(wire?.view ?? copy.identities) });
  }
  return copy;
}

/** Deep-copies an object graph, preserving shared references. It is generic, so new world fields are included automatically. */
class Copier {
  private readonly copies = new Map<unknown, unknown>();

  put(original: object | null, copy: unknown): void {
    if (original !== null) this.copies.set(original, copy);
  }

  share(object: object | null): void {
    this.put(object, object);
  }

  shareAll(object: object): void {
    this.share(object);
    for (const item of Object.values(object)) if (isObject(item)) this.shareAll(item);
  }

  copy<T>(value: T): T {
    if (this.copies.has(value)) return this.copies.get(value) as T;
    assert(typeof value !== 'function', 'a checkpoint holds no function: its state could not be copied');
    // Frozen objects are message bodies from the codec, frozen at every level: they can be shared.
    if (!isObject(value) || Object.isFrozen(value)) return value;
    return this.copyObject(value) as T;
  }

  private copyObject(original: object): object {
    if (isClonable(original)) return this.register(original, original.clone());
    if (ArrayBuffer.isView(original)) return this.register(original, (original as Float64Array).slice());
    if (original instanceof Map) {
      const map = this.register(original, new Map<unknown, unknown>());
      for (const [key, item] of original) map.set(this.copy<unknown>(key), this.copy<unknown>(item));
      return map;
    }
    if (original instanceof Set) {
      const set = this.register(original, new Set<unknown>());
      for (const item of original) set.add(this.copy<unknown>(item));
      return set;
    }
    const copy = this.register(
      original,
      Array.isArray(original)
        ? new Array<unknown>(original.length)
        : (Object.create(Object.getPrototypeOf(original) as object | null) as object),
    );
    for (const key of Object.keys(original)) {
      (copy as Record<string, unknown>)[key] = this.copy((original as Record<string, unknown>)[key]);
    }
    return copy;
  }

  /** Registers the copy before its fields are copied, since these may refer back to the object. */
  private register<T extends object>(original: object, copy: T): T {
    this.copies.set(original, copy);
    return copy;
  }
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function isClonable(value: object): value is { clone(): object } {
  return 'clone' in value && typeof value.clone === 'function';
}
