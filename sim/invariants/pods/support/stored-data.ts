/** Finds a pod's data on disks, using the simulator's own record of which key encrypts which blob. */
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { copyOn } from './record-order.ts';
import { chunksOf } from './chunks.ts';

/** Returns true if the disk has the blob, in plaintext or encrypted, even if it is damaged. */
export function hasCopy(
  { sealedContents }: Pick<World, 'sealedContents'>,
  { disk }: Machine,
  hash: string,
): boolean {
  return disk.holds(hash) || sealedContents.sealsOf(hash).some((sealed) => disk.holds(sealed));
}

export function hasKey({ disk }: Machine, { id }: OwnedPod): boolean {
  for (const of of disk.keys.values()) if (of === id) return true;
  return false;
}

/** Returns true if the disk has this blob or key, damaged or not. */
export function stores({ disk }: Machine, hashOrKeyId: string | number): boolean {
  return typeof hashOrKeyId === 'string' ? disk.holds(hashOrKeyId) : disk.keys.has(hashOrKeyId);
}

export function storesIntact(machine: Machine, hashOrKeyId: string | number): boolean {
  return stores(machine, hashOrKeyId) && !machine.disk.isDamaged(hashOrKeyId);
}

/** Returns true if these disks together have every chunk of a write: in plaintext, or encrypted and with its key. */
export function canRead(
  { sealedContents }: World,
  machines: readonly Machine[],
  write: PodRequest,
  has = storesIntact,
): boolean {
  const isStored = (name: string | number): boolean => machines.some((machine) => has(machine, name));
  const isOpen = (sealed: string): boolean =>
    isStored(sealed) && isStored(sealedContents.sealed.get(sealed)!.keyId);
  return chunksOf(write).every(({ hash }) => isStored(hash) || sealedContents.sealsOf(hash).some(isOpen));
}

/** Returns when a fault last damaged the pod on this disk, or −1. */
export function damagedUsOn({ spec, disk }: Machine, { id }: OwnedPod): number {
  return spec.podStorage === null ? -1 : (disk.damagedUs.get(id) ?? -1);
}

/** Returns the chunks and keys that a replica's versions need. */
export function partsOf(versions: readonly Version[]): (string | number)[] {
  return versions.flatMap(chunksOf).flatMap(({ hash, keyId }) => (keyId === 0 ? [hash] : [hash, keyId]));
}

/** Returns true if a damaged pod has a version that these hosts cannot restore, because no disk has some part intact. */
export function isBeyondRepair(world: World, pod: OwnedPod, hosts: readonly Machine[]): boolean {
  return lostPartsOf(world, pod, hosts).length > 0;
}

/** Like `isBeyondRepair`, but ignores lost keys, which must not keep a reader from the other versions. */
export function hasLostChunk(world: World, pod: OwnedPod, hosts: readonly Machine[]): boolean {
  return lostPartsOf(world, pod, hosts).some((part) => typeof part === 'string');
}

function lostPartsOf({ machines }: World, pod: OwnedPod, hosts: readonly Machine[]): (string | number)[] {
  if (machines.every((machine) => damagedUsOn(machine, pod) < 0)) return [];
  return partsOf(machines.flatMap((machine) => copyOn(machine, pod.id)?.versions ?? [])).filter(
    (part) => !hosts.some((host) => storesIntact(host, part) && !host.disk.isRotten(`pod/${pod.id}`)),
  );
}
