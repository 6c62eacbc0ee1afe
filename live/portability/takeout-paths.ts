/** Chooses the paths of a takeout's files, so that none overwrites another, even on a disk that ignores case. */
import { cleanPath } from '../client/file-paths.ts';

/** Most disks allow 255 bytes. This leaves room for a pod's number and the extension. */
const MAX_STEM_BYTES = 200;
const EXTENSION = /(\.\w{1,12})?$/;

/** Returns the paths by pod number. A file whose path is taken gets its pod's number added. */
export function assignPaths(pods: readonly { number: number; path: string }[]): Map<number, string> {
  const wanted = pods.map(({ path }) => (cleanPath(path) || '_').split('/').map(shortenName));
  // Folders whose names differ only in case share the first spelling.
  const folders = new Map<string, string>();
  for (const names of wanted)
    for (let depth = 0; depth < names.length - 1; depth++) {
      const key = keyOf(names.slice(0, depth + 1).join('/'));
      names[depth] = folders.get(key) ?? names[depth];
      folders.set(key, names[depth]);
    }
  const taken = new Set(folders.keys());
  const paths = new Map<number, string>();
  for (const [i, { number }] of pods.entries()) {
    let path = wanted[i].join('/');
    while (taken.has(keyOf(path))) path = path.replace(EXTENSION, ` (${number})$&`);
    taken.add(keyOf(path));
    paths.set(number, path);
  }
  return paths;
}

function keyOf(path: string): string {
  return path.normalize().toLowerCase();
}

function shortenName(name: string): string {
  const at = name.search(EXTENSION);
  const stem = Array.from(name.slice(0, at));
  while (Buffer.byteLength(stem.join('')) > MAX_STEM_BYTES) stem.pop();
  return stem.join('') + name.slice(at);
}
