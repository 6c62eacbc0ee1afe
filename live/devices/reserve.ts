/** A reserve file that is deleted when the disk is full, so that a node can still boot, delete and withdraw consent. */
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, openSync, rmSync, statfsSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { isFull, writeWhole } from '../base/durable-file.ts';
import { onDiskThread } from './disk-thread.ts';

const FILE = 'reserve';
/** Enough to compact a node's record log, which happens at 64 kB, and to write its configuration. */
const RESERVE_BYTES = 256 * 1024;
/** A disk with less free space than this counts as full. */
const MIN_FREE_BYTES = 64 * 1024;

/** Runs `act`. On a full disk, frees the reserve and retries, unless the reserve has shrunk to the fraction `share`. */
export function withReserve<T>(folder: string, act: () => T, share = 0): T {
  try {
    return act();
  } catch (error) {
    if (!isFull(error) || sizeOf(folder) <= share * RESERVE_BYTES) throw error;
    rmSync(join(folder, FILE), { force: true });
    try {
      return act();
    } finally {
      growTo(folder, RESERVE_BYTES);
    }
  }
}

export function keepReserve(folder: string): void {
  growTo(folder, RESERVE_BYTES);
}

/** Like `keepReserve`, but only in a folder that has had a reserve. */
export function refillReserve(folder: string): void {
  if (existsSync(join(folder, FILE))) keepReserve(folder);
}

/** Returns true if the disk or quota is full. While the disk has space, it writes only if `isDoubtful`. */
export function isDiskFull(folder: string, isDoubtful: boolean): boolean {
  if (!isDoubtful && freeBytes(folder) >= MIN_FREE_BYTES) return false;
  // Only a write can detect an exhausted quota.
  const hasGrown = growTo(folder, RESERVE_BYTES + MIN_FREE_BYTES);
  if (sizeOf(folder) > RESERVE_BYTES) truncateSync(join(folder, FILE), RESERVE_BYTES);
  return !hasGrown;
}

/** Tracks whether a node's disk or quota is full. */
export class DiskSpace {
  isFull = false;
  private readonly folder: string;
  private isDoubtful = false;
  private isLooking = false;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Records a failed write, which the next `look` investigates. */
  doubt(): void {
    this.isDoubtful = true;
  }

  /** Updates `isFull`, unless an earlier call is still waiting for the disk. Call it periodically. */
  async look(): Promise<void> {
    if (this.isLooking) return;
    const isDoubtful = this.isFull || this.isDoubtful;
    this.isDoubtful = false;
    this.isLooking = true;
    try {
      this.isFull = await onDiskThread('isDiskFull', this.folder, isDoubtful);
    } finally {
      this.isLooking = false;
    }
  }
}

function sizeOf(folder: string): number {
  return statSync(join(folder, FILE), { throwIfNoEntry: false })?.size ?? 0;
}

/** Returns false if the disk filled up. The data is random, because some file systems do not allocate zeros. */
function growTo(folder: string, bytes: number): boolean {
  const missing = bytes - sizeOf(folder);
  if (missing <= 0) return true;
  try {
    const file = openSync(join(folder, FILE), 'a', 0o600);
    try {
      writeWhole(file, randomBytes(missing));
    } finally {
      closeSync(file);
    }
    return true;
  } catch (error) {
    if (isFull(error)) return false;
    throw error;
  }
}

/** Returns Infinity on error. A broken folder is reported by the next write. */
function freeBytes(folder: string): number {
  try {
    const { bavail, bsize } = statfsSync(folder);
    return bavail * bsize;
  } catch {
    return Infinity;
  }
}
