/** Names a tree's files in an archive, and finds names that collide or are invalid on other systems. */
import { isValidOnWindows } from './portable-paths.ts';
import type { RdfFormat } from './rdf-formats.ts';
import type { Resource } from './tree.ts';

/** `given`: decoded names. `encoded`: percent-encoded names, as in a pod's stored content and version 1 archives. */
export type FileNameEncoding = 'given' | 'encoded';

const TREE = 'tree/';

/** Follows the file naming of Solid servers: `card$.ttl` is the resource `card`, in Turtle. */
export function fileOf({ kind, path }: Resource, { ending }: RdfFormat, naming: FileNameEncoding): string {
  const name = naming === 'given' ? decodeURIComponent(path) : path;
  return TREE + name + (kind === 'graph' && !path.endsWith(ending) ? `$${ending}` : '');
}

export function isInTree(file: string): boolean {
  return file.startsWith(TREE);
}

/** Returns a warning for each name that could be lost when unpacked on Windows or macOS. */
export function findUnportableNames(resources: readonly Resource[], form: RdfFormat): string[] {
  const names = resources.map((resource) => fileOf(resource, form, 'given').slice(TREE.length));
  const alike = new Map<string, string[]>();
  for (const name of names) {
    const folded = name.normalize('NFC').toLowerCase();
    alike.set(folded, [...(alike.get(folded) ?? []), name]);
  }
  const same = [...alike.values()].filter((group) => group.length > 1);
  return [
    ...same.map(
      (group) =>
        `${group.join(' and ')} are the same name on Windows and macOS, where one would overwrite the other`,
    ),
    ...names
      .filter((name) => name.split('/').some((segment) => !isValidOnWindows(segment)))
      .map((name) => `${name} is not a valid name on Windows, and may be missing there`),
  ];
}
