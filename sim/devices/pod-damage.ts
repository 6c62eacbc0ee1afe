/** Silent damage to the chunks and keys of pods. As on a live node, it shows only when they are read. */
import { Envelope } from '../../core/kernel/envelope.ts';
import { DISK } from '../../core/kernel/peers.ts';
import { POD_CHUNK, POD_COPY, POD_FOUND, VERIFIED } from '../../core/schema/kinds.ts';
import type { Verified } from '../../core/schema/pod-chunks.ts';
import { chunksOf } from '../../core/schema/pod-version.ts';
import { measureEnvelope } from '../base/body-sizes.ts';
import { refsIn } from '../base/contents.ts';
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Damages a share of the stored chunks, staged ones included, and of the keys. Returns how many it has damaged. */
export function damagePods(
  { platter, key }: Machine,
  { chunksPpm, keysPpm }: { readonly chunksPpm: number; readonly keysPpm: number },
  faultKey: number,
  nowUs: number,
): number {
  const before = platter.damaged.size;
  const damage = (pod: string, name: string | number, i: number, ppm: number): void => {
    if ((drawKeyed(faultKey, key, keyOfName(pod), i) * 1_000_000) / 4294967296 >= ppm) return;
    platter.damaged.add(name);
    platter.damagedUs.set(pod, nowUs);
  };
  for (const name of platter.records.keys()) {
    const { pod, podStaged } = platter.records.get(name)!;
    const chunks = pod?.copy.versions.flatMap(chunksOf) ?? podStaged?.chunks ?? [];
    chunks.forEach(({ hash }, i) => damage((pod ?? podStaged)!.pod, hash, i + 1, chunksPpm));
  }
  for (const [keyId, pod] of platter.keys) damage(pod, keyId, 0, keysPpm);
  return platter.damaged.size - before;
}

/** Drops a host's message if its disk cannot supply the chunks, and reports them to the host. Returns true if it did. */
export function dropIfDamaged(world: World, machine: Machine, envelope: Envelope, atUs: number): boolean {
  const { kind, from, to, attempt, body } = envelope;
  // A gateway replies from memory, to a user or to a job on its own machine.
  const isRelayed = to >= world.machines.length || (from === to && attempt === 0);
  if (kind !== POD_CHUNK && kind !== POD_COPY && (kind !== POD_FOUND || isRelayed)) return false;
  const chunk = refsIn(kind, body).find(({ hash }) => machine.platter.isDamaged(hash));
  if (chunk === undefined) return false;
  world.noteSent(envelope);
  world.countDrop(envelope, 'damaged');
  const verified: Verified = { pod: '', hash: chunk.hash, isIntact: false };
  const report = Object.assign(new Envelope(), {
    kind: VERIFIED,
    from: DISK,
    to: from,
    origin: from,
    body: verified,
  });
  report.sizeBytes = measureEnvelope(report);
  world.transport.accept(report, atUs, from, world.nextCount(from));
  return true;
}
