/** Arranges a listing into the rows of a folder or of a search. Folders exist only as parts of files' paths. */
import { splitPath } from '../client/file-paths.ts';
import type { LibraryPod, Selection } from '../client/pod-library.ts';

export interface Row {
  /** A file's pod number, or a folder's path. */
  readonly key: number | string;
  readonly name: string;
  /** The file, or all files in the folder and its subfolders. */
  readonly pods: LibraryPod[];
}

/** The Latin letters that Unicode does not decompose into a plain letter and an accent. */
const PLAIN_LETTERS: Readonly<Record<string, string>> = {
  æ: 'ae',
  ð: 'd',
  đ: 'd',
  ħ: 'h',
  ı: 'i',
  ł: 'l',
  ø: 'o',
  œ: 'oe',
  ß: 'ss',
  ŧ: 't',
  þ: 'th',
};

const collator = new Intl.Collator(undefined, { numeric: true });

export function isFolder({ key }: Row): boolean {
  return typeof key === 'string';
}

export function isNameless({ number, path, file }: LibraryPod): boolean {
  return file?.name === undefined && path === `pod-${number}`;
}

export function selectionOf(rows: readonly Row[]): Required<Selection> {
  const keys = rows.map(({ key }) => key);
  return {
    folders: keys.filter((key) => typeof key === 'string'),
    numbers: keys.filter((key) => typeof key === 'number'),
  };
}

export class FileTree {
  private readonly files: { readonly pod: LibraryPod; readonly path: string; simplified?: string }[];

  /** Omits deleted pods, and those with neither a name nor contents. */
  constructor(pods: readonly LibraryPod[]) {
    this.files = pods
      .filter((pod) => pod.policy !== null && !(isNameless(pod) && pod.contents !== undefined))
      .map((pod) => ({ pod, path: pod.path.normalize().replace(/^\//, '') }));
  }

  get size(): number {
    return this.files.length;
  }

  /** Returns the folder if it still has files, and otherwise the nearest folder above it that does. */
  nearest(folder: string): string {
    const exists = folder === '' || this.files.some(({ path }) => path.startsWith(`${folder}/`));
    return exists ? folder : this.nearest(splitPath(folder).folder);
  }

  list(folder: string): Row[] {
    const prefix = folder && `${folder}/`;
    const rows = new Map<Row['key'], Row>();
    for (const { pod, path } of this.files) {
      if (!path.startsWith(prefix)) continue;
      const [name, below] = path.slice(prefix.length).split('/', 2);
      const key = below === undefined ? pod.number : prefix + name;
      if (!rows.has(key)) rows.set(key, { key, name, pods: [] });
      rows.get(key)!.pods.push(pod);
    }
    return [...rows.values()].sort(compareRows);
  }

  /** Finds the files of all folders whose paths have every word. */
  search(text: string): Row[] {
    const words = simplify(text).split(/\s+/);
    return this.files
      .filter((file) => words.every((word) => (file.simplified ??= simplify(file.path)).includes(word)))
      .map(({ pod, path }) => ({ key: pod.number, name: path, pods: [pod] }))
      .sort(compareRows);
  }
}

function compareRows(one: Row, other: Row): number {
  return Number(isFolder(other)) - Number(isFolder(one)) || collator.compare(one.name, other.name);
}

/** Removes case and accents. */
function simplify(text: string): string {
  return text
    .normalize('NFKD')
    .replace(/[\u0300-\u036f]/g, '')
    .toLowerCase()
    .replace(/\P{ASCII}/gu, (letter) => PLAIN_LETTERS[letter] ?? letter);
}
