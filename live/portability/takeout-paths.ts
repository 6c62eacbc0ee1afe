/** Chooses the paths of a takeout's files, so that none overwrites another, even on a disk that ignores case. */
import { cleanPath } from '../client/file-paths.ts';
import { ANY_DISK, EXTENSION, portablePaths } from './portable-paths.ts';

/** Returns the paths by pod number. A file whose path is taken gets its pod's number added. */
export function assignPaths(
  pods: readonly { number: number; path: string }[],
  disk = ANY_DISK,
): Map<number, string> {
  const wanted = pods.map(({ path }) => (cleanPath(path) || '_').split('/'));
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
  // The paths must follow from the pods alone, whatever an interrupted takeout has left on the disk.
  const portable = portablePaths([...paths.values()], { ...disk, list: () => [] });
  return new Map([...paths].map(([number, path]) => [number, portable.get(path)!]));
}

function keyOf(path: string): string {
  return path.normalize().toLowerCase();
}
