/** Chooses the paths under which stored files are saved on a disk or in a ZIP file. */
import { createHash } from 'node:crypto';
import { cleanPath } from '../client/file-paths.ts';

/** See https://learn.microsoft.com/windows/win32/fileio/naming-a-file */
const NOT_ON_WINDOWS = /[<>:"|?*]|[. ]$/g;
const WINDOWS_DEVICE = /^(con|prn|aux|nul|(com|lpt)[1-9¹²³])(?= *(\.|$))/i;
const MAX_NAME_BYTES = 255;
/** Leaves room for a tag and the extension. */
const MAX_STEM_BYTES = 200;
export const EXTENSION = /(\.\w{1,12})?$/;

/** The naming rules and present contents of a destination. */
export interface Disk {
  /** Asked only about names that some systems reject. */
  accepts(name: string): boolean;
  ignoresCase(): boolean;
  /** Returns the entries of `''` or of a folder such as `a/b/`. The names of folders end with a slash. */
  list(folder: string): readonly string[];
}

/** The rules for a ZIP file, which may be unpacked anywhere. */
export const ANY_DISK: Disk = { accepts: () => false, ignoresCase: () => true, list: () => [] };

export function isValidOnWindows(name: string): boolean {
  return name.search(NOT_ON_WINDOWS) < 0 && !WINDOWS_DEVICE.test(name);
}

/**
 * Maps each path to one that the disk can hold, and different paths to different ones. A name changes only if the disk
 * rejects it or would confuse it with another. Paths that differ only in their Unicode form count as one.
 */
export function portablePaths(paths: readonly string[], disk: Disk): Map<string, string> {
  const assigned = new Map<string, string>();
  const visit = (folder: string, files: readonly { path: string; rest: string }[]): void => {
    const groups = new Map<string, { entry: string; below: { path: string; rest: string }[] }>();
    for (const { path, rest } of files) {
      const entry = rest.slice(0, rest.indexOf('/') + 1) || rest;
      const group = groups.get(entry.normalize()) ?? { entry, below: [] };
      group.below.push({ path, rest: rest.slice(entry.length) });
      groups.set(entry.normalize(), group);
    }
    const substitutes = chooseSubstitutes([...groups.keys()].sort(), disk.list(folder), disk);
    for (const [key, { entry, below }] of groups) {
      const local = folder + (substitutes.get(key) ?? entry);
      if (entry.endsWith('/')) visit(local, below);
      else for (const { path } of below) assigned.set(path, local);
    }
  };
  visit(
    '',
    paths.map((path) => ({ path, rest: cleanPath(path) || '_' })),
  );
  return assigned;
}

/** Renames the entries of one folder that need it. Those on the disk keep their names, so a repeated download finds them. */
function chooseSubstitutes(
  entries: readonly string[],
  listed: readonly string[],
  disk: Disk,
): Map<string, string> {
  const present = new Set(listed.map((entry) => entry.normalize()));
  const kept = new Set(entries.filter((entry) => present.has(entry)).map(nameOf));
  const folded = new Set([...present].map(foldCase));
  const reserved = new Set(entries.map(foldCase));
  const substitutes = new Map<string, string>();
  for (const entry of entries) {
    if (present.has(entry)) continue;
    const name = nameOf(entry);
    const isTaken = kept.has(name) || (folded.has(foldCase(name)) && disk.ignoresCase());
    const isPortable = isValidOnWindows(name) && Buffer.byteLength(name) <= MAX_NAME_BYTES;
    if (!isTaken && (isPortable || disk.accepts(name))) {
      kept.add(name);
      folded.add(foldCase(name));
      continue;
    }
    let substitute = substituteFor(entry);
    while (reserved.has(foldCase(substitute))) substitute = substituteFor(substitute);
    reserved.add(foldCase(substitute));
    substitutes.set(entry, substitute);
  }
  return substitutes;
}

/** The tag is a hash of the name. A counter would move to another file when files are added or deleted. */
function substituteFor(entry: string): string {
  const tag = createHash('sha256').update(entry).digest('hex').slice(0, 8);
  const name = nameOf(entry).replace(NOT_ON_WINDOWS, '_').replace(WINDOWS_DEVICE, '$&_');
  const at = name.search(EXTENSION);
  const stem = Array.from(name.slice(0, at));
  while (Buffer.byteLength(stem.join('')) > MAX_STEM_BYTES) stem.pop();
  return `${stem.join('')}~${tag}${name.slice(at)}${entry.endsWith('/') ? '/' : ''}`;
}

function nameOf(entry: string): string {
  return entry.replace(/\/$/, '');
}

/** Both conversions are needed for letters with several forms, such as σ and ς. */
function foldCase(entry: string): string {
  return nameOf(entry).toLowerCase().toUpperCase().normalize();
}
