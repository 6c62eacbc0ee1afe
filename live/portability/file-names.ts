/** What the files of a tree are called in an archive, and which of these names other systems cannot tell apart or have at all. */
import type { Form } from './rdf-formats.ts';
import type { Resource } from './tree.ts';

/** `given`: as people call them. `encoded`: as in a URL, which is how a pod's own content has them, and archives of version 1. */
export type Naming = 'given' | 'encoded';

const TREE = 'tree/';

/** As file systems under Solid servers name them: `card$.ttl` is the resource `card`, in Turtle. */
export function fileOf({ kind, path }: Resource, { ending }: Form, naming: Naming): string {
  const name = naming === 'given' ? decodeURIComponent(path) : path;
  return TREE + name + (kind === 'graph' && !path.endsWith(ending) ? `$${ending}` : '');
}

export function isInTree(file: string): boolean {
  return file.startsWith(TREE);
}

/** Of a folder or a file: https://learn.microsoft.com/windows/win32/fileio/naming-a-file */
const NOT_ON_WINDOWS = /[<>:"|?*]|[. ]$|^(con|prn|aux|nul|(com|lpt)[1-9¹²³])(\.|$)/i;

/** Names that would be lost where people unpack them on another system, a line each. */
export function findLostNames(resources: readonly Resource[], form: Form): string[] {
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
        `${group.join(' and ')} differ too little for Windows and macOS: there one replaces the other`,
    ),
    ...names
      .filter((name) => name.split('/').some((segment) => NOT_ON_WINDOWS.test(segment)))
      .map((name) => `${name} cannot be called so on Windows, and may be missing there`),
  ];
}
