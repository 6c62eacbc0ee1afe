/** A real DISK device, called as the core calls it, and the records of pods to store on it. */
import { expect } from 'chai';
import type { BodyOf } from '../../../core/kernel/payload.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { LOAD, STORE, type STORED } from '../../../core/schema/kinds.ts';
import { EMPTY_COPY, podKey } from '../../../core/schema/pod-records.ts';
import { ephemeralIdentity, hashBytes, LiveIds } from '../../../live/base/identity.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { Disk } from '../../../live/devices/disk.ts';
import { testEnvelope } from '../../support/test-envelope.ts';

export const POD_IDS = new LiveIds([]);
const OWNER = POD_IDS.peerOf(ephemeralIdentity().id);

export function refOf(bytes: Uint8Array): Ref {
  return { hash: hashBytes(bytes), sizeBytes: bytes.length, keyId: 0 };
}

/** Returns the write of a replica with one version, made of these chunks. */
export function replicaOf(pod: string, chunks: readonly Ref[], versionCount = 1): DiskWrite {
  const parts = { content: chunks.at(-1)!, chunks: chunks.length > 1 ? chunks.slice(0, -1) : null };
  const versions = Array.from({ length: versionCount }, (_, i) => ({
    ...parts,
    dot: { host: OWNER, epoch: 1, n: i + 1 },
    context: [],
    writer: OWNER,
    writerBoot: 1,
    n: i + 1,
    wallUs: 1,
  }));
  return { key: podKey(pod), record: recordOf({ pod: { pod, copy: { ...EMPTY_COPY, versions } } }) };
}

export class PodDisk {
  readonly contents = new Contents();
  readonly disk: Disk;
  /** The damage that the disk has reported unasked, as pairs of pod and hash. */
  readonly damage: [string, string][] = [];
  /** The core loads its records before it stores any. */
  private loaded: Promise<unknown> | null = null;

  constructor(folder: string) {
    this.contents.pods.findNeeded = () => new Set();
    this.disk = new Disk(folder, POD_IDS, this.contents, (error) => expect.fail(error.stack), {
      onDamaged: (pod, hash) => void this.damage.push([pod, hash]),
    });
  }

  ask<T>(kind: number, body: unknown): Promise<T> {
    const asked = testEnvelope({ kind, body });
    return new Promise((resolve) => this.disk.handle(asked, (_kind, answer) => resolve(answer as T)));
  }

  /** Stores the writes while `blobs` are in memory, and returns the disk's condition once they are dropped again. */
  async store(blobs: readonly Uint8Array[], ...writes: DiskWrite[]): Promise<number> {
    await (this.loaded ??= this.ask(LOAD, { after: '' }));
    for (const bytes of blobs) this.contents.putPod(bytes);
    const { condition } = await this.ask<BodyOf<typeof STORED>>(STORE, { writes });
    await new Promise(setImmediate);
    return condition;
  }
}
