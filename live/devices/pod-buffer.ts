/**
 * Pod data in memory: chunks on their way to a disk or a user, and wrapped keys. It is separate from the buffer of inference.
 *
 * A blob stays only while it has an owner, which either calls `hold` or is reported by `findNeeded`. Without one, the blob
 * is dropped in the next turn of the event loop.
 */
import type { Ref } from '../../core/kernel/shape.ts';

/**
 * `relayed` blobs wait for other nodes, at a gateway or a compute node. `stored` blobs wait only for this host's disk. With
 * one budget, two hosts whose buffers are full of uploads could not take each other's replicas, so no upload would end.
 */
export type Budget = 'relayed' | 'stored';
const LIMITS: Readonly<Record<Budget, number>> = { relayed: 64 * 1024 * 1024, stored: 48 * 1024 * 1024 };
/** A wrapped key is accepted even when the buffer is full, because the blobs there may be waiting for it. */
const MAX_KEY_BYTES = 128;
const MAX_WAIT_MS = 10_000;

export type Release = () => void;

interface Held {
  readonly bytes: Uint8Array;
  readonly budget: Budget;
  holds: number;
}

interface Waiter {
  readonly budget: Budget;
  readonly sizeBytes: number;
  readonly grant: () => void;
}

export class PodBuffer {
  /** The bytes that are held or reserved. */
  readonly usedBytes: Record<Budget, number> = { relayed: 0, stored: 0 };
  /** Returns the hashes of the blobs that the core still needs. While it is null, no blob is dropped. */
  findNeeded: (() => ReadonlySet<string>) | null = null;
  private readonly limits: Readonly<Record<Budget, number>>;
  private readonly held = new Map<string, Held>();
  private readonly waiters = new Set<Waiter>();
  private isCollecting = false;

  constructor(limits = LIMITS) {
    this.limits = limits;
  }

  get size(): number {
    return this.held.size;
  }

  get({ hash, sizeBytes }: Ref): Uint8Array | undefined {
    const bytes = this.held.get(hash)?.bytes;
    return bytes?.length === sizeBytes ? bytes : undefined;
  }

  /** Stores verified bytes. Returns false if the budget is used up. */
  offer(budget: Budget, content: Ref, bytes: Uint8Array): boolean {
    const fits =
      bytes.length <= MAX_KEY_BYTES || this.held.has(content.hash) || this.fits(budget, bytes.length);
    if (fits) this.add(budget, content, bytes);
    return fits;
  }

  /** Stores bytes even beyond the budget. Their space must be reserved, or they must derive from a blob that was accepted. */
  add(budget: Budget, { hash }: Ref, bytes: Uint8Array): void {
    this.collectSoon();
    if (this.held.has(hash)) return;
    this.held.set(hash, { bytes, budget, holds: 0 });
    this.usedBytes[budget] += bytes.length;
  }

  /** Waits for room, and runs `fill` while that room is reserved. Resolves to undefined if no room came in time. */
  async withRoom<T>(budget: Budget, sizeBytes: number, fill: () => Promise<T>): Promise<T | undefined> {
    if (!(await this.reserve(budget, sizeBytes))) return undefined;
    try {
      return await fill();
    } finally {
      this.usedBytes[budget] -= sizeBytes;
      this.collectSoon();
    }
  }

  /** Keeps those of the blobs that are here, until the result is called once. */
  hold(refs: readonly Ref[]): Release {
    const found = refs.flatMap(({ hash }) => this.held.get(hash) ?? []);
    for (const one of found) one.holds++;
    return () => {
      for (const one of found) one.holds--;
      if (found.length > 0) this.collectSoon();
    };
  }

  /** Call this whenever the result of `findNeeded` may have shrunk. */
  collectSoon(): void {
    if (this.isCollecting) return;
    this.isCollecting = true;
    setImmediate(() => this.collect());
  }

  private collect(): void {
    this.isCollecting = false;
    const needed = this.findNeeded?.();
    for (const [hash, { bytes, budget, holds }] of this.held) {
      if (holds > 0 || needed?.has(hash) !== false) continue;
      this.held.delete(hash);
      this.usedBytes[budget] -= bytes.length;
    }
    for (const waiter of this.waiters) if (this.fits(waiter.budget, waiter.sizeBytes)) waiter.grant();
  }

  private fits(budget: Budget, sizeBytes: number): boolean {
    return this.usedBytes[budget] + sizeBytes <= this.limits[budget];
  }

  private reserve(budget: Budget, sizeBytes: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isGranted: boolean): void => {
        clearTimeout(timer);
        this.waiters.delete(waiter);
        if (isGranted) this.usedBytes[budget] += sizeBytes;
        resolve(isGranted);
      };
      const timer = setTimeout(() => end(false), MAX_WAIT_MS).unref();
      const waiter = { budget, sizeBytes, grant: () => end(true) };
      if (this.fits(budget, sizeBytes)) end(true);
      else this.waiters.add(waiter);
    });
  }
}
