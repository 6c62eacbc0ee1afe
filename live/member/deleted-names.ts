/** The names of the files that this browser deleted last. A deletion erases the name on every host. */
import type { LibraryPod } from '../client/pod-library.ts';
import { FOLDER } from './session.ts';

const ITEM = `${FOLDER}/deleted-names`;
/** The browser's storage is small. */
const MAX_NAMES = 200;

export function readDeletedNames(): Map<number, string> {
  return new Map(JSON.parse(localStorage.getItem(ITEM) ?? '[]') as [number, string][]);
}

/** Call this before deleting the pods, because an interrupted deletion needs the names too. */
export function keepDeletedNames(pods: readonly LibraryPod[]): void {
  const names = readDeletedNames();
  for (const { number, path, file } of pods) if (file?.name !== undefined) names.set(number, path);
  try {
    localStorage.setItem(ITEM, JSON.stringify([...names].slice(-MAX_NAMES)));
  } catch {
    // A full storage must not prevent a deletion.
  }
}
