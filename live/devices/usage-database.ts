/**
 * The LMDB file that holds a live node's usage records, in the tables of core/economy/usage/tables.ts.
 *
 * LMDB does not overwrite the pages that it frees. Pod data and keys must be erasable, so they are never stored here.
 */
import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  createReadStream,
  existsSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import type * as Lmdb from 'lmdb';
import { applyUsageWrites } from '../../core/economy/usage/tables.ts';
import type { KeyRange, WritableTables } from '../../core/feature/archive.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import type { DiskWrite } from '../../core/schema/disk-records.ts';
import { isFull, syncFile, syncFolder, writeOnceDurably } from '../base/durable-file.ts';
import { Serial } from '../base/serial.ts';
import { onDiskThread } from './disk-thread.ts';
import { withReserve } from './reserve.ts';

type Database = Lmdb.RootDatabase<Buffer, Buffer>;

/** LMDB has no checksums, so each value starts with a CRC-32 of its key and data. */
const CHECK_BYTES = 4;
/** Enough for LMDB's table of readers. */
const LOCK_BYTES = 16 * 1024;
/** After a failed write, the disk counts as full if the file cannot grow by this much. */
const PROBE_BYTES = 64 * 1024;
/** Cached values are saved with the next commit. Until then, at most this many stay in memory. */
const MAX_CACHED = 50_000;
/** Address space for growth. When the file outgrows its mapping, LMDB adds a larger one and keeps the old one resident. */
const SPARE_MAP_BYTES = 2 ** 30;

export class UsageDatabase implements WritableTables {
  private readonly path: string;
  private readonly isDurable: boolean;
  private readonly cached = new Map<string, string>();
  /** Ends each copy that is in progress. */
  private readonly copies = new Set<() => void>();
  private readonly commits = new Serial();
  private database: Database | null = null;
  /** True during the first commit. Opening the file then would wait for that commit's lock. */
  private isCreating = false;

  /** The file is opened on first use, and created by the first write. A draft is not durable until `publishDraft`. */
  constructor(path: string, isDurable = true) {
    this.path = path;
    this.isDurable = isDurable;
  }

  get(table: string, key: string): string | undefined {
    const name = `${table}/${key}`;
    if (this.cached.has(name)) return this.cached.get(name);
    const bytes = Buffer.from(name);
    return this.read((database) => {
      const value = database.getBinary(bytes);
      return value && decodeRow(bytes, value);
    });
  }

  scan(table: string, { from, before, limit, isReversed = false }: KeyRange): string[] {
    const low = Buffer.from(`${table}/${from}`);
    const high = Buffer.from(`${table}/${before}`);
    const range = isReversed
      ? { start: high, end: low, reverse: true, exclusiveStart: true, inclusiveEnd: true, limit }
      : { start: low, end: high, limit };
    const rows = this.read((database) =>
      Array.from(database.getRange(range), ({ key, value }) => decodeRow(key, value)),
    );
    return rows ?? [];
  }

  cache(table: string, key: string, value: string): void {
    if (this.cached.size < MAX_CACHED) this.cached.set(`${table}/${key}`, value);
  }

  /** Only for `write`, which supplies the transaction. */
  put(table: string, key: string, value: string | null): void {
    this.putRow(`${table}/${key}`, value);
  }

  /** Like `write`, but on the disk thread. It also saves the cached values. Reads show the writes once it has resolved. */
  commit(writes: readonly DiskWrite[]): Promise<void> {
    return this.commits.run(async () => {
      const cached = new Map(this.cached);
      this.isCreating = this.read(() => true) === undefined;
      try {
        await onDiskThread('writeUsage', this.path, writes, cached);
      } finally {
        this.isCreating = false;
      }
      for (const [name, value] of cached) if (this.cached.get(name) === value) this.cached.delete(name);
      this.open().resetReadTxn();
    });
  }

  /** Runs `act` while no commit is in progress. */
  betweenCommits<T>(act: () => T): Promise<T> {
    return this.commits.run(act);
  }

  /** Applies the writes atomically, and syncs them. If it throws, nothing has changed; `isFull` recognises a full disk. */
  write(ids: Ids, writes: readonly DiskWrite[], cached: ReadonlyMap<string, string> = new Map()): void {
    if (this.database === null && !existsSync(this.path)) this.create();
    const database = this.open();
    try {
      // A process that was killed while it read the file would stop LMDB from ever reusing a page.
      database.readerCheck();
      database.transactionSync(() => {
        applyUsageWrites(this, ids, writes);
        for (const [name, value] of cached) this.putRow(name, value);
      });
    } catch (error) {
      // LMDB reports a partial write as EIO, so its error code does not identify a full disk.
      checkGrowth(this.path);
      throw /^(No space left|Disk quota|File too large)/.test((error as Error).message)
        ? Object.assign(error as Error, { code: 'ENOSPC' })
        : this.explain(error);
    }
  }

  /** Streams a consistent copy of the file. Writes continue, but reuse no pages until the stream ends or is destroyed. */
  copy(): Readable {
    const transaction = holdPages(this.open());
    const stream = createReadStream(this.path);
    const end = (): void => {
      if (this.copies.delete(end)) transaction.done();
      stream.destroy();
    };
    this.copies.add(end);
    return stream.once('close', end);
  }

  /** Stops writes from reusing pages until the result is called. Call it only `betweenCommits`. */
  hold(): () => void {
    const transaction = this.read((database) => {
      this.padFile(database);
      return holdPages(database);
    });
    return () => transaction?.done();
  }

  close(): void {
    for (const end of this.copies) end();
    // Closing is synchronous, because all transactions are.
    void this.database?.close();
    this.database = null;
  }

  /** Waits for the commits in progress, and closes the file in both threads. */
  closeAfterCommits(): Promise<void> {
    return this.commits.run(async () => {
      await onDiskThread('closeUsage', this.path);
      this.close();
    });
  }

  /** A crash must not leave a partly initialised file, so the file is made as a draft. */
  private create(): void {
    if (!this.isDurable) return checkGrowth(this.path);
    const draft = openDraft(this.path);
    try {
      draft.create();
      draft.open();
    } finally {
      draft.close();
    }
    publishDraft(this.path);
  }

  private open(): Database {
    if (this.database !== null) return this.database;
    try {
      if (this.isDurable && statSync(this.path).size === 0) throw new Error('it is empty');
      this.database = openFile(this.path, { noSync: !this.isDurable });
      this.padFile(this.database);
      return this.database;
    } catch (error) {
      throw this.explain(error);
    }
  }

  /** Reading past the end of a truncated file would kill the process, whereas LMDB reports a page of zeros as damage. */
  private padFile(database: Database): void {
    const { lastPageNumber, pageSize } = database.getStats() as Record<'lastPageNumber' | 'pageSize', number>;
    const sizeBytes = (lastPageNumber + 1) * pageSize;
    if (statSync(this.path).size < sizeBytes) truncateSync(this.path, sizeBytes);
  }

  private read<T>(query: (database: Database) => T): T | undefined {
    if (this.database === null && (this.isCreating || !existsSync(this.path))) return undefined;
    try {
      return query(this.open());
    } catch (error) {
      throw this.explain(error);
    }
  }

  private putRow(name: string, value: string | null): void {
    const key = Buffer.from(name);
    if (value === null) this.database!.removeSync(key);
    else this.database!.putSync(key, encodeRow(key, value));
  }

  private explain(error: unknown): unknown {
    const { code, message } = error as { code?: unknown; message: string };
    if (isFull(error) || message.includes(this.path)) return error;
    // Positive codes come from the operating system, and negative ones from LMDB's own checks.
    if (typeof code === 'number' ? code > 0 : /^(E[A-Z]+|MODULE_NOT_FOUND)$/.test(String(code)))
      return new Error(`${this.path}: ${message}`);
    return new UsageDamaged(
      `${this.path} is damaged (${message}). Start the node again, which rebuilds it from the intact records. ` +
        'Restore a backup, or move the file away, if this happens again.',
    );
  }
}

export class UsageDamaged extends Error {
  override readonly name = 'UsageDamaged';
}

function encodeRow(key: Buffer, value: string): Buffer {
  const row = Buffer.allocUnsafe(CHECK_BYTES + value.length);
  row.write(value, CHECK_BYTES, 'latin1');
  row.writeUInt32BE(crc32(row.subarray(CHECK_BYTES), crc32(key)));
  return row;
}

export function isIntactRow(key: Buffer, row: Buffer): boolean {
  return row.length >= CHECK_BYTES && row.readUInt32BE() === crc32(row.subarray(CHECK_BYTES), crc32(key));
}

export function decodeRow(key: Buffer, row: Buffer): string {
  if (!isIntactRow(key, row)) throw new Error('wrong checksum');
  return row.toString('latin1', CHECK_BYTES);
}

/** LMDB is loaded on demand, because most commands never store a usage record. */
export function loadLmdb(): typeof Lmdb {
  return createRequire(import.meta.url)('lmdb') as typeof Lmdb;
}

function openFile(path: string, options: Lmdb.RootDatabaseOptions): Database {
  const { open } = loadLmdb();
  // LMDB would create a sparse lock file and map it, which kills the process with SIGBUS on a full disk.
  if (!existsSync(lockOf(path)))
    withReserve(dirname(path), () => writeOnceDurably(lockOf(path), Buffer.alloc(LOCK_BYTES), 0o600));
  // With `overlappingSync`, a commit could return before it is durable.
  return open({
    path,
    noSubdir: true,
    mapSize: statSync(path).size + SPARE_MAP_BYTES,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: false,
    ...options,
  });
}

/** Throws the file system's error if the file cannot grow. It creates a missing file, for its owner only. */
function checkGrowth(path: string): void {
  appendFileSync(path, '', { mode: 0o600 });
  const { size } = statSync(path);
  try {
    appendFileSync(path, randomBytes(PROBE_BYTES));
  } finally {
    truncateSync(path, size);
  }
}

const lockOf = (path: string): string => `${path}-lock`;
export const draftOf = (path: string): string => `${path}.new`;

/** Starts an empty database that `publishDraft` will move to `path`. */
export function openDraft(path: string): UsageDatabase {
  discardDraft(path);
  return new UsageDatabase(draftOf(path), false);
}

export function discardDraft(path: string): void {
  for (const file of [draftOf(path), lockOf(draftOf(path))]) rmSync(file, { force: true });
}

/** Makes a closed draft durable, and moves it into place. */
export function publishDraft(path: string): void {
  syncFile(draftOf(path));
  renameSync(draftOf(path), path);
  discardDraft(path);
  syncFolder(dirname(path));
}

/**
 * Stops writers from reusing pages until the transaction is done. A copy of the file that is read from start to end is then
 * consistent. LMDB's own backup works in the same way, but needs space for a second file.
 */
function holdPages(database: Database): Lmdb.Transaction {
  const transaction = database.useReadTransaction();
  // The library takes its snapshot at the first read.
  database.get(Buffer.from('n/'), { transaction });
  return transaction;
}

/** The database could not be copied consistently. */
export class UnstableCopy extends Error {
  override readonly name = 'UnstableCopy';
}

/** Runs `copy` while no writer may reuse a page. Use it only if no running node can serve `UsageDatabase.copy`. */
export function* withStablePages<T>(path: string, copy: () => Iterable<T>): Generator<T> {
  let database: Database | undefined;
  let transaction: Lmdb.Transaction | undefined;
  try {
    try {
      // A database without a lock file is not open. Creating that file as another user would lock out the node.
      if (existsSync(lockOf(path))) database = openFile(path, { readOnly: true });
      transaction = database && holdPages(database);
    } catch (error) {
      throw new UnstableCopy(
        `${path} cannot be read (${(error as Error).message}); stop the node, and repeat the backup`,
      );
    }
    yield* copy();
    if (database === undefined && existsSync(lockOf(path)))
      throw new UnstableCopy(`${path}: the node started during the backup; repeat the backup`);
  } finally {
    transaction?.done();
    void database?.close();
  }
}
