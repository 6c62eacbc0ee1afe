/** The listing that the pod commands share, and the names of stored files and folders. */
import { cleanPath, foldersOf, pathKeyOf, pathOf, splitPath } from '../../../live/client/file-paths.ts';
import { groupByPath, listLibrary, type Library } from '../../../live/client/pod-library.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import { clip } from '../../terminal/lines.ts';
import { clearProgressLine, showProgressLine } from '../../terminal/progress-line.ts';
import { UsageError } from '../../terminal/usage.ts';
import { counted } from '../../../formats/quantity-text.ts';

/** A shorter listing takes no noticeable time. */
const MIN_PROGRESS_PODS = 1_000;

/** Lists the owner's pods, and updates this device's records. */
export async function fetchLibrary(owner: PodOwner, records: PodRecords): Promise<Library> {
  let hasProgress = false;
  const onListed = (count: number): void => {
    hasProgress = count >= MIN_PROGRESS_PODS;
    if (hasProgress) showProgressLine(`${counted(count, 'file')} listed`);
  };
  try {
    const library = await listLibrary(owner, records, { onListed });
    records.heed(library.pods);
    return library;
  } finally {
    if (hasProgress) clearProgressLine();
  }
}

/** Updates the records for a name that is unknown or a path. Another device may have added, renamed or deleted the file. */
export async function refreshName(owner: PodOwner, records: PodRecords, name: string): Promise<void> {
  const recorded = records.lookUp(name);
  if (recorded !== undefined) {
    if (!records.isPath(name)) return;
    const { pods: listed } = await listLibrary(owner, records, { only: recorded.number });
    if (pathKeyOf(pathOf(listed[0]?.file) ?? '') === pathKeyOf(name)) return void records.heed(listed);
  }
  const library = await fetchLibrary(owner, records);
  if (records.lookUp(name) !== undefined) return;
  const key = pathKeyOf(name);
  if (library.pods.some(({ policy, path }) => policy !== null && foldersOf(path).includes(key)))
    throw GatewayRefused.definitely(
      'UNKNOWN_POD',
      `${name} is a folder, not a file; use pod download-folder or pod delete-folder`,
    );
  if (library.silentHosts.length > 0)
    throw GatewayRefused.temporarily(
      'UNKNOWN_POD',
      `no reachable host has a pod named ${name}; no answer from ${library.silentHosts.join(', ')}`,
    );
}

export function checkLocalName(folder: string): void {
  if (folder === '') throw new UsageError("the local folder's name is empty; use . for the current folder");
}

/** Returns an empty string for `/`, the top level. */
export function readFolderName(text: string): string {
  const name = text.replace(/^\.?\/+|\/+$/g, '');
  if (text === '' || cleanPath(name) !== name)
    throw new UsageError(
      `${JSON.stringify(text)} cannot name a stored folder; use e.g. Photos/2024, or / for the top level`,
    );
  return name;
}

/** @param remedy what to do if the name is a file's */
export function unknownFolder({ pods }: Library, name: string, remedy: string): GatewayRefused {
  const paths = [...groupByPath(pods).keys()].sort();
  const key = pathKeyOf(name);
  const detail = paths.includes(key)
    ? `${name} is a file, not a folder; ${remedy}`
    : `no file is stored in ${name || '/'}; ${suggestFolders(paths, splitPath(key).folder)}`;
  return GatewayRefused.definitely('UNKNOWN_FOLDER', detail);
}

/** Names the subfolders of `parent`, or of its nearest ancestor that has any. */
function suggestFolders(paths: readonly string[], parent: string): string {
  const prefix = parent && `${parent}/`;
  const names = paths
    .filter((path) => path.startsWith(prefix))
    .flatMap((path) => /^[^/]+(?=\/)/.exec(path.slice(prefix.length)) ?? []);
  if (names.length === 0)
    return parent === '' ? 'see pod list' : suggestFolders(paths, splitPath(parent).folder);
  return `your folders${parent && ` in ${parent}`} are ${clip([...new Set(names)].join(', '), 200)}`;
}
