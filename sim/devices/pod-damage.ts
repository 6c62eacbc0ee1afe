/** Silent damage to the chunks and keys of pods. As on a live node, it shows only when they are read. */
import { chunksOf } from '../../core/schema/pod-version.ts';
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { Machine } from '../world/machine.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';

/** Damages a share of the stored chunks, staged ones included, and of the keys. Returns how many it has damaged. */
export function damagePods(
  { disk, key }: Machine,
  { chunksPpm, keysPpm, endsAtRestart }: Extract<ResolvedNodeFault, { kind: 'damage' }>,
  faultKey: number,
  nowUs: number,
): number {
  const before = disk.damaged.size;
  const damage = (pod: string, name: string | number, i: number, ppm: number): void => {
    if ((drawKeyed(faultKey, key, keyOfName(pod), i) * 1_000_000) / 4294967296 >= ppm) return;
    if (endsAtRestart !== true) disk.unmounted.delete(name);
    else if (!disk.isDamaged(name)) disk.unmounted.add(name);
    disk.damaged.add(name);
    disk.damagedUs.set(pod, nowUs);
  };
  for (const name of disk.records.keys()) {
    const { pod, podStaged } = disk.records.get(name)!;
    const chunks = pod?.copy.versions.flatMap(chunksOf) ?? podStaged?.chunks ?? [];
    chunks.forEach(({ hash }, i) => damage((pod ?? podStaged)!.pod, hash, i + 1, chunksPpm));
  }
  for (const [keyId, pod] of disk.keys) damage(pod, keyId, 0, keysPpm);
  return disk.damaged.size - before;
}
