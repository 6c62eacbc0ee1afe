/** A blocking lock for short updates of a file that several local processes share. */
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';

/** A lock that is older than this belongs to a stalled process. */
const STALE_MS = 10_000;
const PAUSE_MS = 20;

/** Runs `act` while holding the lock. A lock is broken if its holder has exited or has held it for too long. */
export function withLock<T>(path: string, act: () => T): T {
  const own = `${process.pid} ${randomUUID()}`;
  while (!createLock(path, own, 0o600)) if (!breakStale(path)) pause();
  try {
    return act();
  } finally {
    if (readLock(path) === own) rmSync(path, { force: true });
  }
}

/** Returns false if the lock exists. A new lock is briefly empty, because exFAT has no hard links to create it whole. */
export function createLock(path: string, holder: string, mode: number, isSynced = false): boolean {
  let file: number;
  try {
    file = openSync(path, 'wx', mode);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
  try {
    writeFileSync(file, holder);
    if (isSynced) fsyncSync(file);
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  // If this process stalled while the file was empty, another may have replaced it.
  return readLock(path) === holder;
}

function breakStale(path: string): boolean {
  const holder = readLock(path);
  if (holder === null) return true;
  if ((holder === '' || isAlive(Number(holder.split(' ')[0]))) && ageOf(path) < STALE_MS) return false;
  const aside = `${path}.${process.pid}-stale`;
  try {
    renameSync(path, aside);
  } catch {
    return true;
  }
  // If another process broke the stale lock first, we moved a valid new lock and must restore it.
  if (readLock(aside) !== holder && readLock(path) === null) renameSync(aside, path);
  else rmSync(aside, { force: true });
  return true;
}

/** Returns null if there is no lock. */
export function readLock(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return null;
  }
}

function ageOf(path: string): number {
  return Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
}

export function isAlive(pid: number): boolean {
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
}
