import { CHUNK_BYTES, MAX_CHUNKS } from '../../core/schema/pod-version.ts';
import type { ResolvedPods } from '../scenario/pods/resolved-pods.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

export function leastChunkBytesOf(sizeBytes: number): number {
  return Math.ceil(sizeBytes / (MAX_CHUNKS + 1));
}

/** Owners use the chunk size of live clients, unless a version would then have too many chunks. */
export function chunkBytesOf({ chunkBytes, sizeBytes }: ResolvedPods): number {
  return chunkBytes ?? Math.max(CHUNK_BYTES, leastChunkBytesOf(sizeBytes));
}

export function countChunks(group: ResolvedPods): number {
  return Math.ceil(group.sizeBytes / chunkBytesOf(group));
}

/** Returns the groups of agents and users whose jobs read pods. */
export function podReadersOf({
  agents = [],
  workloads,
}: ResolvedScenario): { cluster: string; fromUs: number }[] {
  return [
    ...agents.filter(({ pods = 0 }) => pods > 0),
    ...workloads.filter(({ asks }) => asks.some(({ pods = 0 }) => pods > 0)),
  ];
}

/** Returns a warning for each cluster in which models would read pods that are too large for inference. */
export function findOversizedPods(scenario: ResolvedScenario): string[] {
  const large = (scenario.pods ?? []).filter((group) => countChunks(group) > 1);
  return [...new Set(podReadersOf(scenario).map(({ cluster }) => cluster))]
    .filter((name) => large.some(({ cluster }) => cluster === name))
    .map(
      (name) =>
        `jobs in ${name} are refused pods that have several chunks; reduce the pods' "size" to one chunk`,
    );
}
