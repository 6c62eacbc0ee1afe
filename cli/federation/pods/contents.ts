/** `watershed pod write` and `read`. */
import { lstatSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import {
  contextAfterRead,
  currentVersionsOf,
  isSeen,
  mergeVectors,
} from '../../../core/schema/pod-version.ts';
import { openFileSource, spoolStream } from '../../../live/base/file-source.ts';
import { pathOf, splitPath } from '../../../live/client/file-paths.ts';
import { openShared } from '../../../live/client/pod-grants.ts';
import { HALF_RECEIPT_LIMIT, type PodLog } from '../../../live/client/pod-log.ts';
import { versionsWithPrefix, type PodOwner } from '../../../live/client/pod-owner.ts';
import { UnconfirmedWrite } from '../../../live/client/pod-quorum.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import type { FileDetails, OpenVersion, StoredFile } from '../../../live/client/pod-responses.ts';
import { mediaTypeOf } from '../../../live/portability/media-types.ts';
import { checkOutput } from '../../terminal/files.ts';
import { printError, printLine } from '../../terminal/lines.ts';
import { UsageError, REFUSED } from '../../terminal/usage.ts';
import { pathInFolder } from './local-disk.ts';
import { SeenFiles } from './seen-files.ts';
import { endProgress, saveStream, SHOW_PROGRESS, warnOfSingleReplica, warnOfStaleRead } from './transfers.ts';
import { counted } from '../../../formats/quantity-text.ts';

export interface WriteOptions {
  readonly owner: string;
  readonly idempotencyKey?: string;
  readonly name?: string;
}

export interface ReadOptions {
  readonly owner: string;
  readonly out?: string;
  readonly outDir?: string;
  readonly version?: string;
  readonly force?: boolean;
}

export const HASH_DIGITS = 12;

export async function writePod(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  path: string | undefined,
  options: WriteOptions,
): Promise<number> {
  const pod = records.find(name);
  // A file keeps its path if it is in a folder, or is named by that path.
  const storedPath = records.pathOf(pod);
  const keepsPath = storedPath !== undefined && (storedPath.includes('/') || records.isPath(name));
  const stored = keepsPath ? splitPath(storedPath) : undefined;
  const file = { ...stored, ...detailsOf(path, options.name ?? stored?.name) };
  const source = await (path === undefined ? spoolStream(process.stdin) : openFileSource(path));
  let sha256 = '';
  const onHashed = (hash: string): void => void (sha256 = hash);
  const { vector, isFragile, primary, isSuperseded } = await owner
    .upload(pod.policy, source, {
      context: pod.vector,
      key: options.idempotencyKey,
      file,
      onHashed,
      ...SHOW_PROGRESS,
    })
    .catch((error: unknown) => {
      // The next write must still replace this version.
      if (error instanceof UnconfirmedWrite) records.update(pod.number, { vector: [...error.result.vector] });
      throw error;
    })
    .finally(() => source.close());
  endProgress();
  if (isSuperseded) {
    const remedy =
      options.idempotencyKey === undefined
        ? 'read the pod, then repeat this command'
        : 'use a new idempotency key';
    printError(
      `${name}: this write was applied before, and a later write has replaced it. To store these contents again, ${remedy}.`,
    );
    // With its own key, the caller has asked for at most one write.
    return options.idempotencyKey === undefined ? REFUSED : 0;
  }
  records.update(pod.number, { vector: [...vector] });
  await noteSeen(owner, options.owner, path, { ...file, sizeBytes: source.size, sha256 });
  console.log(`${name}: ${counted(source.size, 'byte')} written at ${primary}`);
  if (isFragile) warnOfSingleReplica();
  return 0;
}

/** Lets a later `upload-folder --replace` from this local file replace these contents. */
async function noteSeen(
  owner: PodOwner,
  keyFolder: string,
  local: string | undefined,
  file: StoredFile | null,
): Promise<void> {
  if (local === undefined || file?.name === undefined || local.startsWith('/dev/')) return;
  if (statSync(local, { throwIfNoEntry: false })?.isFile() === true)
    new SeenFiles(keyFolder, await owner.cluster()).set(local, pathOf(file)!, file.sha256);
}

/** A pipe has no name or date of its own. */
function detailsOf(path: string | undefined, givenName: string | undefined): FileDetails {
  if (givenName === '') throw new UsageError('--name: expected a file name, e.g. notes.txt');
  const stats = path === undefined || /^\/dev\/(stdin|fd\/)/.test(path) ? null : statSync(path);
  const own = stats?.isFile() === true ? { name: basename(path!), modifiedMs: stats.mtimeMs } : null;
  const name = givenName ?? own?.name;
  const type = mediaTypeOf(name ?? '');
  return { ...own, ...(name && { name }), ...(type && { type }) };
}

/** A grant is longer than any file's name, and has no slash. */
export function looksLikeGrant(name: string): boolean {
  return name.length > 256 && !name.includes('/');
}

export async function readPod(
  owner: PodOwner,
  records: PodRecords,
  log: PodLog,
  name: string,
  options: ReadOptions,
): Promise<number> {
  const { out, outDir, force } = options;
  if (out !== undefined) checkOutput(out, force);
  if (outDir !== undefined && !statSync(outDir).isDirectory())
    throw new UsageError(`${outDir} is not a folder`);
  const pod = looksLikeGrant(name) && records.lookUp(name) === undefined ? null : records.find(name);
  const which = options.version === undefined ? 'last' : 'all';
  const found = await (pod === null ? openShared(owner, name) : owner.open(pod.number, { which }));
  if (found.mayBeStale) warnOfStaleRead();
  const chosen = versionsWithPrefix(found, options.version ?? '');
  if (chosen.length !== 1) {
    const hashes = versionsWithPrefix(found, '').map(({ content }) => content.hash.slice(0, HASH_DIGITS));
    console.error(`${chosen.length} versions match; choose one with --version: ${hashes.join(', ')}`);
    return REFUSED;
  }
  const version = chosen[0]!;
  let local = out;
  if (outDir !== undefined) local = await saveInFolder(version, outDir, force);
  else if (out !== undefined) await saveStream(out, version.download(SHOW_PROGRESS), { force });
  else await print(version);
  if (pod === null) return 0;
  await noteSeen(owner, options.owner, local, version.file);
  // A write replaces all versions recorded as seen, so record versions only if the read showed their data.
  const last = new Set(currentVersionsOf(found.versions).map(({ content }) => content.hash));
  if (last.has(version.content.hash)) {
    // A stale read may be older than this device's own last write.
    const known = mergeVectors(owner.ids, found.vector, pod.vector);
    const vector = found.mayBeStale
      ? contextAfterRead(owner.ids, found.versions, true, known)
      : [...found.vector];
    records.update(pod.number, { vector });
    if (!found.versions.every(({ dot }) => isSeen(vector, dot)))
      printError('An earlier write is unavailable, so your next write will add a concurrent version.');
    else if (last.size > 1)
      console.error(`Your next write replaces all ${last.size} versions: read the others first.`);
  }
  // Move receipts off the hosts now, so that a full access log does not block other readers.
  if (found.receiptCount >= HALF_RECEIPT_LIMIT) await log.makeRoom(pod.number);
  return 0;
}

async function saveInFolder(version: OpenVersion, folder: string, force?: boolean): Promise<string> {
  const { name, modifiedMs } = version.file ?? {};
  if (name === undefined) throw new UsageError('no file name is stored for you; choose one with --out');
  const path = pathInFolder(folder, name);
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true)
    throw new UsageError(`${path} is a link, which may lead out of the folder; choose a file with --out`);
  const size = await saveStream(path, version.download(SHOW_PROGRESS), { force, modifiedMs });
  printLine(`${path}: ${counted(size, 'byte')}`);
  return path;
}

/** Waits for each piece to be written, and stops if the reading end of a pipe is closed. */
async function print(version: OpenVersion): Promise<void> {
  for await (const piece of version.download(process.stdout.isTTY ? {} : SHOW_PROGRESS))
    if (await new Promise((resolve) => process.stdout.write(piece, resolve))) break;
  endProgress();
}
