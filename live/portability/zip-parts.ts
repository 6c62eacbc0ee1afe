/** Packs a takeout into a series of ZIP files, so that a browser need not hold a whole library. Each opens on its own. */
import { Zip, ZipDeflate } from 'fflate';
import { UNIX_FILE } from './packing.ts';
import type { TakeoutTarget } from './takeout-pods.ts';

/** With one more file of 1 GiB, these stay below the format's limits of 4 GiB and 65,535 files. */
const PART_LIMITS = { bytes: 250e6, files: 20_000 };
/** The dates that the format can store, in any time zone. */
const FIRST_MS = Date.UTC(1980, 0, 2);
const LAST_MS = Date.UTC(2099, 0, 1);

type OnPart = (part: Blob, isLast: boolean) => void;

export class ZipParts implements TakeoutTarget {
  private readonly onPart: OnPart;
  private readonly limits: typeof PART_LIMITS;
  private part = createPart();
  /** Files are added one at a time. A failure to add one damages the part, so it also fails all later calls. */
  private queue = Promise.resolve();

  constructor(onPart: OnPart, limits = PART_LIMITS) {
    this.onPart = onPart;
    this.limits = limits;
  }

  async save(path: string, pieces: AsyncIterable<Uint8Array>, modifiedMs = Date.now()): Promise<void> {
    // An entry cannot be removed, so its download must succeed first. Browsers can move blobs to the disk.
    const blobs: Blob[] = [];
    for await (const piece of pieces) blobs.push(blobOf(piece));
    this.queue = this.queue.then(() => this.add(path, blobs, modifiedMs));
    await this.queue;
  }

  /** Delivers the last part. */
  async close(): Promise<void> {
    await this.queue;
    await this.deliver(true);
  }

  private async add(path: string, blobs: readonly Blob[], modifiedMs: number): Promise<void> {
    if (this.part.bytes >= this.limits.bytes || this.part.files >= this.limits.files)
      await this.deliver(false);
    // A streamed entry's size follows its data, which Java accepts only with deflate. Level 0 does not compress.
    const entry = Object.assign(new ZipDeflate(path, { level: 0 }), UNIX_FILE);
    entry.mtime = Math.min(Math.max(modifiedMs, FIRST_MS), LAST_MS);
    this.part.zip.add(entry);
    this.part.files++;
    for (const blob of blobs) {
      entry.push(new Uint8Array(await blob.arrayBuffer()));
      this.part.bytes += blob.size;
    }
    entry.push(new Uint8Array(), true);
  }

  private async deliver(isLast: boolean): Promise<void> {
    this.part.zip.end();
    const whole = new Blob(this.part.output);
    // A browser that had no room for a blob reports that only when the blob is read.
    await whole.slice(-1).arrayBuffer();
    this.onPart(whole, isLast);
    this.part = createPart();
  }
}

function createPart(): { zip: Zip; output: Blob[]; bytes: number; files: number } {
  const output: Blob[] = [];
  const zip = new Zip((error, data) => {
    if (error) throw error;
    output.push(blobOf(data));
  });
  return { zip, output, bytes: 0, files: 0 };
}

function blobOf(bytes: Uint8Array): Blob {
  return new Blob([bytes as Uint8Array<ArrayBuffer>]);
}
