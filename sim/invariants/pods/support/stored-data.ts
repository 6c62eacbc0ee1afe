/** Finds a pod's data on disks, using the simulator's own record of which key encrypts which blob. */
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';

/** Returns true if the disk has the blob, in plaintext or encrypted. */
export function hasCopy(
  { sealedContents }: Pick<World, 'sealedContents'>,
  { platter }: Machine,
  hash: string,
): boolean {
  return platter.holds(hash) || sealedContents.sealsOf(hash).some((sealed) => platter.holds(sealed));
}

export function hasKey({ platter }: Machine, { id }: OwnedPod): boolean {
  for (const of of platter.keys.values()) if (of === id) return true;
  return false;
}

/** Returns true if the blob is recoverable from all disks together: in plaintext, or encrypted with its key on some disk. */
export function isReadable({ sealedContents, machines }: World, hash: string): boolean {
  if (machines.some(({ platter }) => platter.holds(hash))) return true;
  return sealedContents.sealsOf(hash).some((sealed) => {
    const { keyId } = sealedContents.sealed.get(sealed)!;
    const isKept = machines.some(({ platter }) => platter.holds(sealed));
    return isKept && machines.some(({ platter }) => platter.keys.has(keyId));
  });
}

/** Returns true if the blob is recoverable from this machine alone. */
export function canRead({ sealedContents }: World, { platter }: Machine, hash: string): boolean {
  const isOpen = (sealed: string): boolean =>
    platter.holds(sealed) && platter.keys.has(sealedContents.sealed.get(sealed)!.keyId);
  return platter.holds(hash) || sealedContents.sealsOf(hash).some(isOpen);
}
