import type { Now } from '../../kernel/time.ts';
import type { Envelope, Outbox } from '../../kernel/envelope.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import type { KeysDestroyed } from '../../schema/kinds.ts';
import type { Node } from '../node.ts';
import { confirmedTime } from '../metadata/absence.ts';
import { hasLease } from '../metadata/lease.ts';
import { isOver, letGo, save } from '../metadata/metadata.ts';
import { noteAstray, notePlacement } from '../notes.ts';
import { holdersFor } from './placement.ts';
import { entriesInOrder, holdersRuleOf, isHeld, type PodEntry, type PodHost } from '../state.ts';
import { lastOf } from '../../schema/pod-version.ts';
import { AGAIN_US, isToLetGo, pushEntry } from './replication.ts';

/** Pods that are looked after at once. */
const MAX_A_ROUND = 256;

/** Repairs every pod: first brings it to hosts that should hold it, then erases it here if this host should not. */
export function onRepairAlarm(node: Node, pods: PodHost, now: Now, out: Outbox): void {
  if (now.monoUs < pods.nextRepairUs) return;
  const { podRepairUs, podPushUs } = node.config.parameters;
  const next = entriesInOrder(pods, pods.repairedTo, MAX_A_ROUND + 1);
  const some = next.slice(0, MAX_A_ROUND);
  const isLast = some.length === next.length;
  pods.repairedTo = isLast ? '' : some[some.length - 1].pod;
  pods.nextRepairUs = now.monoUs + (isLast ? podRepairUs : podPushUs);
  for (const entry of some) {
    forgetFormerHolders(node, pods, entry, now);
    const isHeld = entry.wanted !== null || entry.keys.length > 0;
    if (isHeld && isToErase(node, pods, entry, now)) letGo(node, pods, entry, out);
    else if (
      entry.wanted === entry.copy &&
      isHeld &&
      // What others have confirmed before they were told to leave as well must not count.
      ((isDeparting(node) && entry.copy !== null) || isToLetGo(node, pods, entry, now))
    )
      partWith(node, pods, entry, now, out);
    else {
      if (!pods.isQuarantined) dropSuperseded(entry);
      pushEntry(node, pods, entry, now, out);
    }
    const rule = holdersRuleOf(entry);
    noteAstray(node, entry, now, out);
    if (entry.copy !== null && rule !== null)
      notePlacement(node, pods, entry, holdersFor(node, pods, entry, now), now, out);
    const isUnsaved = entry.wanted !== entry.copy || entry.storedLawSeq !== entry.lawSeq;
    // When the keys are destroyed, only the answer to those who waited for that may be left to do.
    const isAwaited = entry.queued.length > 0 && entry.destroying === 0;
    if ((isUnsaved || isAwaited) && entry.storing === 0) save(node, entry, out);
  }
}

/**
 * A deleted pod goes at once. An expired one goes when this host has a lease, since a later policy may keep it longer
 * (R6.1-5); a host that gets none waits `podMoveUs` for one. Unconfirmed clock jumps do not count, and nothing expires in
 * quarantine, where the host may have missed a legal hold (R6.2-2).
 */
function isToErase(node: Node, pods: PodHost, entry: PodEntry, clock: Now): boolean {
  if (pods.isQuarantined) return entry.law.deletion !== null;
  const now = confirmedTime(pods, clock);
  if (!isOver(entry, now)) return false;
  if (entry.law.deletion !== null || hasLease(node, pods, now)) return true;
  const { podMoveUs } = node.config.parameters;
  return now.monoUs >= pods.readyUs + podMoveUs && isOver(entry, { ...now, wallUs: now.wallUs - podMoveUs });
}

/**
 * Erases the copy here only after the other holders have just confirmed theirs. An earlier confirmation may be out of
 * date: since then one may have lost its disk, or have left.
 */
function partWith(node: Node, pods: PodHost, entry: PodEntry, now: Now, out: Outbox): void {
  if (entry.copy === null) {
    letGo(node, pods, entry, out);
    return;
  }
  // Never to a later time: one that takes nothing is asked seldom, and its turn would never come.
  const agoUs = Math.max(0, now.monoUs - AGAIN_US);
  for (const [peer, other] of entry.others)
    entry.others.set(peer, { ...other, toldUs: Math.min(other.toldUs, agoUs) });
  // Confirmations that are still under way were given before this, and do not count.
  entry.revision++;
  pushEntry(node, pods, entry, now, out);
}

/**
 * Hosts that should no longer hold a pod erase it without a word. Forget what they had, so that they are asked if they
 * should hold it again.
 */
function forgetFormerHolders(node: Node, pods: PodHost, entry: PodEntry, now: Now): void {
  if (holdersRuleOf(entry) === null || entry.others.size === 0) return;
  if (pods.works.entries().some(({ pod }) => pod === entry.pod)) return;
  const holders = holdersFor(node, pods, entry, now);
  for (const peer of [...entry.others.keys()])
    if (!holders.some((holder) => holder.peer === peer)) entry.others.delete(peer);
}

/** A legal hold is over: what was written over goes, with the STORE that the caller sees to. */
function dropSuperseded(entry: PodEntry): void {
  const { law, copy, wanted } = entry;
  if (copy === null || wanted !== copy || isHeld(law)) return;
  const versions = lastOf(copy.versions);
  if (versions.length < copy.versions.length) entry.wanted = { ...copy, versions };
}

/**
 * The keys of a pod are destroyed, so what is left of it here is unreadable. Erase it, unless the pod is to stay after
 * all.
 */
export function onKeysDestroyed(node: Node, pods: PodHost, now: Now, out: Outbox, envelope: Envelope): void {
  const { pod, isDone } = envelope.body as KeysDestroyed;
  const entry = pods.entries.get(pod);
  if (entry === undefined || entry.destroying !== envelope.n) return;
  entry.destroying = 0;
  if (!isDone) return;
  entry.keys = [];
  // What has come since the keys were to go nobody else may have yet.
  const isSettled = entry.wanted === entry.copy;
  const isToGo = isOver(entry, confirmedTime(pods, now)) || (isSettled && isToLetGo(node, pods, entry, now));
  if (!isToGo) return;
  entry.wanted = null;
  save(node, entry, out);
}
