/** Decides whether a service can use a path where it is. Its user owns nothing yet, and its sandbox hides some folders. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';

/** The unit's ProtectHome, PrivateTmp and PrivateDevices hide these, or a reboot empties them. */
const HIDDEN = ['/home', '/root', '/run', '/tmp', '/var/tmp', '/dev'];
const OTHERS_READ = 0o004;
const OTHERS_SEARCH = 0o001;

export function isInside(folder: string, path: string): boolean {
  return relative(folder, path).split(sep)[0] !== '..';
}

/** Returns true if the service can pass through all folders above an existing path. */
export function canReach(path: string): boolean {
  return [resolve(path), realpathSync(path)].every(
    (one) => !HIDDEN.some((hidden) => isInside(hidden, one)) && canSearch(dirname(one)),
  );
}

/** Returns true if the service can read a file, or a folder and its entries down to `depth`. */
export function canRead(path: string, depth = 3): boolean {
  if (!existsSync(path) || !canReach(path)) return false;
  const stats = statSync(path);
  const needs = stats.isDirectory() ? OTHERS_READ | OTHERS_SEARCH : OTHERS_READ;
  if ((stats.mode & needs) !== needs) return false;
  if (!stats.isDirectory() || depth === 0) return true;
  return readdirSync(path).every((name) => canRead(join(path, name), depth - 1));
}

function canSearch(folder: string): boolean {
  return (statSync(folder).mode & OTHERS_SEARCH) !== 0 && (folder === sep || canSearch(dirname(folder)));
}
