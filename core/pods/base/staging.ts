/**
 * Chunks that are on a host's disk before a version refers to them, and the list of a replica's damaged chunks. One
 * record per pod holds both. It is written together with the replica, so a chunk is never on disk without a record,
 * and residency and deletion apply to it as they do to the replica.
 */
import { noteDecision } from '../../base/send.ts';
import { mark } from '../../kernel/marks.ts';
import type { Ref } from '../../kernel/shape.ts';
import { MS_US, type Now } from '../../kernel/time.ts';
import { recordOf, type DiskWrite } from '../../schema/disk-records.ts';
import { NOTE_POD_DAMAGED, NOTE_POD_REPAIRED } from '../../schema/kinds.ts';
import { stagedKey } from '../../schema/pod-chunks.ts';
import type { PodCopy } from '../../schema/pod-records.ts';
import { chunksOf, totalBytesOf, type Version } from '../../schema/pod-version.ts';
import { because } from '../../wording/reason.ts';
import type { Step } from '../node.ts';
import { mayHold, ownPlace } from './placement.ts';
import { noteReplicaChanged, placementRuleOf, type PodEntry, type PodHost } from './state.ts';
import type { Staged } from './transfer-state.ts';

/** The pause after pulled bytes could not be stored. It keeps a full disk from being sent the same chunks again and again. */
const PAUSE_US_PER_BYTE = 30;
/** A write has stalled after this long, plus the time to store its chunks at 1 MB/s. */
const STALL_US = 500 * MS_US;

/** Returns the entry's staged state for a change, which the caller must then save. */
export function changeStaged(entry: PodEntry): Staged {
  entry.staged ??= {
    uploads: [],
    pulled: [],
    pulledUntilUs: 0,
    reservedBytes: 0,
    damaged: [],
    recheckUs: 0,
    arrived: [],
    flying: [],
    stalledUs: 0,
    isChanged: false,
    isOnDisk: false,
    isWritingRecord: false,
  };
  entry.staged.isChanged = true;
  return entry.staged;
}

/** Loads a record. Transfers do not outlive a boot, so the next write erases their chunks. */
export function restoreStaged(entry: PodEntry, damaged: readonly string[]): void {
  Object.assign(changeStaged(entry), { damaged: [...damaged], isOnDisk: true });
}

export function hashesOf(copy: PodCopy | null): Set<string> {
  return new Set((copy?.versions ?? []).flatMap(chunksOf).map(({ hash }) => hash));
}

export function isDamaged({ staged }: PodEntry): boolean {
  return staged !== null && staged.damaged.length > 0;
}

export function hasDamagedChunk({ staged }: PodEntry, version: Version): boolean {
  return staged !== null && chunksOf(version).some(({ hash }) => staged.damaged.includes(hash));
}

/** Records that a stored chunk is unreadable. Returns false if that is known, or if the replica has no such chunk. */
export function addDamage(step: Step, pods: PodHost, entry: PodEntry, hash: string): boolean {
  if (entry.staged?.damaged.includes(hash) === true || !hashesOf(entry.copy).has(hash)) return false;
  changeStaged(entry).damaged.push(hash);
  noteReplicaChanged(pods, entry);
  noteDecision(step, NOTE_POD_DAMAGED, entry.pod, step.node.self, because('chunk-damaged'));
  return true;
}

/** Records that a chunk was read intact. Returns false if it was not marked as damaged. */
export function removeDamage(step: Step, pods: PodHost, entry: PodEntry, hash: string): boolean {
  if (!mark('chunk-readable-again', entry.staged?.damaged.includes(hash) === true)) return false;
  reduceDamage(
    step,
    pods,
    entry,
    entry.staged!.damaged.filter((one) => one !== hash),
  );
  return true;
}

/** Accepts a chunk whose bytes are in memory. The next write stores it, in place of a damaged one if there is one. */
export function addArrived(pods: PodHost, entry: PodEntry, chunk: Ref): void {
  changeStaged(entry).arrived.push(chunk);
  pods.unstoredBytes += chunk.sizeBytes;
}

/** Uses received bytes to repair the replica, if it has a damaged chunk with the same hash. */
export function repairWith(pods: PodHost, entry: PodEntry, chunk: Ref): void {
  if (entry.staged?.damaged.includes(chunk.hash) === true) addArrived(pods, entry, chunk);
}

/** Ends a pull, and releases its chunks and its space. */
export function dropPull(pods: PodHost, entry: PodEntry): void {
  const { staged } = entry;
  if (pods.pulls.delete(entry.pod) || (staged !== null && staged.pulled.length + staged.reservedBytes > 0))
    Object.assign(changeStaged(entry), { pulled: [], reservedBytes: 0 });
}

/** Drops the transfers that were abandoned, and those that the pod's policy or its deletion now forbids. */
export function reclaimStaged({ node, now }: Step, pods: PodHost, entry: PodEntry, isGone: boolean): void {
  const { staged } = entry;
  if (staged === null) return;
  const rule = placementRuleOf(entry.metadata);
  const isForbidden = isGone || rule === null || !mayHold(rule, ownPlace(node, now));
  const uploads = staged.uploads.filter(
    ({ chunks, dueUs }) => !isForbidden && now.monoUs < dueUs && !(rule.isSealed && chunks[0].keyId === 0),
  );
  if (mark('upload-reclaimed', uploads.length < staged.uploads.length)) changeStaged(entry).uploads = uploads;
  if (isForbidden || (!pods.pulls.has(entry.pod) && now.monoUs >= staged.pulledUntilUs))
    dropPull(pods, entry);
}

/** Returns the write of the staged record, if it needs one. It must follow the write of the replica. */
export function stagedWritesOf(entry: PodEntry, now: Now): DiskWrite[] {
  const { pod, staged, wanted } = entry;
  if (staged === null) return [];
  const needed = staged.damaged.length === 0 ? null : hashesOf(wanted);
  const damaged = staged.damaged.filter((hash) => needed!.has(hash));
  if (!staged.isChanged && damaged.length === staged.damaged.length) return [];
  staged.flying = staged.arrived.splice(0);
  staged.stalledUs = now.monoUs + STALL_US + totalBytesOf(staged.flying);
  const repairs = staged.flying.filter(({ hash }) => damaged.includes(hash));
  const chunks = [...staged.uploads.flatMap((upload) => upload.chunks), ...staged.pulled, ...repairs];
  staged.isChanged = false;
  staged.isWritingRecord = chunks.length + damaged.length > 0;
  if (!staged.isWritingRecord && !staged.isOnDisk) return [];
  staged.isOnDisk = true;
  const record = staged.isWritingRecord ? recordOf({ podStaged: { pod, chunks, damaged } }) : null;
  return [{ key: stagedKey(pod), record }];
}

/** Handles the end of a pod's write, after its replica was updated. A failure ends the pod's transfers. */
export function onStagedStored(step: Step, pods: PodHost, entry: PodEntry, isWritten: boolean): void {
  const { staged } = entry;
  if (staged === null) return;
  const stored = staged.flying.splice(0);
  pods.unstoredBytes -= totalBytesOf(stored);
  if (!isWritten) {
    pods.unstoredBytes -= totalBytesOf(staged.arrived.splice(0));
    const pauseUs = Math.min(
      step.node.config.parameters.podRepairAfterUs,
      PAUSE_US_PER_BYTE * totalBytesOf(stored),
    );
    pods.pausedUntilUs = Math.max(pods.pausedUntilUs, step.now.monoUs + pauseUs);
    dropPull(pods, entry);
    changeStaged(entry).uploads = [];
    return;
  }
  // A stalled write is not progress, so that a host with a failing disk gets substitutes.
  if (stored.length > 0 && step.now.monoUs < staged.stalledUs) pods.pulledUs = Math.max(1, step.now.monoUs);
  forgetRepaired(step, pods, entry, stored);
  if (staged.isChanged) return;
  staged.isOnDisk = staged.isWritingRecord;
  if (!staged.isOnDisk && staged.reservedBytes === 0 && !pods.pulls.has(entry.pod)) entry.staged = null;
}

/** Forgets the damage of the chunks that were just replaced, and of those that the replica no longer has. */
function forgetRepaired(step: Step, pods: PodHost, entry: PodEntry, stored: readonly Ref[]): void {
  if (!isDamaged(entry)) return;
  const needed = hashesOf(entry.copy);
  const isRepaired = (hash: string): boolean =>
    mark(
      'chunk-repaired',
      stored.some((one) => one.hash === hash),
    );
  const damaged = entry.staged!.damaged.filter((hash) => needed.has(hash) && !isRepaired(hash));
  if (damaged.length < entry.staged!.damaged.length) reduceDamage(step, pods, entry, damaged);
}

function reduceDamage(step: Step, pods: PodHost, entry: PodEntry, damaged: string[]): void {
  changeStaged(entry).damaged = damaged;
  // Other hosts acknowledged this replica without its damaged versions, so it must be offered again.
  entry.revision++;
  noteReplicaChanged(pods, entry);
  if (damaged.length === 0 && entry.copy !== null)
    noteDecision(step, NOTE_POD_REPAIRED, entry.pod, step.node.self, because('replica-repaired'));
}
