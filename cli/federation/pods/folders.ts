/** `watershed pod upload-folder` and `download-folder`. */
import { statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import type { Vector } from '../../../core/schema/pod-version.ts';
import { openRegularFile } from '../../../live/base/file-source.ts';
import { hasSameContents, type BatchFile, type FileOutcome } from '../../../live/client/file-batch.ts';
import { cleanPath, pathKeyOf, pathOf, splitPath } from '../../../live/client/file-paths.ts';
import { FolderUpload, groupByPath, type FilePod } from '../../../live/client/folder-upload.ts';
import { GatewayCalls, GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { versionsWithPrefix, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import type { KnownPod, TransferOptions } from '../../../live/client/pod-responses.ts';
import { gatewaysAt } from '../../connection/owner.ts';
import { clip, counted, escapeControls, printError, printNote } from '../../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE, UsageError } from '../../terminal/usage.ts';
import { reportBatch, runBatch } from './batches.ts';
import { scanFolder, TargetFolder } from './local-folders.ts';
import { findExpiry, policyOf, type PolicyOptions } from './policy-options.ts';
import { saveStream, warnOfStaleRead } from './transfers.ts';

export interface UploadFolderOptions extends PolicyOptions {
  readonly at?: string;
  readonly owner: string;
  readonly name?: string;
  readonly replace?: boolean;
}

/** `path` is relative to the downloaded folder. */
interface RemoteFile extends BatchFile {
  readonly pods: readonly FilePod[];
}

const CONNECT_MS = 10_000;

export async function uploadFolder(
  owner: PodOwner,
  records: PodRecords,
  folder: string,
  options: UploadFolderOptions,
): Promise<number> {
  const { home, encrypt = true, replace = false } = options;
  if (home === undefined)
    throw new UsageError("--home is required: name the files' home region, e.g. --home eu/fr");
  checkLocalName(folder);
  if (!statSync(folder).isDirectory())
    throw new UsageError(`${folder} is not a folder; to store one file, use pod write`);
  const name =
    options.name === undefined ? cleanPath(basename(resolve(folder))) : readFolderName(options.name);
  const known = await owner.pods();
  const { cluster } = await new GatewayCalls(owner.identity, gatewaysAt(options.at)).first(CONNECT_MS);
  const policy = policyOf(home, { ...options, encrypt });
  const upload = new FolderUpload(owner, known, { cluster, home, policy, shouldReplace: replace });
  const { files, notes, failed } = scanFolder(folder, name, options.owner);
  for (const note of notes) console.error(escapeControls(note));
  warnOfUnavailable(known, 'Uploading such a file again adds a concurrent version.');

  const result = await runBatch(files, (file, transfer) => upload.store(file, transfer));
  result.failed.push(...failed);
  if (upload.fragileCount > 0)
    printError(
      `Warning: only one replica exists of ${counted(upload.fragileCount, 'file')}, because no other available host satisfies the policy.`,
    );
  if (upload.otherPolicyCount > 0)
    printNote(
      `an earlier, different policy still applies to ${counted(upload.otherPolicyCount, 'file')}; see pod list, and change it with pod policy`,
    );
  const code = reportBatch(name || '/', result, 'uploaded');
  if (result.stoppedBy === null) {
    records.heed(upload.written.size > 0 ? await owner.pods() : known);
    records.setVectors(upload.written);
  }
  return code;
}

export async function downloadFolder(
  owner: PodOwner,
  records: PodRecords,
  given: string,
  folder: string,
  shouldReplace: boolean,
): Promise<number> {
  checkLocalName(folder);
  const name = readFolderName(given);
  const known = await owner.pods();
  records.heed(known);
  const files = listFilesIn(known, name);
  const isPartial = warnOfUnavailable(known, 'Files may be missing, so repeat the command later.');
  if (files.length === 0 && isPartial) return EXIT_TEMPORARY_FAILURE;
  if (files.length === 0) throw unknownFolder(known, name);
  const unnamed = known.filter(({ policy, file, contents }) => policy && !contents && !file?.name).length;
  if (name === '' && unnamed > 0)
    printNote(`skipped ${counted(unnamed, 'pod')} without a file name; use pod read`);
  const empty = known.filter(
    ({ policy, contents }) => policy && contents === 'none' && findExpiry(policy.terms) === null,
  ).length;
  if (empty > 0)
    printNote(`you have ${counted(empty, 'pod')} without contents, so an upload may be unfinished`);

  const target = new TargetFolder(
    folder,
    files.map(({ path }) => path),
  );
  for (const note of target.notes) console.error(escapeControls(note));
  const vectors = new Map<number, Vector>();
  let mayBeStale = false;
  const save = async ({ path, pods }: RemoteFile, transfer: TransferOptions): Promise<FileOutcome> => {
    const { number, file } = pods[0]!;
    if (pods.some((pod) => pod.file.sha256 !== file.sha256))
      throw new Error(`${pods.length} pods have this file name; see pod list, and save each with pod read`);
    const { local, exists } = target.prepare(path);
    if (exists) {
      const source = await openRegularFile(local);
      if (await hasSameContents(source, file).finally(() => source.close())) return 'identical';
      if (!shouldReplace) return 'different';
    }
    const found = await owner.open(number);
    const versions = versionsWithPrefix(found, '');
    if (versions.length !== 1)
      throw new Error(
        `it has ${versions.length} concurrent versions; see pod history, and save one with pod read --version`,
      );
    if (found.mayBeStale && exists) {
      const detail = 'not replaced, because the hosts cannot confirm that their version is the latest';
      throw GatewayRefused.temporarily('MAY_BE_STALE', detail);
    }
    mayBeStale ||= found.mayBeStale;
    const version = versions[0]!;
    // A link may have appeared while the hosts were answering.
    target.prepare(path);
    await saveStream(local, version.download(transfer), {
      force: exists,
      modifiedMs: version.file?.modifiedMs,
    });
    if (!found.mayBeStale) vectors.set(number, found.vector);
    return exists ? 'replaced' : 'copied';
  };
  const result = await runBatch(files, save);
  records.setVectors(vectors);
  if (mayBeStale) warnOfStaleRead();
  const code = reportBatch(folder, result, 'downloaded');
  return isPartial ? EXIT_TEMPORARY_FAILURE : code;
}

function checkLocalName(folder: string): void {
  if (folder === '') throw new UsageError("the local folder's name is empty; use . for the current folder");
}

/** Returns an empty string for `/`, the top level. */
function readFolderName(text: string): string {
  const name = text.replace(/^\.?\/+|\/+$/g, '');
  if (text === '' || cleanPath(name) !== name)
    throw new UsageError(
      `${JSON.stringify(text)} cannot name a stored folder; use e.g. Photos/2024, or / for the top level`,
    );
  return name;
}

function listFilesIn(known: readonly KnownPod[], folder: string): RemoteFile[] {
  const prefix = folder === '' ? '' : `${pathKeyOf(folder)}/`;
  const depth = prefix.split('/').length - 1;
  return [...groupByPath(known)]
    .filter(([key]) => key.startsWith(prefix))
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, pods]) => {
      const { file } = pods[0]!;
      return { path: pathOf(file)!.split('/').slice(depth).join('/'), sizeBytes: file.sizeBytes, pods };
    });
}

/** Returns true if some pods may have contents, and therefore paths, only on hosts that did not respond. */
function warnOfUnavailable(known: readonly KnownPod[], consequence: string): boolean {
  const count = known.filter(({ contents }) => contents === 'unknown').length;
  if (count > 0)
    printError(
      `Warning: a pod host does not answer, and no other has the contents of ${counted(count, 'pod')}. ${consequence}`,
    );
  return count > 0;
}

function unknownFolder(known: readonly KnownPod[], name: string): GatewayRefused {
  const refuse = (detail: string) => GatewayRefused.definitely('UNKNOWN_FOLDER', detail);
  if (groupByPath(known).has(pathKeyOf(name)))
    return refuse(`${name} is a file, not a folder; save it with pod read`);
  return refuse(`no file is stored in ${name || '/'}; ${suggestFolders(known, splitPath(name).folder)}`);
}

/** Names the subfolders of `parent`, or of its nearest ancestor that has any. */
function suggestFolders(known: readonly KnownPod[], parent: string): string {
  const names = listFilesIn(known, parent).flatMap(({ path }) => /^[^/]+(?=\/)/.exec(path) ?? []);
  if (names.length === 0)
    return parent === '' ? 'see pod list' : suggestFolders(known, splitPath(parent).folder);
  return `your folders${parent && ` in ${parent}`} are ${clip([...new Set(names)].join(', '), 200)}`;
}
