/** `watershed pod upload-folder`. */
import { statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { BatchResult } from '../../../live/client/file-batch.ts';
import { cleanPath } from '../../../live/client/file-paths.ts';
import { FolderUpload, type Conflict, type SeenContents } from '../../../live/client/folder-upload.ts';
import type { Library } from '../../../live/client/pod-library.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import { escapeControls, printError, printNote } from '../../terminal/lines.ts';
import { UsageError } from '../../terminal/usage.ts';
import { dateOf } from './access-log.ts';
import { reportBatch, runBatch } from './batches.ts';
import { checkLocalName, fetchLibrary, readFolderName } from './library.ts';
import { scanFolder } from './local-folders.ts';
import { policyOf, type PolicyOptions } from './policy-options.ts';
import { SeenFiles } from './seen-files.ts';
import { counted, formatBytes } from '../../../formats/quantity-text.ts';

export interface UploadFolderOptions extends PolicyOptions {
  readonly owner: string;
  readonly name?: string;
  readonly replace?: boolean;
  readonly force?: boolean;
}

export async function uploadFolder(
  owner: PodOwner,
  records: PodRecords,
  folder: string,
  options: UploadFolderOptions,
): Promise<number> {
  const { home, encrypt = true, replace: shouldReplace = false, force: isForced = false } = options;
  if (home === undefined)
    throw new UsageError("--home is required: name the files' home region, e.g. --home eu/fr");
  if (isForced && !shouldReplace) throw new UsageError('--force has no effect without --replace');
  checkLocalName(folder);
  if (!statSync(folder).isDirectory())
    throw new UsageError(`${folder} is not a folder; to store one file, use pod write`);
  const name =
    options.name === undefined ? cleanPath(basename(resolve(folder))) : readFolderName(options.name);
  const library = await fetchLibrary(owner, records);
  const cluster = await owner.cluster();
  const policy = policyOf(home, { ...options, encrypt });
  const seen = seenIn(new SeenFiles(options.owner, cluster), folder, name);
  const upload = new FolderUpload(owner, library, { cluster, home, policy, shouldReplace, isForced, seen });
  const { files, notes, failed } = scanFolder(folder, name, options.owner);
  for (const note of notes) console.error(escapeControls(note));

  const result = await runBatch(files, (file, transfer) => upload.store(file, transfer));
  for (const failure of failed) result.failed.push(failure);
  if (upload.written.size > 0) await checkWritten(owner, records, upload, result);
  records.setVectors(upload.vectors);
  printWarnings(upload, library);
  printReplacedByDate(upload.replacedByDate);
  printConflicts(upload.conflicts);
  return reportBatch(name || '/', result, 'uploaded');
}

/** Returns the records for the files of a local folder that is stored as `name`. */
function seenIn(files: SeenFiles, folder: string, name: string): SeenContents {
  const localOf = (path: string): string => join(folder, path.slice(name.length));
  return {
    get: (path) => files.get(localOf(path), path),
    getWorkingCopy: (path) => files.getWorkingCopy(path),
    set: (path, sha256) => files.setUploaded(localOf(path), path, sha256),
  };
}

async function checkWritten(
  owner: PodOwner,
  records: PodRecords,
  upload: FolderUpload,
  result: BatchResult,
): Promise<void> {
  try {
    upload.noteRaces(await fetchLibrary(owner, records), result);
  } catch (error) {
    if (!(error instanceof GatewayRefused)) throw error;
    result.stoppedBy ??= error;
  }
}

function printWarnings({ fragileCount, otherPolicyCount }: FolderUpload, { silentHosts }: Library): void {
  if (silentHosts.length > 0)
    printError(
      `Warning: no answer from ${silentHosts.join(', ')}. A file that was also changed there will have concurrent versions.`,
    );
  if (fragileCount > 0)
    printError(
      `Warning: ${counted(fragileCount, 'file has', 'files have')} only one replica, so keep your own copy. Other hosts may be full, unavailable or excluded by the policy.`,
    );
  if (otherPolicyCount > 0)
    printNote(
      `an earlier, different policy still applies to ${counted(otherPolicyCount, 'file')}; see pod list, and change it with pod policy`,
    );
}

function printComparisons(conflicts: readonly Conflict[], titleOf: (conflict: Conflict) => string): void {
  const describe = ({ sizeBytes, modifiedMs }: Conflict['stored'][number]): string =>
    `${dateOf(modifiedMs * 1_000)}, ${formatBytes(sizeBytes)}`;
  for (const conflict of conflicts.toSorted((one, other) => (one.path < other.path ? -1 : 1))) {
    console.error(escapeControls(titleOf(conflict)));
    console.error(`  local   ${describe(conflict.local)}`);
    for (const version of conflict.stored) console.error(`  stored  ${describe(version)}`);
  }
}

function printReplacedByDate(replaced: readonly Conflict[]): void {
  if (replaced.length === 0) return;
  printComparisons(replaced, ({ path }) => `replaced by date: ${path}`);
  printError(
    `This device had no record of ${counted(replaced.length, 'file')} in this folder, so the dates decided. Changes made elsewhere may have been overwritten.`,
  );
}

function printConflicts(conflicts: readonly Conflict[]): void {
  printComparisons(conflicts, (conflict) => {
    const { path, isUnseen, isByDate } = conflict;
    if (isConcurrent(conflict)) return `different: ${path} (concurrent versions)`;
    if (isUnseen) return `different: ${path} (changed elsewhere)`;
    return `different: ${path}${isByDate ? ' (no record on this device)' : ''}`;
  });
  const unseen = conflicts.filter(({ isUnseen }) => isUnseen).length;
  if (unseen < conflicts.length)
    printError(`To update ${counted(conflicts.length - unseen, 'stored file')}, add --replace.`);
  if (conflicts.some(({ isUnseen, isByDate }) => isByDate && !isUnseen))
    printError(
      'Without a record, --replace overwrites the older stored file even if it was changed elsewhere. To compare first, download into another folder.',
    );
  if (unseen === 0) return;
  const comparison = conflicts.some(isConcurrent)
    ? 'list the versions with pod history, and save each with pod read --version'
    : 'download into another folder';
  printError(
    `--replace keeps the ${counted(unseen, 'stored file')} changed elsewhere. To compare, ${comparison}. To keep both, rename the local file. To erase the stored changes, use --replace --force.`,
  );
}

function isConcurrent({ pods }: Conflict): boolean {
  return pods.some(({ state }) => state === 'concurrent');
}
