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
  MAX_DISK_WRITES,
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
} from '../../core/schema/kinds.ts';
import type { RecordsVerified } from '../../core/schema/pod-chunks.ts';
import { KNOWN_HOSTS_KEY } from '../../core/schema/pod-records.ts';
import { ContentFiles, refsOf } from './content-files.ts';
import type { Contents } from './contents.ts';
import type { Device, Respond } from './device.ts';
import { diskThreadBusySinceMs, onDiskThread } from './disk-thread.ts';
import { GroupCommit } from './group-commit.ts';
import { isFull } from '../base/durable-file.ts';
import { parseJournalName } from './journal-ring.ts';
import { podOfKey, PodStore } from './pod-store.ts';
import { markWriteOf } from '../../core/rollback/mark.ts';
import { originOf } from './folder-origin.ts';
import {
  findContentsInDamagedLogs,
  KEPT_RESERVE,
  listDamagedLogs,
  MAX_LINE_WRITES,
  type RecordLog,
} from './record-log.ts';
import { BOOT_FILE, checkStoredFormat, CONTENTS_FOLDER, STORED_FORMAT, USAGE_FILE } from './stored-format.ts';
import { UsageDatabase } from './usage-database.ts';
import { readAndMigrate } from '../../migrations/nodes/usage-log.ts';
import { FolderScrub, type ScrubEvents } from './folder-scrub.ts';
import { LOG_PARTS, lossOf, noteLoss, readLoss, type Loss, type LossPart } from './loss.ts';
import { writeWithSpare } from './spare-files.ts';
import { QUICK_PAGES, UsageRepair } from './usage-repair.ts';
import { BOOT_FILE_GUARD, bootCounterOf } from '../../migrations/nodes/folders.ts';
const NODE_RECORD_KEYS: readonly string[] = [NODE_KEY, MEMBERSHIP_KEY, AFFILIATION_KEY, KNOWN_HOSTS_KEY];
/** The rest of an envelope is left for its header and the keys of corrupt records. */
const MAX_PAGE_BYTES = MAX_ENVELOPE_BYTES / 2;
/** The disk counts as stalled once a write has waited this long. */
const STALLED_MS = 5_000;

export interface DiskEvents extends ScrubEvents {
  /** Called if the record log is a restored backup. */
  readonly onPutBack?: () => void;
  /** Called if a write fails on a full disk. */
  readonly onFull?: () => void;
  /** Called if a pod's chunk is found damaged, other than by VERIFY. */
  readonly onDamaged?: (pod: string, hash: string) => void;
}

interface LogStore {
  readonly writes: readonly DiskWrite[];
  /** Settles once the blobs of models and agents that the records refer to are written. */
  readonly blobsWritten?: Promise<unknown>;
}

/**
 * Serves STORE, LOAD, VERIFY and VERIFY_RECORDS. Blobs are written before the record that refers to them. Those of models and agents are
 * verified before it is loaded. A full disk or a damaged blob is reported to the core. Any other I/O
 * error stops the node.
 *
 * A STORE is answered after its sync, which it shares with the STOREs that waited with it. Those of the log become durable
 * in order, and so do those of usage records. One that brings a pod's chunks is overtaken by all but that pod's later ones.
 * The core relies on no other order, because on a full disk any STORE may fail although a later one succeeds.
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
  private opening: Promise<void> | null = null;
  private readonly logCommits = new GroupCommit<LogStore>((stores) => this.commitToLog(stores), {
    maxItems: MAX_LINE_WRITES / MAX_DISK_WRITES,
    // A deletion may use the reserve, and a new record may not.
    splitsOn: isFull,
  });
  private readonly usageCommits = new GroupCommit<readonly DiskWrite[]>((stores) =>
    this.usage.commit(stores.flat()),
  );
  /** The STOREs in progress with their start times, oldest first. */
  private readonly storing = new Map<Promise<number>, number>();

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
    this.serve(asked, respond).catch(this.fail);
  }

  /** How long the oldest unfinished write has waited, or null unless the disk is stalled. */
  get stalledMs(): number | null {
    const [storingSinceMs = Infinity] = this.storing.values();
    const waitedMs = performance.now() - Math.min(storingSinceMs, diskThreadBusySinceMs());
    return waitedMs >= STALLED_MS ? waitedMs : null;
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
  async accountFor(parts: readonly LossPart[]): Promise<void> {
    await onDiskThread('clearLoss', this.folder, parts);
    for (const part of parts) delete this.loss[part];
  }

  /** Reports missing chunks in the background. Call it once the core is ready to hear of them. */
  checkChunks(): void {
    this.pods?.reportMissing().catch(this.fail);
  }

  /** Waits for the writes in progress, so that none outlives the node's lock on its folder. */
  async close(): Promise<void> {
    await this.opening?.catch(() => undefined);
    this.pods?.close();
    await Promise.allSettled(this.storing.keys());
    await this.scrub?.close();
    await this.usage.closeAfterCommits();
  }

  private async serve({ kind, body }: Envelope, respond: Respond): Promise<void> {
    if (this.log === null) await (this.opening ??= this.open());
    if (kind === LOAD) {
      await Promise.allSettled(this.storing.keys());
      respond(LOADED, this.pageOf(this.log!, body.after));
    } else if (kind === STORE) {
      const stored = this.store(body.writes);
      this.storing.set(stored, performance.now());
      const condition = await stored.finally(() => this.storing.delete(stored));
      if (condition === DISK_FULL) this.events.onFull?.();
      respond(STORED, { condition });
    } else if (kind === VERIFY_RECORDS) {
      const isIntact = await this.scrub!.readBack(body.pod === '');
      respond(RECORDS_VERIFIED, { isIntact } satisfies RecordsVerified);
    } else if (kind === VERIFY) {
      const { pod, chunk } = body;
      const isIntact = await (pod === '' ? this.files.verify(chunk) : this.pods!.verify(pod, chunk));
      respond(VERIFIED, { pod, hash: chunk.hash, isIntact });
    }
  }

  /** Resolves to the disk's condition. The old data stays until all the new data is written. */
  private async store(writes: readonly DiskWrite[]): Promise<number> {
    try {
      if (writes.every(({ key }) => podOfKey(key) !== null)) return await this.storePods(writes);
      // A feature writes one key per STORE, so no batch spans both files.
      if (!writes.some(({ key }) => isUsageKey(key))) return await this.storeRecords(writes);
      await this.usageCommits.add(writes);
      return DISK_FINE;
    } catch (error) {
      if (isFull(error)) return DISK_FULL;
      throw error;
    }
  }

  private async storePods(writes: readonly DiskWrite[]): Promise<number> {
    const condition = await this.pods!.store(writes);
    if (condition === DISK_FINE) await this.eraseDeleted(writes);
    return condition;
  }

  private async storeRecords(writes: readonly DiskWrite[]): Promise<number> {
    const blobs = writes.flatMap(({ record }) => refsOf(record));
    const missing = blobs.filter((content) => !this.files.lies(content));
    const bytes = missing.map((content) => this.contents.get(content));
    if (!bytes.every((one) => one !== undefined)) return DISK_FAILED;
    await this.files.hold(blobs, () => {
      const blobsWritten = Promise.all(missing.map((content, i) => this.files.write(content, bytes[i])));
      // The commit reports a failure, but it may start later.
      blobsWritten.catch(() => undefined);
      return this.logCommits.add({ writes, blobsWritten });
    });
    return DISK_FINE;
  }

  /** On a full disk, the node's own records may use all the reserved space. Updates and deletions may use half of it. */
  private async commitToLog(stores: readonly LogStore[]): Promise<void> {
    const log = this.log!;
    const writes = stores.flatMap((store) => store.writes);
    if (writes.length === 0) return;
    for (const { blobsWritten } of stores) await blobsWritten;
    let keptReserve: number = KEPT_RESERVE.all;
    if (writes.every(({ key }) => NODE_RECORD_KEYS.includes(key))) keptReserve = KEPT_RESERVE.none;
    else if (writes.every(({ key, record }) => record === null || log.records.has(key)))
      keptReserve = KEPT_RESERVE.half;
    const replaced = await log.append(writes, keptReserve);
    const hasSharedBlobs = (_: unknown, i: number): boolean => podOfKey(writes[i].key) === null;
    const records = writes.map(({ record }) => record);
    // The records are durable, so a failure to erase must not make the group look uncommitted.
    await this.files
      .replace(replaced.filter(hasSharedBlobs), records.filter(hasSharedBlobs))
      .catch(this.fail);
  }

  private async open(): Promise<void> {
    const log = this.migrate();
    await onDiskThread('noteUsageCommit', this.folder);
    if (log.isPutBack) this.events.onPutBack?.();
    const isCurrent = log.loss === null && originOf(this.folder, log) === 'current';
    const marks = isCurrent ? [] : [markWriteOf(this.ids)];
    if (log.loss !== null) {
      await onDiskThread('noteLoss', this.folder, LOG_PARTS, log.loss);
      // A host that believes it is alone would not wait for the others, whose addition may be among the lost records.
      const known = log.records.get(KNOWN_HOSTS_KEY)?.record.knownHosts;
      const isAlone = (known?.majority ? hostsIn(known.majority.set) : known?.hosts)?.length === 1;
      const forgotten = isAlone ? [{ key: KNOWN_HOSTS_KEY, record: null }] : [];
      await log.forgetStale([...marks, ...forgotten]);
    } else if (log.isPutBack) await log.forgetStale(marks);
    else if (log.hasUsage) await log.rewrite();
    const sharing = [...log.records].flatMap(([key, { record }]) => (podOfKey(key) === null ? record : []));
    await this.files.replace([], sharing);
    const pods = new PodStore(log, {
      folder: this.folder,
      contents: this.contents,
      append: (writes) => this.logCommits.add({ writes }),
      onDamaged: (pod, hash) => this.events.onDamaged?.(pod, hash),
    });
    this.pods = this.contents.podStore = pods;
    pods.adoptShared((hash) => this.files.has(hash));
    // A damaged log may refer to a blob's only copy. Keep unreferenced files until the operator deletes that log.
    this.keepsStrays = 'replicas' in this.loss || log.isDamaged || listDamagedLogs(this.folder).length > 0;
    if (this.keepsStrays) await this.eraseDeleted([...log.records.values()]);
    else await this.files.sweep((names) => pods.findStrays(names));
    if ('replicas' in this.loss) this.podsWithStrays = pods.listPodsWithStrays();
    this.scrub = new FolderScrub(this.folder, log, this.usage, this.events);
    this.log = log;
  }

  /** A deletion certificate covers every copy (R6.2-2), so a deletion also erases the files that were kept for a damaged log. */
  private async eraseDeleted(writes: readonly Pick<DiskWrite, 'record'>[]): Promise<void> {
    const pods = writes.flatMap(({ record }) =>
      record?.podMetadata?.deletion ? [record.podMetadata.pod] : [],
    );
    if (pods.length === 0 || !this.keepsStrays) return;
    await this.files.sweep((names) => {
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
