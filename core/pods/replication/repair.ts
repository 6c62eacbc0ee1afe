import type { Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import type { KeysDestroyed } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { confirmedTime } from '../metadata/absence.ts';
import { hasLease } from '../metadata/lease.ts';
import { isDeletedOrExpired, dropReplica, save } from '../metadata/metadata.ts';
import { noteMisplaced, notePlacement } from '../base/notes.ts';
import { holdersFor } from '../base/placement.ts';
import { entriesInOrder, replicaRuleOf, hasLegalHold, type PodEntry, type PodHost } from '../base/state.ts';
import { currentVersionsOf } from '../../schema/pod-version.ts';
import { RESEND_US, mayDropReplica, pushEntry } from './replication.ts';

const MAX_PER_ROUND = 256;

/** Repairs a batch of pods: replicates each to its intended holders, then erases it here if this host is not one. */
export function onRepairAlarm(step: Step, pods: PodHost): void {
  const { node, now } = step;
  if (now.monoUs < pods.nextRepairUs) return;
  const { podRepairUs, podPushUs } = node.config.parameters;
  const next = entriesInOrder(pods, pods.repairedTo, MAX_PER_ROUND + 1);
  const some = next.slice(0, MAX_PER_ROUND);
  const isLast = some.length === next.length;
  pods.repairedTo = isLast ? '' : some[some.length - 1].pod;
  pods.nextRepairUs = now.monoUs + (isLast ? podRepairUs : podPushUs);

  for (const entry of some) {
    forgetFormerHolders(node, pods, entry, now);
    const isHeld = entry.wanted !== null || entry.keys.length > 0;
    if (isHeld && shouldErase(node, pods, entry, now)) dropReplica(step, pods, entry);
    else if (
      entry.wanted === entry.copy &&
      isHeld &&
      // A departing host always reconfirms, because the other holders may have started to leave too.
      ((isDeparting(node) && entry.copy !== null) || mayDropReplica(node, pods, entry, now))
    )
      reconfirmHolders(step, pods, entry);
    else {
      if (!pods.isQuarantined) dropSuperseded(entry);
      pushEntry(step, pods, entry);
    }
    const rule = replicaRuleOf(entry);
    noteMisplaced(step, entry);
    if (entry.copy !== null && rule !== null)
      notePlacement(step, pods, entry, holdersFor(node, pods, entry, now));
    const isUnsaved = entry.wanted !== entry.copy || entry.storedLawSeq !== entry.lawSeq;
    // After the keys are destroyed, queued confirmations may be all that is left to do.
    const isAwaited = entry.queued.length > 0 && entry.destroying === 0;
    if ((isUnsaved || isAwaited) && entry.storing === 0) save(step, entry);
  }
}

/**
 * A deleted pod is erased at once. An expired one is erased when this host has a lease, because a newer policy may
 * extend retention (R6.1-5), or after waiting `podMoveUs` for one. Unconfirmed clock jumps do not count. Nothing
 * expires in quarantine, where the host may have missed a legal hold (R6.2-2).
 */
function shouldErase(node: Node, pods: PodHost, entry: PodEntry, clock: Now): boolean {
  if (pods.isQuarantined) return entry.law.deletion !== null;
  const now = confirmedTime(pods, clock);
  if (!isDeletedOrExpired(entry, now)) return false;
  if (entry.law.deletion !== null || hasLease(node, pods, now)) return true;
  const { podMoveUs } = node.config.parameters;
  return (
    now.monoUs >= pods.readyUs + podMoveUs &&
    isDeletedOrExpired(entry, { ...now, wallUs: now.wallUs - podMoveUs })
  );
}

/** Requests fresh confirmations before this replica is erased. A holder may since have lost its disk or left. */
function reconfirmHolders(step: Step, pods: PodHost, entry: PodEntry): void {
  if (entry.copy === null) {
    dropReplica(step, pods, entry);
    return;
  }
  // Never move the last-sent time forward, or the rare retry to a host that is not accepting the pod would never be
  // due.
  const agoUs = Math.max(0, step.now.monoUs - RESEND_US);
  for (const [peer, other] of entry.others)
    entry.others.set(peer, { ...other, toldUs: Math.min(other.toldUs, agoUs) });
  // A new revision invalidates confirmations that are still in flight.
  entry.revision++;
  pushEntry(step, pods, entry);
}

/** Former holders erase their replicas silently, so forget their confirmations in case they become holders again. */
function forgetFormerHolders(node: Node, pods: PodHost, entry: PodEntry, now: Now): void {
  if (replicaRuleOf(entry) === null || entry.others.size === 0) return;
  if (pods.works.entries().some(({ pod }) => pod === entry.pod)) return;
  const holders = holdersFor(node, pods, entry, now);
  for (const peer of [...entry.others.keys()])
    if (!holders.some((holder) => holder.peer === peer)) entry.others.delete(peer);
}

/** Drops overwritten versions after a legal hold ends. The caller stores the change. */
function dropSuperseded(entry: PodEntry): void {
  const { law, copy, wanted } = entry;
  if (copy === null || wanted !== copy || hasLegalHold(law)) return;
  const versions = currentVersionsOf(copy.versions);
  if (versions.length < copy.versions.length) entry.wanted = { ...copy, versions };
}

/** Erases the replica after its keys are destroyed, unless the pod should now stay on this host. */
export function onKeysDestroyed(step: Step, pods: PodHost, envelope: Envelope): void {
  const { pod, isDone } = envelope.body as KeysDestroyed;
  const entry = pods.entries.get(pod);
  if (entry === undefined || entry.destroying !== envelope.n) return;
  entry.destroying = 0;
  if (!isDone) return;
  entry.keys = [];
  // Data that arrived during key destruction may exist only here.
  const isSettled = entry.wanted === entry.copy;
  const isToGo =
    isDeletedOrExpired(entry, confirmedTime(pods, step.now)) ||
    (isSettled && mayDropReplica(step.node, pods, entry, step.now));
  if (!isToGo) return;
  entry.wanted = null;
  save(step, entry);
}
