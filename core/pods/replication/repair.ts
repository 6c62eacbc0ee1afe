import { runningUs, type Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { KEYS_DESTROYED } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { confirmedTime } from '../metadata/absence.ts';
import { hasLease, lacksMetadata } from '../metadata/lease.ts';
import { isDeletedOrExpired, dropReplica, isUnsaved, save } from '../metadata/metadata.ts';
import { noteMisplaced, notePlacement } from '../base/notes.ts';
import { holdersFor, type PlacementHost } from '../base/placement.ts';
import { reclaimStaged } from '../base/staging.ts';
import {
  entriesInOrder,
  noteReplicaChanged,
  replicaRuleOf,
  hasLegalHold,
  type PodEntry,
  type PodHost,
  createReplicaPeer,
  isCorrupt,
  releaseReplica,
} from '../base/state.ts';
import { currentVersionsOf } from '../../schema/pod-version.ts';
import { proceedPulls } from './pulls.ts';
import { mayHaveEncryptedReplica, pushEntry } from './replication.ts';
import { mayDropReplica, releaseSurplus } from './surplus.ts';
import { recheckDamage } from './verification.ts';
import { hasLostDisk } from '../../majority/counting.ts';

/** A round acts on at most this many pods. It scans as many, or `MAX_SCANNED` after the hosts have changed. */
const MAX_PER_ROUND = 256;
const MAX_SCANNED = 2_048;

/** Repairs a batch of pods: replicates each to its intended holders, then erases it here if this host is not one. */
export function onRepairAlarm(step: Step, pods: PodHost): void {
  const { node, now, out } = step;
  if (now.monoUs < pods.nextRepairUs) return;
  const { podRepairUs, podPushUs } = node.config.parameters;
  const most = pods.hurriedPasses > 0 ? MAX_SCANNED : MAX_PER_ROUND;
  const next = entriesInOrder(pods, pods.repairedTo, most + 1);
  let scanned = 0;
  let acted = 0;
  for (; scanned < Math.min(most, next.length) && acted < MAX_PER_ROUND; scanned++) {
    const { count } = out;
    repair(step, pods, next[scanned]);
    if (out.count > count) acted++;
  }
  const isLast = scanned === next.length;
  pods.repairedTo = isLast ? '' : next[scanned - 1].pod;
  if (isLast && pods.hurriedPasses > 0) pods.hurriedPasses--;
  pods.nextRepairUs = now.monoUs + (isLast && pods.hurriedPasses === 0 ? podRepairUs : podPushUs);
  proceedPulls(step, pods);
}

function repair(step: Step, pods: PodHost, entry: PodEntry): void {
  const { node, now } = step;
  // Placement is most of the cost of a scan, so it is computed once for each pod.
  const holders = holdersFor(node, pods, entry, now);
  forgetFormerHolders(node, pods, entry, holders);
  reclaimStaged(step, pods, entry, isDeletedOrExpired(entry, confirmedTime(pods, now)));
  const isHeld = entry.wanted !== null || entry.keys.length > 0 || isCorrupt(entry);
  if (isHeld && shouldErase(node, pods, entry, now)) dropReplica(step, pods, entry);
  else if (isHeld) {
    if (!mayLackPolicies(node, pods, now)) dropSuperseded(entry);
    recheckDamage(step, pods, entry);
    pushEntry(step, pods, entry, holders);
    if (holders.every(({ peer }) => peer !== node.self)) releaseSurplus(step, pods, entry);
  }
  noteMisplaced(step, entry);
  if (entry.copy !== null && replicaRuleOf(entry) !== null) notePlacement(step, pods, entry, holders);
  // After the keys are destroyed, queued confirmations may be all that is left to do.
  const isAwaited = entry.queued.length > 0 && entry.destroying === 0;
  if ((isUnsaved(entry) || isAwaited) && entry.storing === 0) save(step, entry);
}

/** Returns true if the host may have missed or lost a legal hold, so that nothing may expire (R6.1-12, R6.2-2). */
function mayLackPolicies(node: Node, pods: PodHost, now: Now): boolean {
  return pods.isQuarantined || lacksMetadata(node, pods, now) || hasLostDisk(node, pods.majority, node.self);
}

/**
 * A deleted pod is erased at once. An expired one is erased when this host has a lease, because a newer policy may
 * extend retention (R6.1-5), or after waiting `podMoveUs` for one. Unconfirmed clock jumps do not count.
 */
function shouldErase(node: Node, pods: PodHost, entry: PodEntry, clock: Now): boolean {
  if (mayLackPolicies(node, pods, clock)) return entry.metadata.deletion !== null;
  const now = confirmedTime(pods, clock);
  if (!isDeletedOrExpired(entry, now)) return false;
  if (entry.metadata.deletion !== null || hasLease(node, pods, now)) return true;
  const { podMoveUs } = node.config.parameters;
  return (
    runningUs(now) >= pods.readyUs + podMoveUs &&
    isDeletedOrExpired(entry, { ...now, wallUs: now.wallUs - podMoveUs })
  );
}

/**
 * Former holders erase their replicas silently, so forget their confirmations in case they become holders again. A host
 * without a replica keeps their checksums, because a dead or demoted host may have the last one (R8.2-13).
 */
function forgetFormerHolders(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  holders: readonly PlacementHost[],
): void {
  if (entry.others.size === 0) return;
  if (pods.works.entries().some(({ pod }) => pod === entry.pod)) return;
  // A tombstone stays in memory permanently, and has no holders.
  if (entry.metadata.deletion !== null) entry.others.clear();
  if (replicaRuleOf(entry) === null) return;
  for (const [peer, { print, keys }] of entry.others) {
    if (holders.some((holder) => holder.peer === peer) || mayHaveEncryptedReplica(node, entry, peer))
      continue;
    if (entry.copy === null && print !== '') entry.others.set(peer, { ...createReplicaPeer(), print, keys });
    else entry.others.delete(peer);
  }
}

/** Drops overwritten versions after a legal hold ends. The caller stores the change. */
function dropSuperseded(entry: PodEntry): void {
  const { metadata, copy, wanted } = entry;
  if (copy === null || wanted !== copy || metadata.policy === null || hasLegalHold(metadata)) return;
  const versions = currentVersionsOf(copy.versions);
  if (versions.length < copy.versions.length) entry.wanted = { ...copy, versions };
}

/** Erases the replica after its keys are destroyed, unless the pod should now stay on this host. */
export function onKeysDestroyed(step: Step, pods: PodHost, envelope: Envelope<typeof KEYS_DESTROYED>): void {
  const { pod, isDone } = envelope.body;
  const entry = pods.entries.get(pod);
  if (entry === undefined || entry.destroying !== envelope.n) return;
  entry.destroying = 0;
  if (!isDone) return;
  entry.keys = [];
  noteReplicaChanged(pods, entry);
  // Data that arrived during key destruction may exist only here.
  const isSettled = entry.wanted === entry.copy;
  const isToGo =
    isDeletedOrExpired(entry, confirmedTime(pods, step.now)) ||
    (isSettled && mayDropReplica(step.node, pods, entry, step.now));
  if (!isToGo) return;
  releaseReplica(entry);
  save(step, entry);
}
