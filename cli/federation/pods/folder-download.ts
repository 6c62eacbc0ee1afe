/** `watershed pod download-folder`. */
import type { Vector } from '../../../core/schema/pod-version.ts';
import { openRegularFile } from '../../../live/base/file-source.ts';
import { hasSameContents, type BatchFile, type FileOutcome } from '../../../live/client/file-batch.ts';
import { requireReadable, watchForDamage } from '../../../live/client/file-check.ts';
import {
  findDownloadGaps,
  groupByPath,
  selectFrom,
  type FilePod,
  type Gap,
  type Library,
} from '../../../live/client/pod-library.ts';
import { countContents } from '../../../live/client/pod-listing.ts';
import { GatewayRefused, versionsWithPrefix, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import type { TransferOptions } from '../../../live/client/pod-responses.ts';
import { escapeControls, printError, printNote } from '../../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';
import { reportBatch, reportGaps, runBatch } from './batches.ts';
import { checkLocalName, fetchLibrary, readFolderName, unknownFolder } from './library.ts';
import { TargetFolder } from './local-folders.ts';
import { SeenFiles } from './seen-files.ts';
import { saveStream, warnOfStaleRead } from './transfers.ts';
import { counted } from '../../../formats/quantity-text.ts';

export interface DownloadFolderOptions {
  readonly owner: string;
  readonly replace?: boolean;
}

/** `path` is relative to the downloaded folder. */
interface RemoteFile extends BatchFile {
  readonly pods: readonly FilePod[];
}

export async function downloadFolder(
  owner: PodOwner,
  records: PodRecords,
  given: string,
  folder: string,
  options: DownloadFolderOptions,
): Promise<number> {
  checkLocalName(folder);
  const name = readFolderName(given);
  const library = await fetchLibrary(owner, records);
  const selected = selectFrom(library, { folders: [name] });
  const files = listFiles(selected, name);
  const gaps = findGaps(selected, records);
  if (files.length === 0 && gaps.length > 0) return reportGaps(gaps, Infinity);
  if (files.length === 0) throw unknownFolder(library, name, 'save it with pod read');
  noteOtherPods(library, name);

  const target = new TargetFolder(
    folder,
    files.map(({ path }) => path),
  );
  for (const note of target.notes) console.error(escapeControls(note));
  const seen = new SeenFiles(options.owner, await owner.cluster());
  const download = new FolderDownload(owner, target, seen, options.replace === true);
  const result = await runBatch(files, (file, transfer) => download.save(file, transfer));
  records.setVectors(download.vectors);
  if (download.mayBeStale) warnOfStaleRead();
  for (const path of result.different.toSorted()) console.error(`different: ${escapeControls(path)}`);
  if (result.different.length > 0) printError('To overwrite the local files that differ, add --replace.');
  const code = reportBatch(folder, result, 'downloaded', gaps);
  return download.mayBeStale ? EXIT_TEMPORARY_FAILURE : code;
}

class FolderDownload {
  /** The version vector of each saved or identical pod, by number. */
  readonly vectors = new Map<number, Vector>();
  mayBeStale = false;
  private readonly owner: PodOwner;
  private readonly target: TargetFolder;
  private readonly seen: SeenFiles;
  private readonly shouldReplace: boolean;

  constructor(owner: PodOwner, target: TargetFolder, seen: SeenFiles, shouldReplace: boolean) {
    this.owner = owner;
    this.target = target;
    this.seen = seen;
    this.shouldReplace = shouldReplace;
  }

  async save({ path, pods }: RemoteFile, transfer: TransferOptions): Promise<FileOutcome> {
    const pod = pods.find(({ state }) => state === 'stored') ?? pods[0]!;
    if (pods.length > 1 && countContents(pods.flatMap(({ versions }) => versions)) > 1)
      throw new Error(`${pods.length} pods have this file name; see pod list, and save each with pod read`);
    requireReadable(pod);
    const { local, exists } = this.target.prepare(path);
    if (exists) {
      const outcome = await this.compare(pod, local);
      if (outcome !== 'different' || !this.shouldReplace) return outcome;
    }
    return watchForDamage(this.owner, pod.number, transfer, (watched) =>
      this.fetch(pod, path, exists, watched),
    );
  }

  private async fetch(
    pod: FilePod,
    path: string,
    exists: boolean,
    transfer: TransferOptions,
  ): Promise<FileOutcome> {
    const found = await this.owner.open(pod.number, transfer);
    const versions = versionsWithPrefix(found, '');
    requireOneVersion(versions.length);
    if (found.mayBeStale && exists) {
      const detail = 'not replaced, because the hosts cannot confirm that their version is the latest';
      throw GatewayRefused.temporarily('MAY_BE_STALE', detail);
    }
    this.mayBeStale ||= found.mayBeStale;
    const { download, file, content } = versions[0]!;
    // A link may have appeared while the hosts were answering.
    const { local } = this.target.prepare(path);
    await saveStream(local, download(transfer), { force: exists, modifiedMs: file?.modifiedMs });
    this.seen.set(local, pod.path, content.hash);
    if (!found.mayBeStale) this.vectors.set(pod.number, found.vector);
    return exists ? 'replaced' : 'copied';
  }

  private async compare(pod: FilePod, local: string): Promise<FileOutcome> {
    requireReadable(pod);
    requireOneVersion(countContents(pod.versions));
    const { file } = pod.versions[0]!;
    if (file === null) return 'different';
    const source = await openRegularFile(local);
    if (!(await hasSameContents(source, file).finally(() => source.close()))) return 'different';
    if (pod.state !== 'stored') return 'unconfirmed';
    this.seen.set(local, pod.path, file.sha256);
    this.vectors.set(pod.number, pod.vector);
    return 'identical';
  }
}

function requireOneVersion(count: number): void {
  if (count !== 1)
    throw new Error(
      `it has ${count} concurrent versions; see pod history, and save one with pod read --version`,
    );
}

function listFiles({ pods: selected }: Library, folder: string): RemoteFile[] {
  const depth = folder === '' ? 0 : folder.split('/').length;
  return [...groupByPath(selected)]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, pods]) => {
      const { path, sizeBytes } = pods[0]!;
      return { path: path.split('/').slice(depth).join('/'), sizeBytes, pods };
    });
}

/** Returns the silent hosts, and the files that this device knows by path, but whose contents no host has. */
function findGaps(library: Library, records: PodRecords): Gap[] {
  const files = new Set(records.pods.filter(({ name }) => name.includes('/')).map(({ number }) => number));
  return findDownloadGaps(library, records).filter(({ number }) => number === undefined || files.has(number));
}

function noteOtherPods({ pods }: Library, folder: string): void {
  const unnamed = pods.filter(({ policy, file, contents }) => policy && !contents && !file?.name).length;
  if (folder === '' && unnamed > 0)
    printNote(`skipped ${counted(unnamed, 'pod')} without a file name; use pod read`);
  const empty = pods.filter(({ state }) => state === 'empty').length;
  if (empty > 0)
    printNote(`you have ${counted(empty, 'pod')} without contents, so an upload may be unfinished`);
}
