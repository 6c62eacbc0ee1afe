import { store } from '../../base/device-calls.ts';
import { mark } from '../../kernel/marks.ts';
import { KEYS, type Peer, type Pure } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { recordOf, type DiskWrite } from '../../schema/disk-records.ts';
import { DESTROY_KEYS } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { isLogSigned, mergeLogs, pruneLog, withoutVoidPatterns } from '../../consent/consent-log.ts';
import { EMPTY_CONSENT_LOG } from '../../schema/consent-documents.ts';
import { expiryOf } from '../../schema/location-policy.ts';
import { findPodPolicyError, isDeletionSigned, podIdOf } from '../../schema/pod-documents.ts';
import type { PodPolicy } from '../../schema/pod-terms.ts';
import { CLOCK_UNCONFIRMED, confirmedTime } from './absence.ts';
import { GONE, type PodError } from '../base/errors.ts';
import { noteStored } from '../base/notes.ts';
import { saveCounters } from '../base/counters.ts';
import {
  EMPTY_COPY,
  metadataKey,
  savedCountersKey,
  podKey,
  type PodMetadata,
} from '../../schema/pod-records.ts';
import {
  createEntry,
  noteChange,
  noteReplicaChanged,
  type PodEntry,
  type PodHost,
  type Task,
  CORRUPT_KEPT,
  CORRUPT_RELEASED,
  CORRUPT_WRITING,
  isCorrupt,
  NOT_CORRUPT,
  releaseReplica,
} from '../base/state.ts';
import { contentsFingerprintOf, fingerprintOf } from '../base/checksums.ts';
import { KEY_IMPORT } from '../base/request-state.ts';
import { countSpace } from '../base/space.ts';
import { onStagedStored, reclaimStaged, stagedWritesOf } from '../base/staging.ts';
import { send } from '../../base/send.ts';

/** Applies signed metadata from any source at once, and stores it later. Returns null if it is invalid. */
export function learnMetadata(step: Step, pods: PodHost, received: PodMetadata): PodEntry | null {
  const { node, now } = step;
  if (received.policy === null && received.deletion === null) return null;
  const known = pods.entries.get(received.pod);
  const confirmed = confirmedTime(pods, now);
  const update = pruneMetadata(node, received, confirmed);
  if (known !== undefined && !isNews(node, update, known.metadata)) return known;
  if (!isSigned(node, update, known?.metadata ?? null)) return null;
  if (known === undefined) {
    const entry = createEntry(pods, update as PodEntry['metadata']);
    save(step, entry);
    return entry;
  }
  known.metadata = mergeMetadata(
    node.pure,
    pruneMetadata(node, known.metadata, confirmed),
    update,
  ) as PodEntry['metadata'];
  noteChange(pods, known, 'metadataSeq');
  if (known.metadata.deletion !== null) dropReplica(step, pods, known);
  save(step, known);
  return known;
}

/** CRDT merge of metadata. A deletion wins, then the higher policy version, then the lower signature. */
export function mergeMetadata(pure: Pick<Pure, 'rank'>, left: PodMetadata, right: PodMetadata): PodMetadata {
  const { pod } = left;
  if (left.deletion !== null || right.deletion !== null)
    return { pod, policy: null, deletion: left.deletion ?? right.deletion, consentLog: NO_CONSENT_LOG };
  if (left.policy === null || right.policy === null) return left.policy === null ? right : left;
  const policy = isLater(right.policy, left.policy) ? right.policy : left.policy;
  const consentLog = mergeLogs(
    pure,
    policy.terms.owner,
    left.consentLog,
    right.consentLog,
  ) as PodMetadata['consentLog'];
  if (policy === left.policy && consentLog === left.consentLog) return left;
  return { pod, policy, deletion: null, consentLog };
}

export const NO_CONSENT_LOG = EMPTY_CONSENT_LOG as PodMetadata['consentLog'];

function isNews(node: Node, update: PodMetadata, known: PodMetadata): boolean {
  return mergeMetadata(node.pure, known, update) !== known && known.deletion === null;
}

/** Removes expired and void consent entries. Incoming metadata is pruned too, or hosts would exchange them forever. */
function pruneMetadata({ config }: Node, metadata: PodMetadata, now: Now): PodMetadata {
  const consentLog = pruneLog(
    withoutVoidPatterns(metadata.consentLog, config),
    now.wallUs,
  ) as PodMetadata['consentLog'];
  return consentLog === metadata.consentLog ? metadata : { ...metadata, consentLog };
}

function isLater(left: PodPolicy, right: PodPolicy): boolean {
  if (left.terms.version !== right.terms.version) return left.terms.version > right.terms.version;
  return left.signature < right.signature;
}

function isSigned(
  node: Node,
  { pod, policy, deletion, consentLog }: PodMetadata,
  known: PodMetadata | null,
): boolean {
  const { pure } = node;
  if (deletion !== null)
    return (
      podIdOf(pure, deletion.owner, deletion.number) === pod &&
      (node.hooks.isErasureOrdered(node, deletion) || isDeletionSigned(pure, deletion))
    );
  if (policy === null) return false;
  const { owner, number } = policy.terms;
  return (
    podIdOf(pure, owner, number) === pod &&
    findPodPolicyError(pure, policy) === null &&
    isLogSigned(pure, owner, pod, consentLog, known?.consentLog)
  );
}

/** Returns true if the owner deleted the pod or its retention has ended (R6.1-5). */
export function isDeletedOrExpired({ metadata }: Pick<PodEntry, 'metadata'>, now: Now): boolean {
  if (metadata.policy === null) return metadata.deletion !== null;
  const { policy, sinceWallUs } = metadata.policy.terms;
  const expiryWallUs = expiryOf(policy, sinceWallUs);
  return expiryWallUs !== null && now.wallUs >= expiryWallUs;
}

/** Returns the refusal for a deleted or expired pod. A pod that expired only by an unconfirmed clock jump still exists. */
export function goneError({ pods }: Node, entry: PodEntry, now: Now): PodError {
  return isDeletedOrExpired(entry, confirmedTime(pods!, now)) ? GONE : CLOCK_UNCONFIRMED;
}

export function versionOf({ policy }: PodMetadata): number {
  return policy?.terms.version ?? 0;
}

/**
 * Removes a pod from this host in a crash-safe order (R6.2-2): store the metadata, destroy the keys, which makes any
 * leftover data unreadable, and then erase the replica. The caller must call `save`.
 */
export function dropReplica(step: Step, pods: PodHost, entry: PodEntry): void {
  if (pods.areKeysListed && entry.keys.length === 0 && entry.minting === 0) {
    releaseReplica(entry);
    return;
  }
  const isMetadataStored = entry.storedMetadataSeq === entry.metadataSeq;
  if (!pods.areKeysListed || entry.minting !== 0 || entry.destroying !== 0 || !isMetadataStored) return;
  entry.destroying = send(step, DESTROY_KEYS, KEYS, { pod: entry.pod });
}

export function isClean(pods: PodHost, entry: PodEntry): boolean {
  const { copy, staged, keys, minting, destroying } = entry;
  const hasKeys = !pods.areKeysListed || keys.length > 0 || minting !== 0 || destroying !== 0;
  return copy === null && staged === null && !hasKeys && !isCorrupt(entry) && !isImportingKey(pods, entry);
}

function isImportingKey({ keyAsks }: PodHost, { pod }: PodEntry): boolean {
  return [...keyAsks.values()].some((ask) => ask.what === KEY_IMPORT && ask.pod === pod);
}

/** Returns true if the entry has changes that no write has begun to store. */
export function isUnsaved(entry: PodEntry): boolean {
  return (
    isReplicaUnsaved(entry) ||
    entry.storedMetadataSeq !== entry.metadataSeq ||
    entry.staged?.isChanged === true
  );
}

function isReplicaUnsaved({ wanted, copy, metadata, storedPolicyVersion, corruption }: PodEntry): boolean {
  const hasOlderPolicy = copy !== null && storedPolicyVersion < versionOf(metadata);
  return wanted !== copy || hasOlderPolicy || corruption === CORRUPT_RELEASED;
}

/** Writes a pod's metadata and replica together. If a write is in progress, another one follows it. */
export function save(step: Step, entry: PodEntry): void {
  const pods = step.node.pods!;
  reclaimStaged(step, pods, entry, isDeletedOrExpired(entry, confirmedTime(pods, step.now)));
  countSpace(pods, entry);
  entry.isChanged = entry.storing !== 0;
  if (entry.isChanged) return;
  // Drop data that was still waiting to be written when the pod was deleted.
  if (mark('deletion-races-write', entry.metadata.deletion !== null && entry.wanted !== null))
    entry.wanted = entry.copy;
  const { pod, metadata, metadataSeq, wanted, copy } = entry;
  const writes: DiskWrite[] = [];
  if (entry.storedMetadataSeq !== metadataSeq)
    writes.push({ key: metadataKey(pod), record: recordOf({ podMetadata: metadata }) });
  // Erase a deleted pod's record even if no replica was loaded, because a corrupt one may remain on disk.
  const isErased = wanted === null && metadata.deletion !== null && writes.length > 0;
  if (isReplicaUnsaved(entry) || isErased) {
    writes.push({
      key: podKey(pod),
      record: wanted === null ? null : recordOf({ pod: { pod, copy: wanted, policy: metadata.policy } }),
    });
    if (isCorrupt(entry)) entry.corruption = CORRUPT_WRITING;
  }
  const isDroppingReplica = wanted === null && copy !== null && metadata.deletion === null;
  if (isDroppingReplica) saveCounters(step.node, entry, copy);
  if (isDroppingReplica || (metadata.deletion !== null && entry.counted.length > 0))
    writes.push(countersWriteOf(entry));
  writes.push(...stagedWritesOf(entry, step.now));
  entry.storingMetadataSeq = metadataSeq;
  entry.flyingPolicyVersion = versionOf(metadata);
  entry.writing = wanted;
  entry.flying.push(...entry.queued.splice(0));
  entry.storing = store(step, 'pods', writes);
  pods.index.noteStore(entry.storing, pod);
}

/** Returns the write that stores a pod's counters, or erases them if the pod is deleted. */
export function countersWriteOf({ pod, metadata, counted }: PodEntry): DiskWrite {
  const copy = { ...EMPTY_COPY, spent: counted };
  return {
    key: savedCountersKey(pod),
    record: metadata.deletion === null ? recordOf({ pod: { pod, copy } }) : null,
  };
}

/** Handles a completed write of a pod. Returns the tasks that were waiting for it, whether or not it succeeded. */
export function onEntryStored(step: Step, pods: PodHost, entry: PodEntry, isWritten: boolean): Task[] {
  entry.storing = 0;
  const had = entry.copy !== null;
  const isDeleted = entry.metadata.deletion !== null;
  const tasks = entry.flying.splice(0);
  if (entry.corruption === CORRUPT_WRITING) entry.corruption = isWritten ? NOT_CORRUPT : CORRUPT_KEPT;
  if (!isWritten) {
    // A replica that could not be written is dropped. Metadata still applies, and its write is retried.
    entry.wanted = isDeleted && entry.keys.length === 0 ? null : entry.copy;
    entry.isChanged = false;
    onStagedStored(step, pods, entry, false);
    countSpace(pods, entry);
    return [...tasks, ...entry.queued.splice(0)];
  }
  entry.storedMetadataSeq = Math.max(entry.storedMetadataSeq, entry.storingMetadataSeq);
  entry.storedPolicyVersion = entry.flyingPolicyVersion;
  if (entry.writing !== entry.copy) {
    entry.copy = entry.writing;
    entry.revision++;
    entry.print = fingerprintOf(step.node, entry.copy);
    entry.contents = contentsFingerprintOf(step.node, entry.copy);
    noteReplicaChanged(pods, entry);
  }
  onStagedStored(step, pods, entry, true);
  countSpace(pods, entry);
  const isLeft = isDeleted && !isClean(pods, entry);
  if (isLeft) dropReplica(step, pods, entry);
  noteStored(step, entry, had, isDeletedOrExpired(entry, step.now), tasks);
  if (entry.isChanged || entry.staged?.isChanged === true || (isLeft && isReplicaUnsaved(entry)))
    save(step, entry);
  return tasks;
}

/** Queues a task to run after the pod's next write. Returns false if the queue is full. */
export function queueTask(entry: PodEntry, task: Task): boolean {
  if (entry.queued.length >= MAX_QUEUED) return false;
  entry.queued.push(task);
  return true;
}

const MAX_QUEUED = 128;

export function replyTask(what: number, to: Peer, boot: number, n: number, revision: number): Task {
  return { what, key: 0, to, boot, n, revision };
}
