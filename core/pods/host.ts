import { store } from '../base/device-calls.ts';
import type { BodyFor, Kind } from '../kernel/payload.ts';
import { DISK } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { MAX_DISK_WRITES, recordOf, type DiskRecord, type DiskWrite } from '../schema/disk-records.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { reconcile, recordIntervalUs, watchClock } from './metadata/absence.ts';
import { onRepairAlarm } from './replication/repair.ts';
import { diskError } from './base/errors.ts';
import { startKeys } from './access/keys.ts';
import { addKnownHosts, onRenewAlarm, renewLeases, scheduleReady, lacksMetadata } from './metadata/lease.ts';
import {
  isClean,
  learnMetadata,
  NO_CONSENT_LOG,
  onEntryStored,
  countersWriteOf,
  queueTask,
  save,
  replyTask,
} from './metadata/metadata.ts';
import { removalsOf, watchOwnRemoval } from './metadata/removals.ts';
import { resetCounters } from './base/counters.ts';
import {
  ABSENCE_KEY,
  KNOWN_HOSTS_KEY,
  KEPT,
  metadataKey,
  savedCountersKey,
  podKey,
  UNABLE,
} from '../schema/pod-records.ts';
import { DELETING } from './base/request-state.ts';
import {
  createEntry,
  CONTINUE_OPERATION,
  MAX_CORRUPT,
  noteReplicaChanged,
  ACK_REPLICA,
  ACK_METADATA,
  type PodEntry,
  type PodHost,
  type Task,
  CORRUPT_KEPT,
} from './base/state.ts';
import { confirmationOf, finishMetadata, onCertificateSigned } from './operations/confirmations.ts';
import { refuseOperation } from './operations/operations.ts';
import { onOperationsAlarm } from './operations/alarms.ts';
import { proceedOperation } from './operations/progress.ts';
import { contentsFingerprintOf, fingerprintOf } from './base/checksums.ts';
import { countSpace } from './base/space.ts';
import { restoreStaged } from './base/staging.ts';
import { proceedPulls } from './replication/pulls.ts';
import { answerOffer } from './replication/replies.ts';
import { nextScrubUs, onScrubAlarm, startScrub } from './replication/verification.ts';
import { stagedKey } from '../schema/pod-chunks.ts';
import { send } from '../base/send.ts';
import { reconfigurePodHosts, startPodMajority } from './metadata/majority.ts';
import { beginSetWrite, isSetStored, onSetStored, restoreMajority } from '../majority/state.ts';

/**
 * Pods hold people's data. Pod hosts replicate a pod only where its owner's policy allows.
 *
 * - client/ runs on gateways: it routes requests to hosts, and encrypts and decrypts contents.
 * - operations/ runs each request on a host until it is durable.
 * - metadata/ spreads policies, consent logs and tombstones to every host, under leases.
 * - replication/ transfers, verifies and repairs replicas (`copy` in the code).
 * - access/ authorises reads, writes and exports, and manages encryption keys.
 * - base/ has the host's state, and the rules that place and merge replicas and receipts.
 *
 * `messages.ts` declares the messages. This file handles a pod host's start, disk events and timers.
 */

export function restorePods(node: Node, pods: PodHost, key: string, record: DiskRecord): void {
  if (record.knownHosts !== null) {
    addKnownHosts(node, pods, record.knownHosts.hosts);
    pods.seenWallUs = record.knownHosts.seenWallUs;
    pods.areHostsStored = true;
    if (record.knownHosts.majority) restoreMajority(node, pods.majority, record.knownHosts.majority);
    const removals = record.knownHosts.removals ?? null;
    if (removals !== null) Object.assign(removalsOf(pods), removals, { retired: [...removals.retired] });
  }
  if (record.podAbsence !== null) {
    pods.isQuarantined = record.podAbsence.isQuarantined;
    pods.unconfirmedUs = record.podAbsence.unconfirmedUs;
  }
  if (record.podMetadata !== null) {
    const metadata = record.podMetadata as PodEntry['metadata'];
    const entry = pods.entries.get(metadata.pod) ?? createEntry(pods, metadata);
    entry.metadata = metadata;
    entry.storedMetadataSeq = entry.metadataSeq;
  }
  if (record.podStaged !== null) restoreStaged(entryOf(pods, record.podStaged.pod), record.podStaged.damaged);
  if (record.pod !== null) {
    const { pod, copy } = record.pod;
    const entry = entryOf(pods, pod);
    if (key === savedCountersKey(pod)) {
      entry.counted = [...copy.spent];
      return;
    }
    entry.copy = entry.wanted = entry.writing = copy as PodEntry['copy'];
    entry.storedPolicyVersion = record.pod.policy?.terms.version ?? 0;
    entry.revision = 1;
    entry.print = fingerprintOf(node, entry.copy);
    entry.contents = contentsFingerprintOf(node, entry.copy);
    noteReplicaChanged(pods, entry);
  }
}

/** Returns a pod's entry. If its metadata was lost, the replica stays untouched until other hosts resend it. */
function entryOf(pods: PodHost, pod: string): PodEntry {
  const known = pods.entries.get(pod);
  if (known !== undefined) return known;
  const entry = createEntry(pods, { pod, policy: null, deletion: null, consentLog: NO_CONSENT_LOG });
  entry.storedMetadataSeq = entry.metadataSeq;
  return entry;
}

/** Notes unreadable records. A replica's record stays on disk, because its chunks may be the last ones (R6.1-12). */
export function noteCorrupt(pods: PodHost, keys: readonly string[]): void {
  if (keys.some((key) => key.startsWith(metadataKey('')))) pods.majority.hasLostRecords = true;
  // The unreadable record may have said that this host is in quarantine.
  if (keys.includes(ABSENCE_KEY)) {
    pods.isQuarantined = true;
    pods.unconfirmedUs = 0;
  }
  for (const key of keys) {
    if (key.startsWith(stagedKey(''))) restoreStaged(entryOf(pods, key.slice(stagedKey('').length)), []);
    const prefix = [podKey(''), savedCountersKey('')].find((start) => key.startsWith(start));
    const pod = key.slice(prefix?.length);
    if (key === podKey(pod)) {
      const entry = entryOf(pods, pod);
      entry.corruption = CORRUPT_KEPT;
      entry.revision = 1;
    }
    if (prefix !== undefined && !pods.rotten.includes(pod) && pods.rotten.length < MAX_CORRUPT)
      pods.rotten.push(pod);
  }
}

export function startPods(step: Step, pods: PodHost): void {
  const { node, now } = step;
  const { podRepairUs, podLeaseUs } = node.config.parameters;
  watchClock(step, pods);
  for (const entry of pods.entries.values()) {
    // A restarted host does not know what data it served before, so assume that every pod is in use for one lease
    // period.
    entry.inUseUntilUs = now.monoUs + podLeaseUs;
    countSpace(pods, entry);
  }
  startScrub(step, pods);
  startKeys(step);
  restartLostCounters(step, pods);
  scheduleReady(node, pods, now);
  startPodMajority(step, pods);
  storeKnownHosts(step, pods);
  pods.nextRenewUs = now.monoUs;
  pods.nextRepairUs = now.monoUs + podRepairUs;
  pods.nextPushUs = now.monoUs;
}

/** Restarts this host's counters in a new epoch, for the pods with unreadable records. */
function restartLostCounters(step: Step, pods: PodHost): void {
  const writes = pods.rotten.map((pod) => {
    const entry = entryOf(pods, pod);
    resetCounters(step.node, entry, step.now);
    return countersWriteOf(entry);
  });
  for (let i = 0; i < writes.length; i += MAX_DISK_WRITES) {
    const some = { writes: writes.slice(i, i + MAX_DISK_WRITES) };
    send(step, kinds.STORE, DISK, some);
  }
  pods.rotten = [];
}

/** Handles metadata from another host, and confirms it only once it is on disk. */
export function onPodMetadata(
  step: Step,
  pods: PodHost,
  envelope: Envelope<typeof kinds.POD_METADATA>,
): void {
  const { metadata, seq } = envelope.body;
  const entry = learnMetadata(step, pods, metadata);
  if (entry === null) return;
  const isStored = entry.storing === 0 && entry.storedMetadataSeq === entry.metadataSeq;
  const isDone =
    isStored && entry.wanted === entry.copy && (entry.metadata.deletion === null || isClean(pods, entry));
  const task = replyTask(ACK_METADATA, envelope.from, envelope.originBoot, envelope.n, seq);
  if (isDone) runTask(step, pods, entry, task, DISK_FINE);
  else if (queueTask(entry, task) && entry.destroying === 0) save(step, entry);
}

export function onPodStored(step: Step, n: number, condition: number): void {
  const pods = step.node.pods!;
  const isWritten = condition === DISK_FINE;
  watchClock(step, pods);
  if (n === pods.knownHostsWrite) {
    pods.knownHostsWrite = 0;
    pods.areHostsStored = isWritten && pods.knownHostsInWrite === pods.knownHosts.length;
    if (!isWritten) return;
    onSetStored(pods.majority);
    advanceMajority(step, pods);
    return;
  }
  const entry = pods.entries.get(pods.index.takeStored(n) ?? '');
  if (entry === undefined) return;
  const pull = pods.pulls.get(entry.pod);
  if (!isWritten && pull !== undefined)
    answerOffer(step, { source: pull.source, pod: entry.pod, revision: pull.replica.revision }, UNABLE);
  for (const task of onEntryStored(step, pods, entry, isWritten)) runTask(step, pods, entry, task, condition);
  if (isWritten && entry.metadata.deletion !== null) finishDeletions(step, pods, entry);
  proceedPulls(step, pods);
}

/** Continues the local and remote deletions that were waiting for this host to erase the pod. */
function finishDeletions(step: Step, pods: PodHost, entry: PodEntry): void {
  if (entry.storing === 0 && isClean(pods, entry))
    for (const task of entry.queued.splice(0)) runTask(step, pods, entry, task, DISK_FINE);
  for (const operation of pods.works.entries())
    if (operation.pod === entry.pod && operation.what === DELETING)
      finishMetadata(step, pods, operation, entry);
}

/** Handles a signed deletion certificate. Returns false if no operation is waiting for it. */
export function onPodSigned(step: Step, n: number, signature: string): boolean {
  return onCertificateSigned(step, step.node.pods!, n, signature);
}

function runTask(step: Step, pods: PodHost, entry: PodEntry, task: Task, condition: number): void {
  if (task.what === CONTINUE_OPERATION) {
    const operation = pods.works.entries().find(({ key }) => key === task.key);
    if (operation === undefined) return;
    if (condition === DISK_FINE) proceedOperation(step, pods, operation);
    else refuseOperation(step, pods, operation, diskError(condition));
    return;
  }
  const isWritten = condition === DISK_FINE;
  if (task.what === ACK_REPLICA) {
    if (isWritten && (entry.copy === null || entry.metadata.deletion !== null)) return;
    const { pod, keys } = entry;
    const body = {
      pod,
      revision: task.revision,
      keeping: isWritten ? KEPT : UNABLE,
      keys: [...keys],
      metadata: null,
      isVerified: null,
    };
    sendTaskReply(step, task, kinds.POD_KEPT, body);
    return;
  }
  // The other host resends metadata that was not confirmed.
  if (!isWritten) return;
  if (entry.storedMetadataSeq < entry.metadataSeq) {
    // A confirmation covers all metadata known here, so newer metadata must be on disk first.
    if (queueTask(entry, task)) save(step, entry);
  } else if (entry.metadata.deletion !== null && !isClean(pods, entry)) {
    // Confirm a deletion only after the keys and the replica are gone.
    queueTask(entry, task);
  } else
    sendTaskReply(
      step,
      task,
      kinds.POD_METADATA_STORED,
      confirmationOf(pods, entry, task.revision, step.now),
    );
}

function sendTaskReply<K extends Kind>(
  { node, out }: Step,
  { to, boot, n }: Task,
  kind: K,
  body: BodyFor<K>,
): void {
  out.send(kind, node.self, to, to, boot, n, 0, body);
}

/** Stores the list of known pod hosts. A host must be on this list before it is sent a replica. */
function storeKnownHosts(step: Step, pods: PodHost): void {
  const { node, now } = step;
  if (pods.knownHostsWrite !== 0) return;
  pods.knownHostsInWrite = pods.knownHosts.length;
  pods.seenWallUs = now.wallUs;
  const { removals } = pods;
  const knownHosts = {
    hosts: [...pods.knownHosts],
    seenWallUs: lacksMetadata(node, pods, now) ? 0 : now.wallUs,
    removals: removals === null ? null : { retired: [...removals.retired], ownWallUs: removals.ownWallUs },
    majority: beginSetWrite(pods.majority),
  };
  const writes: DiskWrite[] = [{ key: KNOWN_HOSTS_KEY, record: recordOf({ knownHosts }) }];
  const { isQuarantined, unconfirmedUs } = pods;
  // One STORE writes both the new time and the unconfirmed clock gap, so a crash cannot lose the evidence of the gap.
  if (unconfirmedUs !== null) {
    const isOpen = isQuarantined || unconfirmedUs > 0;
    const record = isOpen ? recordOf({ podAbsence: { isQuarantined, unconfirmedUs } }) : null;
    writes.push({ key: ABSENCE_KEY, record });
  }
  pods.knownHostsWrite = store(step, 'pods', writes);
}

/** Advances any change of the set of hosts, stores it, and tells the other hosts. */
export function advanceMajority(step: Step, pods: PodHost): void {
  reconfigurePodHosts(step, pods);
  if (!isSetStored(pods.majority)) storeKnownHosts(step, pods);
  if (pods.majority.hasNews) renewLeases(step, pods.peerHosts, true);
}

export function onPodHostAlarm(step: Step, pods: PodHost): void {
  watchClock(step, pods);
  watchOwnRemoval(step, pods);
  const isRenewing = step.now.monoUs >= pods.nextRenewUs;
  onRenewAlarm(step, pods);
  if (isRenewing) advanceMajority(step, pods);
  reconcile(step, pods);
  const isTimeOld = step.now.wallUs - pods.seenWallUs > recordIntervalUs(step.node);
  if (!pods.areHostsStored || isTimeOld) storeKnownHosts(step, pods);
  onOperationsAlarm(step, pods);
  onRepairAlarm(step, pods);
  if (step.now.monoUs >= pods.nextPullUs) proceedPulls(step, pods);
  onScrubAlarm(step, pods);
}

export function nextPodHostUs(pods: PodHost): number {
  const { nextRenewUs, nextRepairUs, nextPushUs, nextPullUs, works } = pods;
  const pushUs = works.size === 0 ? NEVER_US : nextPushUs;
  return Math.min(nextRenewUs, nextRepairUs, pushUs, nextPullUs, nextScrubUs(pods), works.deadlines.nextUs);
}
