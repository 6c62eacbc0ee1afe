/** A reserve file that is deleted when the disk is full, so that a node can still boot, delete and withdraw consent. */
import { randomBytes } from 'node:crypto';
import { closeSync, openSync, rmSync, statfsSync, statSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isFull } from '../base/durable-file.ts';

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

/** Tracks whether a node's disk or quota is full. */
export class DiskSpace {
  isFull = false;
  private readonly folder: string;
  private isDoubtful = false;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Records a failed write, which the next `look` investigates. */
  doubt(): void {
    this.isDoubtful = true;
  }

  /** Updates `isFull`. Call it periodically. It writes nothing while the disk has space. */
  look(): void {
    if (!this.isFull && !this.isDoubtful && freeBytes(this.folder) >= MIN_FREE_BYTES) return;
    this.isDoubtful = false;
    // Only a write can detect an exhausted quota.
    this.isFull = !growTo(this.folder, RESERVE_BYTES + MIN_FREE_BYTES);
    if (sizeOf(this.folder) > RESERVE_BYTES) truncateSync(join(this.folder, FILE), RESERVE_BYTES);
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
      const noise = randomBytes(missing);
      for (let written = 0; written < missing;) written += writeSync(file, noise, written);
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
