/**
 * One repository in the cache that Hugging Face's libraries share:
 *
 *     models--OWNER--NAME/refs/REVISION            the commit that a branch or tag last pointed at
 *                         blobs/HASH[.incomplete]  file contents
 *                         snapshots/COMMIT/NAME    links to blobs
 *                         watershed/               our own: file listings, and link-free copies for the runtime
 */
import { createHash, randomUUID, type Hash } from 'node:crypto';
import * as fs from 'node:fs';
import { copyFile, mkdir, open, rename, rm, symlink, type FileHandle } from 'node:fs/promises';
import { basename, dirname, join, relative, sep } from 'node:path';
import { replaceFile, syncFolderLater } from '../base/durable-file.ts';
import { BLOB_HASH, COMMIT, HubClient, HubError, HubUnavailable, RevisionMissing } from './hub-client.ts';
import type { ClientOptions, HubFile, Listing } from './hub-client.ts';
import { MODEL_CARD } from './hub-layout.ts';
import type { HubSettings, HubSource } from './hub-settings.ts';
import { readModelCard } from './model-card.ts';

export interface CacheOptions extends ClientOptions {
  /**
   * How a branch or tag is resolved. `cached` asks the hub only if the cache has no answer, and `newest` accepts only the
   * hub's answer. By default the hub is asked first, and the cache is the fallback.
   */
  readonly resolve?: 'cached' | 'newest';
}

export class CachedRepository {
  readonly listing: Listing;
  /** Why the cached listing was used as a fallback. Null if the hub answered or was not needed. */
  readonly offlineReason: string | null;
  readonly folder: string;
  private readonly client: HubClient;
  private readonly signal: AbortSignal | undefined;

  /** Lists the revision's files. A commit that was listed before needs no request. */
  static async open(
    settings: HubSettings,
    source: HubSource,
    options: CacheOptions,
  ): Promise<CachedRepository> {
    const { repository, revision } = source;
    const folder = join(settings.cache, `models--${repository.replace('/', '--')}`);
    const { resolve, signal } = options;
    const client = new HubClient(settings, source, options);
    const commit = COMMIT.test(revision)
      ? revision
      : (readText(join(folder, 'refs', revision))?.trim() ?? '');
    const mayUseCache = COMMIT.test(commit) && (resolve !== 'newest' || commit === revision);
    const stored = mayUseCache ? readListing(folder, commit) : null;
    const fallback = mayUseCache ? (stored ?? rebuildListing(folder, commit)) : null;
    try {
      if (settings.isOffline) throw new HubUnavailable('HF_HUB_OFFLINE is set');
      if (stored !== null && (resolve === 'cached' || commit === revision))
        return new CachedRepository(folder, client, stored, null, signal);
      const listing = await (fallback === null ? client.retry(() => client.list()) : client.list());
      return new CachedRepository(folder, client, listing, null, signal);
    } catch (error) {
      // As in huggingface_hub, the cache also covers refusals, such as those of a revoked token.
      if (!(error instanceof HubError) || (error instanceof RevisionMissing && commit !== revision))
        throw error;
      if (fallback !== null)
        return new CachedRepository(folder, client, fallback, error.message.replace(/\.$/, ''), signal);
      if (!(error instanceof HubUnavailable) || resolve === 'newest') throw error;
      throw new HubUnavailable(
        `${error.message}, and ${repository} is not in the cache at ${settings.cache}`,
      );
    }
  }

  private constructor(
    folder: string,
    client: HubClient,
    listing: Listing,
    offlineReason: string | null,
    signal: AbortSignal | undefined,
  ) {
    this.folder = folder;
    this.client = client;
    this.listing = listing;
    this.offlineReason = offlineReason;
    this.signal = signal;
  }

  get snapshot(): string {
    return join(this.folder, 'snapshots', this.listing.commit);
  }

  /** The number of bytes of a file that still have to be downloaded. */
  missingBytes(file: HubFile): number {
    const blob = this.blobOf(file);
    return sizeOf(blob) === file.size ? 0 : Math.max(0, file.size - (sizeOf(`${blob}.incomplete`) ?? 0));
  }

  /** Records the revision for offline use. This is done last, so that an interrupted update leaves the previous commit usable. */
  async remember(revision: string): Promise<void> {
    if (this.offlineReason !== null) return;
    const { commit } = this.listing;
    await mkdir(this.snapshot, { recursive: true });
    await writeIfChanged(join(this.folder, 'watershed', `${commit}.json`), JSON.stringify(this.listing));
    if (revision !== commit) await writeIfChanged(join(this.folder, 'refs', revision), commit);
  }

  /** Puts a file into the snapshot and verifies it, even if cached. `onBytes` receives its size on disk so far. */
  async fetch(file: HubFile, onBytes: (bytes: number) => void): Promise<void> {
    const blob = this.blobOf(file);
    if (!(await this.isIntact(blob, file))) {
      if (this.offlineReason !== null)
        throw new HubUnavailable(`${this.offlineReason}, and the cache has no intact copy of ${file.name}`);
      await this.download(file, onBytes);
    }
    const path = join(this.snapshot, file.name);
    if (fs.existsSync(path) && fs.realpathSync(path) === fs.realpathSync(blob)) return;
    await mkdir(dirname(path), { recursive: true });
    const draft = join(dirname(path), `.${randomUUID()}`);
    try {
      await symlink(relative(dirname(path), blob), draft);
    } catch {
      // Windows and some file systems have no symbolic links.
      await copyFile(blob, draft);
    }
    await rename(draft, path);
  }

  private blobOf({ hash }: HubFile): string {
    return join(this.folder, 'blobs', hash);
  }

  private async isIntact(path: string, file: HubFile): Promise<boolean> {
    if (sizeOf(path) !== file.size) return false;
    const handle = await open(path);
    try {
      return (await this.hashStart(handle, file, file.size)).digest('hex') === file.hash;
    } finally {
      await handle.close();
    }
  }

  /** Starts the file's hash, and feeds it the first `count` bytes of `handle`. */
  private async hashStart(handle: FileHandle, { hash, size }: HubFile, count: number): Promise<Hash> {
    const state = hash.length === 64 ? createHash('sha256') : createHash('sha1').update(`blob ${size}\0`);
    const buffer = Buffer.allocUnsafe(Math.min(count, 1 << 20));
    for (let at = 0; at < count;) {
      this.signal?.throwIfAborted();
      const { bytesRead } = await handle.read(buffer, 0, Math.min(buffer.length, count - at), at);
      if (bytesRead === 0) break;
      state.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    return state;
  }

  private async download(file: HubFile, onBytes: (bytes: number) => void): Promise<void> {
    const blob = this.blobOf(file);
    const partial = `${blob}.incomplete`;
    await mkdir(dirname(blob), { recursive: true });
    if ((sizeOf(partial) ?? 0) > file.size) await rm(partial, { force: true });
    const progress = (): number => sizeOf(partial) ?? 0;
    let offset = 0;
    const attempt = (): Promise<boolean> => {
      offset = progress();
      return this.complete(file, partial, onBytes);
    };
    for (let mayRestart = true; ; mayRestart = false) {
      try {
        if (await this.client.retry(attempt, progress)) return;
      } catch (error) {
        if (!(error instanceof HubUnavailable)) throw error;
        throw new HubUnavailable(`${file.name}: ${error.message}. The next attempt resumes the download.`);
      }
      await rm(partial, { force: true });
      // The damage may be in the bytes from an earlier attempt, so start once more from the beginning.
      if (offset === 0 || !mayRestart)
        throw new HubError(
          `${file.name} does not match the hash that the hub lists; the download was discarded`,
        );
    }
  }

  /**
   * Completes the partial file and renames it to its blob. Returns false if it does not match its hash.
   *
   * Another process may download the same file. Both then write the same bytes at the same positions, and either may rename the file
   * at any time, so the size and the contents are read through the open handle.
   */
  private async complete(file: HubFile, partial: string, onBytes: (bytes: number) => void): Promise<boolean> {
    const target = await open(partial, fs.constants.O_RDWR | fs.constants.O_CREAT);
    const { size: offset, ino } = await target.stat();
    try {
      let hash = await this.hashStart(target, file, offset);
      let at = offset;
      if (at < file.size) {
        const { status, body } = await this.client.download(this.listing.commit, file.name, offset);
        if (status !== 206) {
          hash = await this.hashStart(target, file, 0);
          at = 0;
        }
        for await (const piece of body) {
          if (at + piece.length > file.size) return false;
          for (let done = 0; done < piece.length;)
            done += (await target.write(piece, done, piece.length - done, at + done)).bytesWritten;
          hash.update(piece);
          onBytes((at += piece.length));
        }
      }
      if (at < file.size) throw new HubUnavailable('the download ended early');
      if (hash.digest('hex') !== file.hash) return false;
    } finally {
      await target.close();
    }
    const blob = this.blobOf(file);
    const isOurs = (path: string): boolean => fs.statSync(path, { throwIfNoEntry: false })?.ino === ino;
    try {
      if (isOurs(partial)) await rename(partial, blob);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
    return isOurs(blob) || this.isIntact(blob, file);
  }
}

/** Returns a commit's stored listing, or null if it is missing or damaged. */
function readListing(folder: string, commit: string): Listing | null {
  try {
    return JSON.parse(fs.readFileSync(join(folder, 'watershed', `${commit}.json`), 'utf8')) as Listing;
  } catch {
    return null;
  }
}

/** Lists the links of a snapshot that another library downloaded. The snapshot may lack some of the commit's files. */
function rebuildListing(folder: string, commit: string): Listing | null {
  const snapshot = join(folder, 'snapshots', commit);
  if (!fs.existsSync(snapshot)) return null;
  const files = fs.readdirSync(snapshot, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
    const path = join(snapshot, name);
    if (!fs.lstatSync(path).isSymbolicLink()) return [];
    const hash = basename(fs.readlinkSync(path));
    const size = sizeOf(path);
    return BLOB_HASH.test(hash) && size !== undefined
      ? [{ name: name.replaceAll(sep, '/'), size, hash }]
      : [];
  });
  // Without symbolic links, the hashes are unknown.
  if (files.length === 0) return null;
  return { commit, files, ...readModelCard(join(snapshot, MODEL_CARD)) };
}

async function writeIfChanged(path: string, text: string): Promise<void> {
  if (readText(path) === text) return;
  await mkdir(dirname(path), { recursive: true });
  await replaceFile(path, Buffer.from(text), 0o644);
  await syncFolderLater(dirname(path));
}

function readText(path: string): string | undefined {
  return sizeOf(path) === undefined ? undefined : fs.readFileSync(path, 'utf8');
}

function sizeOf(path: string): number | undefined {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  return stats?.isFile() === true ? stats.size : undefined;
}
