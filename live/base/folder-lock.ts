import { readFileSync, readlinkSync, rmSync, statSync, utimesSync } from 'node:fs';
import { uptime } from 'node:os';
import { resolve } from 'node:path';
import { makeFolderDurably } from './durable-file.ts';
import { createLock, isAlive, readLock } from './file-lock.ts';

/** How often the holder updates the lock's modification time. */
const TOUCH_MS = 500;
/** A lock that has not been updated for this long is abandoned. */
const WATCH_MS = 5_000;
const PAUSE_MS = 50;
/** Marks a pid-only lock written without /proc. Version 0.1.0 wrote no newline, and may never touch its lock. */
const NO_PROC = '\n';

/** Paths of this process's own locks. Watching one for updates would block the timer that updates it. */
const held = new Set<string>();

/**
 * Creates a folder if needed, locks it for this process, and returns the unlock function. Throws if a running process
 * holds the lock. Two federations in one folder would share keys and boot counters.
 * @param watchMs how long to watch a lock for updates if its holder cannot be identified: in another container, or
 * without /proc
 */
export function lockFolder(folder: string, watchMs = WATCH_MS): () => void {
  makeFolderDurably(folder);
  const path = resolve(folder, 'lock');
  const own = describeProcess(process.pid);
  // A power cut could shorten an unsynced lock to the id of another process, such as 1.
  while (!createLock(path, own, 0o644, true)) {
    const holder = readLock(path);
    if (holder === null) continue;
    if (holder === '') {
      // The lock is empty: its holder is about to write it, or lost power before it reached the disk.
      if (isTouched(path, watchMs)) continue;
    } else {
      const [pid, , space] = holder.trim().split(' ');
      const isElsewhere = space !== undefined && space !== findPidNamespace();
      if (isElsewhere ? isTouched(path, watchMs) : isHolder(holder, path, watchMs)) {
        const where = isElsewhere ? ' of another container or machine' : '';
        throw new Error(`${folder} is in use by process ${pid}${where}`);
      }
    }
    if (readLock(path) === holder) rmSync(path, { force: true });
  }
  return keepTouching(path, own);
}

/** Updates this process's locks. Work that blocks the event loop for seconds must call it, or they look abandoned. */
export function touchLocks(): void {
  for (const path of held)
    try {
      utimesSync(path, new Date(), new Date());
    } catch {
      // Another process removed the lock and now owns the folder.
    }
}

function keepTouching(path: string, own: string): () => void {
  held.add(path);
  const timer = setInterval(touchLocks, TOUCH_MS);
  timer.unref();
  return () => {
    clearInterval(timer);
    held.delete(path);
    if (readLock(path) === own) rmSync(path, { force: true });
  };
}

/** Returns true if the file's mtime changes in time. It never compares with the local clock, which may be skewed. */
function isTouched(path: string, withinMs: number): boolean {
  const dateOf = (): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  const before = dateOf();
  for (const endMs = performance.now() + withinMs; performance.now() < endMs;) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
    const now = dateOf();
    if (now !== before) return now !== undefined;
  }
  return false;
}

/** Returns true if the lock's holder still runs. The pid is not enough, because restarted containers reuse pids. */
function isHolder(holder: string, path: string, watchMs: number): boolean {
  const [pid, started] = holder.split(' ');
  if (!isAlive(Number(pid))) return false;
  // Without /proc, an unrelated process may have reused the id. Only the holder touches the lock.
  if (holder.endsWith(NO_PROC)) return held.has(path) || isTouched(path, watchMs);
  // Locks of earlier versions contain only the pid, or lack the pid namespace.
  if (started === undefined) return Number(pid) !== process.pid && !predatesBoot(path);
  return describeProcess(Number(pid)).startsWith(holder);
}

function predatesBoot(path: string): boolean {
  return (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0) < Date.now() - uptime() * 1_000;
}

/** Returns the pid and, if /proc exists, the start time in ticks, the boot id and the pid namespace. */
function describeProcess(pid: number): string {
  try {
    // The program name is in parentheses and may contain anything. The start time is the 20th field after it.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
    return `${pid} ${fields[19]}@${findBoot()} ${findPidNamespace()}`;
  } catch {
    return `${pid}${NO_PROC}`;
  }
}

function findBoot(): string {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
}

/** Identifies this boot and pid namespace. Only pids from the same namespace can be looked up. */
function findPidNamespace(): string | undefined {
  try {
    return `${findBoot()}/${readlinkSync('/proc/self/ns/pid')}`;
  } catch {
    return undefined;
  }
}
