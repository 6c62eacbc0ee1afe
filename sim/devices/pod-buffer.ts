import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { POD_CHUNK, POD_COPY, POD_FOUND, POD_WRITE } from '../../core/schema/kinds.ts';
import { CHUNK_BYTES, chunksOf } from '../../core/schema/pod-version.ts';
import { refsIn } from '../base/contents.ts';
import { chunkBytesOf } from '../base/pod-sizes.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** The two budgets of a live node, 64 MiB and 48 MiB, in chunks. */
const CHUNKS = { relayed: 16, stored: 12 };
/** A wrapped key is accepted even when the buffer is full. */
const MAX_KEY_BYTES = 128;

interface Held {
  readonly sizeBytes: number;
  readonly budget: keyof typeof CHUNKS;
  readonly isPulled: boolean;
  /** The number of messages with this blob that the node has not handled yet. */
  unhandled: number;
}

export function carriesPodData({ kind }: Envelope): boolean {
  return kind === POD_WRITE || kind === POD_FOUND || kind === POD_CHUNK || kind === POD_COPY;
}

/** Returns the chunk size to which the budgets are scaled. They shrink only if both the chunks and the window do. */
function bufferUnitOf({ pods = [], parameters }: ResolvedScenario): number {
  return Math.max(Math.min(CHUNK_BYTES, parameters.podWindowBytes / 2), ...pods.map(chunkBytesOf));
}

/** A node's memory for pod data: `relayed` blobs wait for other nodes, and `stored` ones for its own disk. */
export class PodBuffer {
  /** The most bytes of pulled chunks that were in memory when a message was dropped. */
  pulledAtOverflowBytes = 0;
  /** The size of a chunk in the budgets, or 0 before the first message. */
  unitBytes = 0;
  private readonly held = new Map<string, Held>();

  has(hash: string): boolean {
    return this.held.has(hash);
  }

  clear(): void {
    this.held.clear();
  }

  /** Blobs that are no longer needed are freed only when space runs short. */
  admit({ kind, body }: Envelope, budget: Held['budget'], listNeeded: () => Ref[]): boolean {
    const refs = refsIn(kind, body);
    const fits = (): boolean => {
      const added = sumOf(refs.filter(({ hash, sizeBytes }) => sizeBytes > MAX_KEY_BYTES && !this.has(hash)));
      const used = sumOf([...this.held.values()].filter((one) => one.budget === budget));
      return added === 0 || used + added <= CHUNKS[budget] * this.unitBytes;
    };
    if (this.held.size >= 2 * CHUNKS.relayed || !fits()) this.collect(listNeeded());
    if (!fits()) {
      const pulledBytes = sumOf([...this.held.values()].filter(({ isPulled }) => isPulled));
      this.pulledAtOverflowBytes = Math.max(this.pulledAtOverflowBytes, pulledBytes);
      return false;
    }
    for (const { hash, sizeBytes } of refs) {
      if (!this.has(hash))
        this.held.set(hash, { sizeBytes, budget, isPulled: kind === POD_CHUNK, unhandled: 0 });
      this.held.get(hash)!.unhandled++;
    }
    return true;
  }

  /** Call this when an admitted message is handled or dropped. */
  release({ kind, body }: Envelope): void {
    for (const { hash } of refsIn(kind, body)) this.held.get(hash)!.unhandled--;
  }

  private collect(needed: readonly Ref[]): void {
    const hashes = new Set(needed.map(({ hash }) => hash));
    for (const [hash, { unhandled }] of this.held)
      if (unhandled === 0 && !hashes.has(hash)) this.held.delete(hash);
  }
}

/** Takes the blobs of an arriving message into the node's buffer. Returns false if they do not fit. */
export function admitPodData({ machines, scenario }: World, machine: Machine, envelope: Envelope): boolean {
  const { podBuffer } = machine.disk;
  podBuffer.unitBytes ||= bufferUnitOf(scenario);
  const budget = envelope.kind === POD_FOUND || envelope.from >= machines.length ? 'relayed' : 'stored';
  return podBuffer.admit(envelope, budget, () => findNeeded(machine));
}

/** Returns the blobs that the node's open requests and unfinished disk writes need. */
function findNeeded({ node: { pods, podClient }, disk }: Machine): Ref[] {
  const needed: Ref[] = [];
  for (const { wanted, writing, storing, staged } of pods?.entries.values() ?? []) {
    if (storing === 0) continue;
    const versions = [wanted, writing].flatMap((copy) => copy?.versions ?? []);
    const uploaded = staged?.uploads.flatMap(({ chunks }) => chunks) ?? [];
    needed.push(...[...versions.flatMap(chunksOf), ...uploaded].filter(({ hash }) => !disk.holds(hash)));
    needed.push(...(staged?.arrived ?? []), ...(staged?.flying ?? []));
  }
  for (const { key, kind } of podClient?.pending.entries() ?? []) {
    const found = podClient!.found.byKey.get(key);
    if (kind === POD_WRITE) needed.push(...refsIn(kind, podClient!.bodies.byKey.get(key)));
    else if (found !== undefined) needed.push(...refsIn(POD_FOUND, found));
  }
  return needed;
}

function sumOf(blobs: readonly { readonly sizeBytes: number }[]): number {
  return blobs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
