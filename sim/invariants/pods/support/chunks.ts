/** The chunks of versions and of writes, independently of the core and the simulated owners. */
import type { Ref } from '../../../../core/kernel/shape.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { PodRequest } from '../../../people/pods/owned-pod.ts';

/** Returns all chunks of a version or a write, in order. Other requests have none. */
export function chunksOf({ chunks, content }: Version | PodRequest): Ref[] {
  return content === null ? [] : [...(chunks ?? []), content];
}

export function sizeOf(version: Version): number {
  return chunksOf(version).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
