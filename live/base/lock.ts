/** A lock file for processes that share a folder or a file. It is taken over once its holder has ended. */
import { readFileSync, readlinkSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { utimes } from 'node:fs/promises';

/** How often the holder updates the lock's modification time. */
const TOUCH_MS = 500;
/** A lock whose holder cannot be identified is abandoned if it has not been updated for this long. */
const WATCH_MS = 5_000;
/** How long `withLock` waits for a running holder. */
const PATIENCE_MS = 30_000;
const PAUSE_MS = 20;

/** Paths of this process's own locks. Watching one for updates would block the timer that updates it. */
const held = new Set<string>();

/**
 * Takes a lock for a long time, and returns the function that releases it. If a running process holds the lock, it returns a
 * description of that process.
 * @param watchMs how long to watch a lock for updates if its holder is in another container, or there is no /proc
 */
export function holdLock(path: string, watchMs = WATCH_MS): (() => void) | string {
  const holder = acquire(path, watchMs);
  if (holder !== null) return holder;
  let touching: Promise<unknown> | null = null;
  const timer = setInterval(() => {
    // A failure means that another process has removed the lock.
    touching ??= Promise.allSettled([utimes(path, new Date(), new Date())]).then(() => (touching = null));
  }, TOUCH_MS).unref();
  return () => {
    clearInterval(timer);
    release(path);
  };
}

/** Waits for a lock, and runs a short action while holding it. */
export function withLock<T>(path: string, act: () => T, patienceMs = PATIENCE_MS): T {
  const endMs = performance.now() + patienceMs;
  for (let holder; (holder = acquire(path, WATCH_MS)) !== null; pause())
    if (performance.now() > endMs) throw new Error(`${path} is held by ${holder}; resume or end it`);
  try {
    return act();
  } finally {
    release(path);
  }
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

/** Takes the lock and returns null, or describes the running process that holds it. */
function acquire(path: string, watchMs: number): string | null {
  while (!create(path)) {
    const holder = readLock(path);
    if (holder === null) continue;
    const [pid, , space] = holder.split(' ');
    const isElsewhere = space !== undefined && space !== findPidNamespace();
    // The pid is not enough, because restarted containers reuse pids.
    const isRunning =
      space !== undefined && !isElsewhere
        ? describeProcess(Number(pid)) === holder
        : held.has(path) || ((isElsewhere || mayRun(pid)) && isTouched(path, watchMs));
    if (!isRunning) removeAbandoned(path, holder);
    else if (holder !== '')
      return `process ${pid.trim()}${isElsewhere ? ' of another container or machine' : ''}`;
  }
  held.add(path);
  return null;
}

/** Returns false if the lock exists. A new lock is briefly empty, because exFAT has no hard links to create it whole. */
function create(path: string): boolean {
  const own = describeProcess(process.pid);
  try {
    writeFileSync(path, own, { flag: 'wx' });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    if (readLock(path) === '') rmSync(path);
    throw error;
  }
  // If this process stalled while the file was empty, another may have replaced it.
  return readLock(path) === own;
}

function release(path: string): void {
  held.delete(path);
  if (readLock(path) === describeProcess(process.pid)) rmSync(path, { force: true });
}

function removeAbandoned(path: string, holder: string): void {
  if (readLock(path) !== holder) return;
  const aside = `${path}.${process.pid}-stale`;
  try {
    renameSync(path, aside);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw error;
  }
  // If another process was faster, this one has moved a valid new lock and must restore it.
  if (readLock(aside) !== holder && readLock(path) === null) renameSync(aside, path);
  else rmSync(aside, { force: true });
}

/** Returns null if there is no lock. */
function readLock(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return null;
  }
}

/** Returns true if the file's mtime changes in time. It never compares with the local clock, which may be skewed. */
function isTouched(path: string, withinMs: number): boolean {
  const dateOf = (): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  const before = dateOf();
  for (const endMs = performance.now() + withinMs; performance.now() < endMs;) {
    pause();
    const now = dateOf();
    if (now !== before) return now !== undefined;
  }
  return false;
}

function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
}

/** The holder of an empty lock is about to write its pid, or lost power before it reached the disk. */
function mayRun(pid: string): boolean {
  return pid === '' || isAlive(Number(pid));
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

/** Returns the pid and, if /proc exists, the start time in ticks, the boot id and the pid namespace. */
function describeProcess(pid: number): string {
  try {
    // The program name is in parentheses and may contain anything. The start time is the 20th field after it.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
    return `${pid} ${fields[19]}@${findBoot()} ${findPidNamespace()}`;
  } catch {
    return String(pid);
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
