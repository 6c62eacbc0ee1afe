import { isUsageKey } from '../../core/economy/usage/tables.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { DISK_FINE, DISK_FULL } from '../../core/schema/disk-conditions.ts';
import {
  diskRecordShape,
  MAX_DISK_PAGE,
  outlivesBackup,
  type DiskEntry,
  type DiskRecord,
  type DiskWrite,
} from '../../core/schema/disk-records.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import {
  LOADED,
  STORED,
  VERIFIED,
  type Load,
  type Loaded,
  type Stored,
  RECORDS_VERIFIED,
  type STORE,
} from '../../core/schema/kinds.ts';
import type { RecordsVerified, Verified, Verify } from '../../core/schema/pod-chunks.ts';
import type { Ref, Shape } from '../../core/kernel/shape.ts';
import { refReaderOf } from '../base/contents.ts';
import { activeFaults } from '../base/active-faults.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';
import type { ModelCatalogue } from '../base/model-catalogue.ts';
import type { Machine } from '../world/machine.ts';
import type { CrashPoint } from '../scenario/faults/resolved-node-faults.ts';
import type { World } from '../world/world.ts';
import { archiveWrites, reopenArchive } from './archive.ts';
import type { DeviceAnswer } from './device-answer.ts';
import { PodBuffer } from './pod-buffer.ts';
import { RecordInventory } from './record-inventory.ts';
import { markWriteOf } from '../../core/rollback/mark.ts';
import { salvageWritesOf } from '../../core/voiding/salvage.ts';

/** Assumed NVMe performance: 1 ms per sync, 0.2 ms per read, and 500 MB/s for blobs. */
export const SYNC_US = 1_000;
const READ_US = 200;
const CONTENT_BYTES_PER_US = 500;

interface PendingWrite {
  readonly n: number;
  readonly writes: readonly DiskWrite[];
}

/** The state that a key reverts to on power loss. `record` is null if the key did not exist. */
interface PreviousRecord {
  readonly record: DiskRecord | null;
  readonly isRotten: boolean;
}

const NONE: readonly never[] = [];

/** State that most disks never need. */
class RareDiskState {
  readonly contents = new Map<string, number>();
  readonly rotten = new Set<string>();
  readonly unloaded = new Set<string>();
  readonly unmounted = new Set<string | number>();
  readonly unflushed = new Map<string, PreviousRecord>();
  readonly keys = new Map<number, string>();
  readonly unflushedKeys = new Map<number, string | null>();
  readonly damaged = new Set<string | number>();
  readonly damagedUs = new Map<string, number>();
  readonly podBuffer = new PodBuffer();
  held: readonly number[] = NONE;
}

/** A simulated disk. Most disks hold two records and never fail, so the remaining state is created lazily. */
export class SimulatedDisk {
  readonly records = new RecordInventory();
  /** Unsynced writes in order, which a power loss discards. The list is replaced, never mutated. */
  writes: readonly PendingWrite[] = NONE;
  private ownRest: RareDiskState | null = null;

  /** Pool slots of the replies that a stall is holding. The list is replaced, never mutated. */
  get held(): readonly number[] {
    return this.ownRest === null ? NONE : this.ownRest.held;
  }

  set held(slots: readonly number[]) {
    if (this.ownRest !== null || slots.length > 0) this.rest.held = slots;
  }

  /** Reference counts of the stored blobs, by hash. A blob is erased when its count reaches 0. */
  get contents(): Map<string, number> {
    return this.rest.contents;
  }

  holds(hash: string): boolean {
    return this.ownRest !== null && this.ownRest.contents.has(hash);
  }

  /** The hashes of the stored blobs, and the ids of the stored keys, that can no longer be read. */
  get damaged(): Set<string | number> {
    return this.rest.damaged;
  }

  /** The damaged blobs and keys that are readable again after the next boot. */
  get unmounted(): Set<string | number> {
    return this.rest.unmounted;
  }

  isDamaged(hashOrKeyId: string | number): boolean {
    return this.ownRest !== null && this.ownRest.damaged.has(hashOrKeyId);
  }

  get hasDamage(): boolean {
    return this.ownRest !== null && this.ownRest.damaged.size > 0;
  }

  /** When a fault last damaged each pod on this disk. */
  get damagedUs(): Map<string, number> {
    return this.rest.damagedUs;
  }

  /** The memory from which pod data is written to this disk or relayed. */
  get podBuffer(): PodBuffer {
    return this.rest.podBuffer;
  }

  /** The keys of records that fail their checksums. */
  get rotten(): Set<string> {
    return this.rest.rotten;
  }

  /** The rotten records that were already rotten at the last boot, so that memory has no copy of them. */
  get unloaded(): Set<string> {
    return this.rest.unloaded;
  }

  isRotten(key: string): boolean {
    return this.ownRest !== null && this.ownRest.rotten.has(key);
  }

  get hasRotten(): boolean {
    return this.ownRest !== null && this.ownRest.rotten.size > 0;
  }

  /** The previous state of each key whose sync was falsely acknowledged. A power loss restores it. */
  get unflushed(): Map<string, PreviousRecord> {
    return this.rest.unflushed;
  }

  /** The key store's files. Maps each key id to its pod. */
  get keys(): Map<number, string> {
    return this.rest.keys;
  }

  /** Like `unflushed`, for the key store. */
  get unflushedKeys(): Map<number, string | null> {
    return this.rest.unflushedKeys;
  }

  private get rest(): RareDiskState {
    return (this.ownRest ??= new RareDiskState());
  }

  clearMemory(): void {
    this.ownRest?.podBuffer.clear();
  }

  takeHeld(): readonly number[] {
    const { held } = this;
    this.held = NONE;
    return held;
  }
}

/** Prepares the disk for a boot. Corrupt usage records are lost. */
export function mountDisk(machine: Machine): void {
  const { disk } = machine;
  if (disk.hasRotten) for (const key of disk.rotten) disk.unloaded.add(key);
  if (disk.hasDamage) for (const name of disk.unmounted) disk.damaged.delete(name);
  reopenArchive(machine.node, () => intactEntriesOf(disk));
}

function intactEntriesOf(disk: SimulatedDisk): DiskEntry[] {
  const sound = disk.records.keys().filter((key) => !disk.isRotten(key));
  return sound.map((key) => ({ key, record: disk.records.get(key)! }));
}

export function load(machine: Machine, { after }: Load): DeviceAnswer {
  const { disk } = machine;
  const { records } = disk;
  const keys = records
    .keys()
    .filter((key) => key > after && !isUsageKey(key))
    .sort((left, right) => (left < right ? -1 : 1));
  const page = keys.slice(0, MAX_DISK_PAGE);
  const sound = page.filter((key) => !disk.isRotten(key));
  const body: Loaded = {
    entries: sound.map((key) => ({ key, record: records.get(key)! })),
    corrupt: page.filter((key) => disk.isRotten(key)),
    next: keys.length > page.length ? page[page.length - 1] : '',
    condition: DISK_FINE,
  };
  for (const key of body.corrupt) disk.unloaded.add(key);
  // The blobs of models and pods are not read until they are used.
  const small = body.entries.filter(({ record }) => record.agent !== null);
  return { kind: LOADED, body, delayUs: delayOf(machine, READ_US + contentUs(small)) };
}

export function verify(machine: Machine, { pod, chunk }: Verify): DeviceAnswer {
  const { hash } = chunk;
  const body: Verified = {
    pod,
    hash,
    isIntact: machine.disk.holds(hash) && !machine.disk.isDamaged(hash),
  };
  return {
    kind: VERIFIED,
    body,
    delayUs: delayOf(machine, READ_US + Math.ceil(chunk.sizeBytes / CONTENT_BYTES_PER_US)),
  };
}

/** Reads all records back. Like a live disk, it rewrites damaged ones from memory, which fails if the disk is full. */
export function verifyRecords(machine: Machine): DeviceAnswer {
  const { disk } = machine;
  const damaged = disk.hasRotten ? [...disk.rotten].filter((key) => !disk.unloaded.has(key)) : [];
  const body: RecordsVerified = {
    isIntact: damaged.length === 0 || activeFaults(machine, 'fullDisk').length === 0,
  };
  if (body.isIntact) for (const key of damaged) disk.rotten.delete(key);
  return { kind: RECORDS_VERIFIED, body, delayUs: delayOf(machine, READ_US) };
}

/** Starts a write, which takes effect in `completeWrite`. */
export function store(machine: Machine, { n, body }: Envelope<typeof STORE>): DeviceAnswer {
  const { writes } = body;
  const full = activeFaults(machine, 'fullDisk');
  for (const fault of full) fault.affected++;
  if (full.length === 0) machine.disk.writes = [...machine.disk.writes, { n, writes }];
  const answer: Stored = { condition: full.length === 0 ? DISK_FINE : DISK_FULL };
  return {
    kind: STORED,
    body: answer,
    delayUs: delayOf(machine, SYNC_US + newContentUs(machine.disk, writes)),
  };
}

/** Completes a sync just before `STORED` is delivered. Returns false if a fault crashes the node before or after the sync. */
export function completeWrite(world: World, machine: Machine, { n }: Envelope): boolean {
  const { disk } = machine;
  const at = disk.writes.findIndex((write) => write.n === n);
  if (at < 0) return true;
  if (hitsCrashPoint(world, machine, 'before-sync')) return false;
  // Writes are ordered, so a sync also completes all earlier writes.
  const synced = disk.writes.slice(0, at + 1);
  disk.writes = disk.writes.length === synced.length ? NONE : disk.writes.slice(at + 1);
  const lying = activeFaults(machine, 'lostWrite');
  for (const fault of lying) fault.affected++;
  const completed = at === 0 ? synced[0].writes : synced.flatMap(({ writes }) => writes);
  archiveWrites(machine.node, completed);
  for (const { key, record } of completed) {
    if (lying.length > 0 && !disk.unflushed.has(key))
      disk.unflushed.set(key, {
        record: disk.records.get(key) ?? null,
        isRotten: disk.isRotten(key),
      });
    if (record?.podStaged) repairChunks(disk, key, record.podStaged);
    put(disk, key, record, false);
  }
  disk.records.share(world.identities.alike);
  return !hitsCrashPoint(world, machine, 'before-ack');
}

/** Writes the chunks that a staged record newly names or lists as damaged from memory, over any damaged ones. */
function repairChunks(disk: SimulatedDisk, key: string, staged: NonNullable<DiskRecord['podStaged']>): void {
  if (!disk.hasDamage) return;
  const before = disk.records.get(key)?.podStaged?.chunks ?? [];
  for (const { hash } of staged.chunks) {
    const isWritten = staged.damaged.includes(hash) || before.every((one) => one.hash !== hash);
    if (isWritten && disk.podBuffer.has(hash)) disk.damaged.delete(hash);
  }
}

/** Applies a power loss: unsynced and falsely synced writes are lost, and a write in progress may be torn. */
export function losePower(machine: Machine, nowUs: number): void {
  const { disk } = machine;
  if (disk.unflushed.size > 0 || disk.unflushedKeys.size > 0) machine.loseDisk(nowUs, 'lost-writes');
  for (const [key, { record, isRotten }] of disk.unflushed) put(disk, key, record, isRotten);
  disk.unflushed.clear();
  for (const [keyId, pod] of disk.unflushedKeys) {
    if (pod === null) disk.keys.delete(keyId);
    else disk.keys.set(keyId, pod);
  }
  disk.unflushedKeys.clear();
  const [torn] = disk.writes;
  for (const fault of torn === undefined ? [] : activeFaults(machine, 'tornWrite')) {
    // A torn write leaves a corrupt record.
    for (const { key, record } of torn.writes) if (record !== null) put(disk, key, record, true);
    machine.loseDisk(nowUs, 'corruption');
    fault.affected++;
  }
  disk.writes = NONE;
  disk.clearMemory();
}

export function wipeDisk({ disk }: Machine): void {
  disk.records.clear();
  disk.contents.clear();
  disk.rotten.clear();
  disk.unloaded.clear();
  disk.damaged.clear();
  disk.unflushed.clear();
  disk.keys.clear();
  disk.unflushedKeys.clear();
  disk.writes = NONE;
}

/** A snapshot of a disk's records. Backups exclude keys (R6.2-2). */
export interface Backup {
  readonly records: readonly DiskEntry[];
  readonly rotten: readonly string[];
  readonly damaged: readonly (string | number)[];
}

export function backUp(machine: Machine, armed: ArmedFault): void {
  const { records, rotten, damaged } = machine.disk;
  machine.backups.set(armed, {
    records: records.keys().map((key) => ({ key, record: records.get(key)! })),
    rotten: [...rotten],
    damaged: [...damaged].filter((name) => typeof name === 'string'),
  });
}

/** Restores a backup, omitting the records that a live node would discard after a restore. */
export function restoreBackup(machine: Machine, armed: ArmedFault): void {
  const { records, rotten, damaged } = machine.backups.get(armed)!;
  const { disk } = machine;
  machine.backups.delete(armed);
  disk.writes = NONE;
  disk.unflushed.clear();
  for (const key of disk.records.keys()) put(disk, key, null, false);
  for (const { key, record } of records)
    if (outlivesBackup(record)) put(disk, key, record, rotten.includes(key));
  for (const hash of damaged) disk.damaged.add(hash);
  const mark = markWriteOf(machine.node.pure);
  put(disk, mark.key, mark.record, false);
}

/** Changes a stopped node's records as `node salvage` does. */
export function salvageDisk(world: World, machine: Machine): void {
  const { node, disk } = machine;
  const { wallUs } = world.stepper.clockOf(machine);
  for (const { key, record } of salvageWritesOf(node.pure, intactEntriesOf(disk), wallUs))
    put(disk, key, record, false);
  world.faults.salvages.push({ machine: machine.index, atUs: world.nowUs, wallUs });
}

function put(disk: SimulatedDisk, key: string, record: DiskRecord | null, isRotten: boolean): void {
  const { records } = disk;
  countContents(disk, record, 1);
  countContents(disk, records.get(key) ?? null, -1);
  if (record === null) records.delete(key);
  else records.set(key, record);
  if (record !== null && isRotten) disk.rotten.add(key);
  else if (disk.isRotten(key)) {
    disk.rotten.delete(key);
    disk.unloaded.delete(key);
  }
}

/** Writes the models that a node has before its first boot. */
export function preinstallModels({ spec, disk }: Machine, catalogue: ModelCatalogue): void {
  for (const model of spec.stockedModels ?? [])
    for (const { key, record } of catalogue.stockOf(model)) put(disk, key, record, false);
  for (const model of spec.publishedModels ?? [])
    for (const { key, record } of catalogue.archiveOf(model)) put(disk, key, record, false);
}

/** Returns the time to write the blobs that are not yet on the disk. */
function newContentUs(disk: SimulatedDisk, writes: readonly DiskWrite[]): number {
  let bytes = 0;
  for (const { record } of writes)
    visitContents(record, ({ hash, sizeBytes }) => {
      if (!disk.holds(hash)) bytes += sizeBytes;
    });
  return Math.ceil(bytes / CONTENT_BYTES_PER_US);
}

/** Returns the time to read the blobs that these records reference. */
function contentUs(entries: readonly { readonly record: DiskRecord | null }[]): number {
  let bytes = 0;
  for (const { record } of entries) visitContents(record, ({ sizeBytes }) => (bytes += sizeBytes));
  return Math.ceil(bytes / CONTENT_BYTES_PER_US);
}

function visitContents(record: DiskRecord | null, visit: (content: Ref) => void): void {
  // Fast path: feature records are the most common, and never reference blobs.
  if (record === null || record.feature !== null) return;
  const found: Ref[] = [];
  readContents(record, found);
  for (const content of found) visit(content);
}

function countContents(disk: SimulatedDisk, record: DiskRecord | null, by: 1 | -1): void {
  visitContents(record, ({ hash }) => {
    const { contents } = disk;
    const count = (contents.get(hash) ?? 0) + by;
    if (count > 0) contents.set(hash, count);
    else {
      contents.delete(hash);
      disk.damaged.delete(hash);
    }
  });
}

const readContents = refReaderOf(diskRecordShape as Shape)!;

/** Crashes the node and returns true if a fault is waiting for this crash point. Each such fault fires once. */
export function hitsCrashPoint(world: World, machine: Machine, point: CrashPoint): boolean {
  const trap = activeFaults(machine, 'crash').find(({ fault }) => fault.point === point);
  if (trap === undefined) return false;
  trap.affected++;
  machine.faults.splice(machine.faults.indexOf(trap), 1);
  machine.offBy.add(trap);
  world.stepper.crash(machine);
  return true;
}

export function delayOf(machine: Machine, us: number): number {
  let delayUs = us;
  for (const stall of activeFaults(machine, 'stalledDisk')) {
    stall.affected++;
    const { byUs } = stall.fault;
    delayUs = byUs === null ? NEVER_US : Math.max(delayUs, us + byUs);
  }
  return delayUs;
}
