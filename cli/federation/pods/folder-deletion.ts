/** `watershed pod delete-folder` and `delete-all`. */
import {
  countLiving,
  deleteLibrary,
  selectFrom,
  type Gap,
  type Library,
  type LibraryDeletion,
} from '../../../live/client/pod-library.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import { gapsToJson } from '../../../live/portability/takeout.ts';
import { confirm } from '../../terminal/confirm.ts';
import { escapeControls, printError, printLine, printNote } from '../../terminal/lines.ts';
import { REFUSED, UsageError } from '../../terminal/usage.ts';
import { reportGaps, withBatchProgress } from './batches.ts';
import { BACKUP_LIMIT } from './deletion.ts';
import { fetchLibrary, readFolderName, unknownFolder } from './library.ts';
import { counted, formatBytes } from '../../../formats/quantity-text.ts';

export interface DeletionOptions {
  readonly json?: boolean;
  readonly yes?: boolean;
  readonly force?: boolean;
}

export async function deleteFolder(
  owner: PodOwner,
  records: PodRecords,
  given: string,
  options: DeletionOptions,
): Promise<number> {
  const name = readFolderName(given);
  // A script's "$FOLDER/" with an unset variable must not delete everything.
  if (name === '') throw new UsageError('name a folder; to delete all your files, use pod delete-all');
  const library = await fetchLibrary(owner, records);
  const folder = selectFrom(library, { folders: [name] });
  if (folder.pods.length + folder.gaps.length === 0)
    throw unknownFolder(library, name, 'delete it with pod delete');
  const description = [
    `This permanently deletes ${counted(countLiving(folder), 'file')} (${formatBytes(folder.usedBytes)}) in ${name}.`,
  ];
  if (!(await confirmDeletion(folder, description, options))) return REFUSED;
  const result = await withBatchProgress((progress) =>
    deleteLibrary(owner, records, folder, { ...progress, force: options.force === true }),
  );
  return reportDeletion(result, 'file', options);
}

export async function deleteAllPods(
  owner: PodOwner,
  records: PodRecords,
  options: DeletionOptions,
): Promise<number> {
  const listed = await fetchLibrary(owner, records);
  // Report each pod under the name that other commands accept.
  const names = new Map(records.pods.map((pod) => [pod.number, records.nameOf(pod)]));
  const pods = listed.pods.map((pod) => ({ ...pod, path: names.get(pod.number) ?? pod.path }));
  const description = [
    `This permanently deletes ${counted(countLiving(listed), 'pod')} of ${owner.id.slice(0, 8)} (${formatBytes(listed.usedBytes)}).`,
    'To save a copy first, run: watershed takeout DIR',
  ];
  if (!options.yes && !(await confirmDeletion(listed, description, options))) return REFUSED;
  const result = await withBatchProgress((progress) =>
    deleteLibrary(owner, records, { ...listed, pods }, { ...progress, force: options.force === true }),
  );
  // Scripts can rely on this command's success to mean that no former host has a copy either.
  const error = new Error('this host has left the cluster, and may still have copies');
  const unconfirmed = result.formerHosts.map((path) => ({ path, error }));
  return reportDeletion(result, 'pod', options, unconfirmed);
}

async function confirmDeletion(
  library: Library,
  lines: readonly string[],
  { yes }: DeletionOptions,
): Promise<boolean> {
  if (countLiving(library) === 0) return true;
  const description = [
    ...lines,
    ...library.silentHosts.map((host) => `${host} does not answer, so this count may be too low.`),
  ];
  const canAsk = process.stdin.isTTY === true;
  if (await confirm({ description, yes, canAsk, needsYes: true })) return true;
  if (!canAsk) throw new UsageError('Nothing was deleted. To confirm, add --yes.');
  printError('Nothing was deleted.');
  return false;
}

/** @param formerGaps gaps that affect the exit code and the JSON, although every current host has confirmed */
function reportDeletion(
  result: LibraryDeletion,
  noun: 'file' | 'pod',
  { json }: DeletionOptions,
  formerGaps: readonly Gap[] = [],
): number {
  const { deleted, certificates, formerHosts } = result;
  const gaps = [...result.gaps, ...formerGaps];
  const code = reportGaps(gaps);
  if (gaps.some(({ error }) => error instanceof GatewayRefused && error.reason?.code === 'legal-hold'))
    printError('To lift a legal hold, run: watershed pod policy NAME --no-hold');
  const isComplete = gaps.length === 0;
  if (json)
    console.log(
      JSON.stringify({ isComplete, deleted, missing: gapsToJson(gaps), formerHosts, certificates }, null, 2),
    );
  else printLine(`${counted(deleted, noun)} deleted; ${describeOutcome(result)}`);
  if (formerHosts.length > 0)
    printNote(
      `these former hosts did not confirm, and may hold copies until their operators erase them: ${escapeControls(formerHosts.join(', '))}`,
    );
  if (certificates.length > 0) printNote(BACKUP_LIMIT);
  return code;
}

function describeOutcome({ gaps, formerHosts }: LibraryDeletion): string {
  if (gaps.length > 0) return 'the deletion is INCOMPLETE';
  return formerHosts.length > 0 ? 'none is left on any current host' : 'none is left';
}
