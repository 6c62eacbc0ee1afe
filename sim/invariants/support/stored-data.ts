/** Finds a pod's data on disks, using the simulator's own record of which key encrypts which blob. */
import type { PodCopy, PodMetadata } from '../../../core/schema/pod-records.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import type { Version, Dot } from '../../../core/schema/pod-version.ts';
import type { PodRequest, OwnedPod } from '../../people/pods/owned-pod.ts';
import { isHold } from './pod-policies.ts';

export function copyOn({ disk }: Machine, pod: string): PodCopy | null {
  return disk.records.under('pod', pod)?.pod?.copy ?? null;
}

export function policiesOn({ disk }: Machine, pod: string): PodMetadata | null {
  return disk.records.under('pod-law', pod)?.podMetadata ?? null;
}

export function podHostsOf({ machines }: World, cluster: number): Machine[] {
  return machines.filter(
    (machine) =>
      machine.cluster === cluster && machine.startCount > 0 && machine.spec.types.includes('pod-host'),
  );
}

/** Returns all chunks of a version or a write, in order. Other requests have none. */
export function chunksOf({ chunks, content }: Version | PodRequest): Ref[] {
  return content === null ? [] : [...(chunks ?? []), content];
}

export function sizeOf(version: Version): number {
  return chunksOf(version).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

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

/** Returns the size of the merge of all replicas on disk, including concurrent versions and versions under legal hold. */
export function bytesOf(world: World, pod: OwnedPod): number {
  return storedVersionsOf(world, pod).reduce((sum, version) => sum + sizeOf(version), 0);
}

/** Returns a `maxPod` that suffices for the merged replica. Only under a legal hold must all versions fit in it together. */
export function neededLimitOf(world: World, pod: OwnedPod): number {
  if (pod.policies.some(isHold)) return bytesOf(world, pod);
  return Math.max(0, ...storedVersionsOf(world, pod).map(sizeOf));
}

export function storedVersionsOf({ machines }: World, { id }: OwnedPod): Version[] {
  const all: Version[] = [];
  // Two partitioned hosts may each have created a version for one write. Both take space.
  for (const host of machines)
    for (const version of copyOn(host, id)?.versions ?? [])
      if (
        !all.some(({ dot, content }) => isSameDot(dot, version.dot) && content.hash === version.content.hash)
      )
        all.push(version);
  return all;
}

export function isSameDot(left: Dot, right: Dot): boolean {
  return left.host === right.host && left.epoch === right.epoch && left.n === right.n;
}
