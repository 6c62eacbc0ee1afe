/**
 * The DISK device: a live node's durable state. Usage records go to usage-database.ts, and other records to record-log.ts.
 * pod-store.ts stores the chunks of pods, and content-files.ts the other blobs.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isUsageKey } from '../../core/economy/usage/tables.ts';
import { sizeOfValue } from '../../core/kernel/document-codec.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { hostsIn } from '../../core/majority/host-set.ts';
import { MAX_ENVELOPE_BYTES } from '../../core/node/codec.ts';
import { nextBootNumber } from '../../core/node/boot-number.ts';
import { VERSION } from '../../core/node/version.ts';
import { DISK_FAILED, DISK_FINE, DISK_FULL } from '../../core/schema/disk-conditions.ts';
import {
  AFFILIATION_KEY,
  diskEntryShape,
  MAX_DISK_PAGE,
  MEMBERSHIP_KEY,
  NODE_KEY,
  type DiskEntry,
  type DiskWrite,
} from '../../core/schema/disk-records.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import {
  LOAD,
  LOADED,
  RECORDS_VERIFIED,
  STORE,
  STORED,
  VERIFIED,
  VERIFY,
  VERIFY_RECORDS,
  type Loaded,
  type Store,
} from '../../core/schema/kinds.ts';
import type { RecordsVerified } from '../../core/schema/pod-chunks.ts';
import { KNOWN_HOSTS_KEY } from '../../core/schema/pod-records.ts';
import { ContentFiles, refsOf } from './content-files.ts';
import type { Contents } from './contents.ts';
import type { Device, Respond } from './device.ts';
import { isFull } from '../base/durable-file.ts';
import { parseJournalName } from './journal-ring.ts';
import { podOfKey, PodStore } from './pod-store.ts';
import { markWriteOf } from '../../core/rollback/mark.ts';
import { originOf } from './folder-origin.ts';
import { findContentsInDamagedLogs, listDamagedLogs, type RecordLog } from './record-log.ts';
import { withReserve } from './reserve.ts';
import { BOOT_FILE, checkStoredFormat, CONTENTS_FOLDER, STORED_FORMAT, USAGE_FILE } from './stored-format.ts';
import { UsageDatabase } from './usage-database.ts';
import { readAndMigrate } from '../../migrations/nodes/usage-log.ts';
import { FolderScrub, type ScrubEvents } from './folder-scrub.ts';
import { clearLoss, LOG_PARTS, lossOf, noteLoss, readLoss, type Loss, type LossPart } from './loss.ts';
import { writeWithSpare } from './spare-files.ts';
import { QUICK_PAGES, UsageRepair } from './usage-repair.ts';
import { BOOT_FILE_GUARD, bootCounterOf } from '../../migrations/nodes/folders.ts';
const NODE_RECORD_KEYS: readonly string[] = [NODE_KEY, MEMBERSHIP_KEY, AFFILIATION_KEY, KNOWN_HOSTS_KEY];
/** The rest of an envelope is left for its header and the keys of corrupt records. */
const MAX_PAGE_BYTES = MAX_ENVELOPE_BYTES / 2;

export interface DiskEvents extends ScrubEvents {
  /** Called if the record log is a restored backup. */
  readonly onPutBack?: () => void;
  /** Called if a write fails on a full disk. */
  readonly onFull?: () => void;
  /** Called if a pod's chunk is found damaged, other than by VERIFY. */
  readonly onDamaged?: (pod: string, hash: string) => void;
}

/**
 * Serves STORE, LOAD, VERIFY and VERIFY_RECORDS. Blobs are written before the record that refers to them. Those of models and agents are
 * verified before it is loaded. A full disk or a damaged blob is reported to the core. Any other I/O
 * error stops the node.
 */
export class Disk implements Device {
  readonly usage: UsageDatabase;
  /** The records that were lost before this boot, and are not accounted for. `migrate` sets it. */
  loss: Loss = {};
  /** Null until the core has first used the disk. */
  scrub: FolderScrub | null = null;
  /** The pods that had chunks without a record when the disk was opened with a loss. */
  podsWithStrays: readonly string[] = [];
  private readonly usageRepair: UsageRepair;
  private readonly ids: Ids;
  private readonly contents: Contents;
  private readonly files: ContentFiles;
  private readonly fail: (error: Error) => void;
  private readonly events: DiskEvents;
  private readonly folder: string;
  private migrated: RecordLog | null = null;
  private log: RecordLog | null = null;
  private pods: PodStore | null = null;
  /** True if files without a record are kept, because a damaged log may refer to them. */
  private keepsStrays = false;
  /** The keys that the current sequence of LOADs has not returned yet, in descending order, and the last one returned. */
  private loading: { readonly keys: string[]; readonly after: string } | null = null;
  /** Writes of usage records that wait for one shared commit. */
  private readonly uncommitted: { readonly store: Store; readonly respond: Respond }[] = [];

  constructor(
    folder: string,
    ids: Ids,
    contents: Contents,
    fail: (error: Error) => void,
    events: DiskEvents = {},
  ) {
    this.folder = folder;
    this.events = events;
    this.usage = new UsageDatabase(join(folder, USAGE_FILE));
    this.usageRepair = new UsageRepair(folder);
    this.ids = ids;
    this.contents = contents;
    this.files = new ContentFiles(join(folder, CONTENTS_FOLDER));
    contents.files = this.files;
    this.fail = fail;
  }

  handle(asked: Envelope, respond: Respond): void {
    try {
      this.log ??= this.open();
      if (asked.kind === LOAD) respond(LOADED, this.pageOf(this.log, asked.body.after));
      else if (asked.kind === STORE) this.store(this.log, asked.body, respond);
      else if (asked.kind === VERIFY_RECORDS)
        this.scrub!.readBack(asked.body.pod === '').then(
          (isIntact) => respond(RECORDS_VERIFIED, { isIntact } satisfies RecordsVerified),
          this.fail,
        );
      else if (asked.kind === VERIFY) {
        const { pod, chunk } = asked.body;
        (pod === '' ? this.files.verify(chunk) : this.pods!.verify(pod, chunk)).then(
          (isIntact) => respond(VERIFIED, { pod, hash: chunk.hash, isIntact }),
          this.fail,
        );
      }
    } catch (error) {
      this.fail(error as Error);
    }
  }

  /** Reads the log and migrates its usage records. Until `recordBoot`, the previous release can still use the folder. */
  migrate(report: (progress: string) => void = () => undefined): RecordLog {
    if (this.migrated !== null) return this.migrated;
    const { folder } = this;
    checkStoredFormat(folder);
    const damage = this.usageRepair.findDamage('usage' in readLoss(folder) ? Infinity : QUICK_PAGES);
    if (damage !== null) {
      noteLoss(folder, ['usage'], damage);
      this.usageRepair.rebuild(report);
    }
    const log = readAndMigrate(folder, this.ids, report);
    this.loss = { ...readLoss(folder), ...(log.loss && lossOf(LOG_PARTS, log.loss)) };
    return (this.migrated = log);
  }

  /** Records that other nodes have made up these parts of the loss. */
  accountFor(parts: readonly LossPart[]): void {
    clearLoss(this.folder, parts);
    for (const part of parts) delete this.loss[part];
  }

  /** Reports missing chunks in the background. Call it once the core is ready to hear of them. */
  checkChunks(): void {
    this.pods?.reportMissing().catch(this.fail);
  }

  async close(): Promise<void> {
    await this.pods?.close();
    await this.scrub?.close();
    this.usage.close();
  }

  private store(log: RecordLog, store: Store, respond: Respond): void {
    if (store.writes.every(({ key }) => podOfKey(key) !== null))
      this.storePods(store, respond).catch(this.fail);
    // A feature writes one key per STORE, so no batch spans both files.
    else if (!store.writes.some(({ key }) => isUsageKey(key)))
      respond(STORED, { condition: this.tryToStore(log, store) });
    else if (this.uncommitted.push({ store, respond }) === 1) queueMicrotask(() => this.commitUsage());
  }

  private async storePods({ writes }: Store, respond: Respond): Promise<void> {
    const condition = await this.pods!.store(writes);
    if (condition === DISK_FULL) this.events.onFull?.();
    else if (condition === DISK_FINE) this.eraseDeleted(writes);
    respond(STORED, { condition });
  }

  /** Commits all the usage records of one turn of the driver together. */
  private commitUsage(): void {
    const batch = this.uncommitted.splice(0);
    let condition: number = DISK_FINE;
    try {
      this.usage.write(
        this.ids,
        batch.flatMap(({ store }) => store.writes),
      );
      this.usageRepair.noteCommit();
    } catch (error) {
      if (!isFull(error)) return this.fail(error as Error);
      this.events.onFull?.();
      condition = DISK_FULL;
    }
    for (const { respond } of batch) respond(STORED, { condition });
  }

  private open(): RecordLog {
    const log = this.migrate();
    this.usageRepair.noteCommit();
    if (log.isPutBack) this.events.onPutBack?.();
    const isCurrent = log.loss === null && originOf(this.folder, log) === 'current';
    const marks = isCurrent ? [] : [markWriteOf(this.ids)];
    if (log.loss !== null) {
      noteLoss(this.folder, LOG_PARTS, log.loss);
      // A host that believes it is alone would not wait for the others, whose addition may be among the lost records.
      const known = log.records.get(KNOWN_HOSTS_KEY)?.record.knownHosts;
      const isAlone = (known?.majority ? hostsIn(known.majority.set) : known?.hosts)?.length === 1;
      const forgotten = isAlone ? [{ key: KNOWN_HOSTS_KEY, record: null }] : [];
      withReserve(this.folder, () => log.forgetStale([...marks, ...forgotten]));
    } else if (log.isPutBack) withReserve(this.folder, () => log.forgetStale(marks));
    else if (log.hasUsage) withReserve(this.folder, () => log.rewrite());
    for (const [key, { record }] of log.records) if (podOfKey(key) === null) this.files.replace(null, record);
    const pods = new PodStore(log, {
      folder: this.folder,
      contents: this.contents,
      append: (writes) => this.append(log, writes),
      onDamaged: (pod, hash) => this.events.onDamaged?.(pod, hash),
    });
    this.pods = this.contents.podStore = pods;
    pods.adoptShared((hash) => this.files.has(hash));
    // A damaged log may refer to a blob's only copy. Keep unreferenced files until the operator deletes that log.
    this.keepsStrays = 'replicas' in this.loss || log.isDamaged || listDamagedLogs(this.folder).length > 0;
    if (this.keepsStrays) this.eraseDeleted([...log.records.values()]);
    else this.files.sweep((names) => pods.findStrays(names));
    if ('replicas' in this.loss) this.podsWithStrays = pods.listPodsWithStrays();
    this.scrub = new FolderScrub(this.folder, log, this.usage, this.events);
    return log;
  }

  /** A deletion certificate covers every copy (R6.2-2), so a deletion also erases the files that were kept for a damaged log. */
  private eraseDeleted(writes: readonly Pick<DiskWrite, 'record'>[]): void {
    const pods = writes.flatMap(({ record }) =>
      record?.podMetadata?.deletion ? [record.podMetadata.pod] : [],
    );
    if (pods.length === 0 || !this.keepsStrays) return;
    this.files.sweep((names) => {
      const strays = this.pods!.findStrays(names);
      const deleted = new Set(pods);
      const own = strays.filter((name) => deleted.has(name.slice(0, name.indexOf('-'))));
      return [...own, ...findContentsInDamagedLogs(this.folder, pods, strays)];
    });
  }

  private pageOf({ records }: RecordLog, after: string): Loaded {
    const keys =
      this.loading?.after === after
        ? this.loading.keys
        : [...records.keys()].filter((key) => key > after).sort((left, right) => (left < right ? 1 : -1));
    const entries: DiskEntry[] = [];
    const damaged: string[] = [];
    let last = '';
    let pageBytes = 0;
    while (keys.length > 0 && entries.length + damaged.length < MAX_DISK_PAGE) {
      const key = keys.at(-1)!;
      const record = records.get(key)?.record;
      pageBytes += record === undefined ? 0 : sizeOfValue(diskEntryShape, { key, record });
      if (pageBytes > MAX_PAGE_BYTES && last !== '') break;
      last = keys.pop()!;
      // A pod loads even if a chunk is damaged, so that its other versions survive and the chunk can be repaired.
      const blobs = podOfKey(key) === null ? refsOf(record ?? null) : [];
      if (record !== undefined && blobs.every((content) => this.contents.get(content)))
        entries.push({ key, record });
      else damaged.push(key);
    }
    const next = keys.length > 0 ? last : '';
    this.loading = next === '' ? null : { keys, after: next };
    return { entries, corrupt: damaged, next, condition: DISK_FINE };
  }

  /** Stores a batch and returns the disk's condition. The old data stays until all the new data is written. */
  private tryToStore(log: RecordLog, { writes }: Store): number {
    try {
      for (const content of writes.flatMap(({ record }) => refsOf(record))) {
        if (this.files.lies(content)) continue;
        const bytes = this.contents.get(content);
        if (bytes === undefined) return DISK_FAILED;
        this.files.write(content, bytes);
      }
      const replaced = writes.map(({ key }) => log.records.get(key)?.record ?? null);
      this.append(log, writes);
      writes.forEach(({ record }, i) => this.files.replace(replaced[i], record));
      return DISK_FINE;
    } catch (error) {
      if (!isFull(error)) throw error;
      this.events.onFull?.();
      return DISK_FULL;
    }
  }

  /** On a full disk, the node's own records may use all the reserved space. Updates and deletions may use half of it. */
  private append(log: RecordLog, writes: readonly DiskWrite[]): void {
    if (writes.length === 0) return;
    const isOfNode = writes.every(({ key }) => NODE_RECORD_KEYS.includes(key));
    if (isOfNode || writes.every(({ key, record }) => record === null || log.records.has(key)))
      withReserve(this.folder, () => log.append(writes), isOfNode ? 0 : 0.5);
    else log.append(writes);
  }
}

/** The number of boots with this disk, and the boot number that identifies this boot to other nodes. */
export interface BootIdentity {
  readonly count: number;
  readonly number: number;
}

/**
 * Durably counts a boot, before the node sends anything. The count starts at 1 and exceeds that of every existing
 * journal, so that a restored backup does not overwrite one. Throws UnknownFormat, before any write, if a later release
 * has used the folder.
 */
export function recordBoot(folder: string, wallUs: number): BootIdentity {
  checkStoredFormat(folder);
  const path = join(folder, BOOT_FILE);
  const [counted, last] = existsSync(path) ? readBoots(path) : [0, 0];
  const journals = readdirSync(folder).map((file) => parseJournalName(file)?.boot ?? 0);
  const count = Math.max(counted, ...journals) + 1;
  const number = nextBootNumber(Math.max(count - 1, last), wallUs);
  const fields = { format: STORED_FORMAT, version: VERSION, boots: count, bootNumber: number };
  const text = `${JSON.stringify({ ...fields, ...BOOT_FILE_GUARD })}\n`;
  writeWithSpare(folder, BOOT_FILE, text);
  return { count, number };
}

/** Returns the boot count and the last boot number, which is 0 for older disks. */
function readBoots(path: string): [number, number] {
  const written = readFileSync(path, 'utf8');
  let fields: Record<string, unknown> | null;
  try {
    fields = JSON.parse(written) as Record<string, unknown> | null;
  } catch {
    throw new Error(`${path}: JSON is expected`);
  }
  const wholeOf = (name: string, found: unknown): number => {
    if (Number.isSafeInteger(found) && (found as number) >= 0) return found as number;
    throw new Error(`${path}: ${name}: a whole number is expected, found ${JSON.stringify(found)}`);
  };
  const counter = bootCounterOf(fields);
  return [wholeOf(counter, fields?.[counter]), wholeOf('bootNumber', fields?.['bootNumber'] ?? 0)];
}
