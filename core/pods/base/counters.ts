import type { Now } from '../../kernel/time.ts';
import type { Node } from '../node.ts';
import { nextReceiptDot } from './receipts.ts';
import { EMPTY_COPY, MAX_USE_COUNTERS, type PodCopy, type HostUseCounter } from '../../schema/pod-records.ts';
import type { PodEntry } from './state.ts';
import { nextDot, type Dot, type Vector } from '../../schema/pod-version.ts';

/**
 * This host's counters of a pod's writes, receipts and uses. They outlive the replica. Otherwise a host that drops a
 * pod and later takes it again would reuse a version number, and others would discard the new write (R6.1-6).
 */

/** Counter keys. They cannot collide with use counters, whose keys are hashes. */
const WRITES = 'writes';
const RECEIPTS = 'receipts';

/** Returns this host's latest counter. If the counters were lost and restarted, its epoch is later than the node's. */
function lastCount({ self, epoch }: Node, { counted }: PodEntry, what: string): HostUseCounter {
  const none = { under: what, host: self, epoch, uses: 0 };
  return counted.reduce((last, one) => (one.under === what && one.epoch >= last.epoch ? one : last), none);
}

function above(dot: Dot, { uses }: HostUseCounter): Dot {
  return { ...dot, n: Math.max(dot.n, uses + 1) };
}

export function allocateWriteDot(node: Node, entry: PodEntry, context: Vector): Dot {
  const last = lastCount(node, entry, WRITES);
  return above(nextDot(context, entry.wanted?.versions ?? [], node.self, last.epoch), last);
}

export function allocateReceiptDot(node: Node, entry: PodEntry): Dot {
  const last = lastCount(node, entry, RECEIPTS);
  return above(nextReceiptDot(entry.wanted ?? EMPTY_COPY, node.self, last.epoch), last);
}

/** Returns the base for a merge: the current replica, or else the saved use counters, or else null. */
export function mergeBaseOf({ wanted, counted }: PodEntry): PodCopy | null {
  const spent = counted.filter(({ under }) => under !== WRITES && under !== RECEIPTS);
  return wanted !== null || spent.length === 0 ? wanted : { ...EMPTY_COPY, spent };
}

export function saveCounters(node: Node, entry: PodEntry, copy: PodCopy): void {
  const held = { ...entry, wanted: copy as PodEntry['copy'] };
  const own = [
    { under: WRITES, ...allocateWriteDot(node, held, []) },
    { under: RECEIPTS, ...allocateReceiptDot(node, held) },
  ].map(({ under, host, epoch, n }) => ({ under, host, epoch, uses: n - 1 }));
  const uses = copy.spent.filter(({ host }) => host === node.self);
  entry.counted = [...own, ...uses].slice(0, MAX_USE_COUNTERS);
}

/** Restarts lost counters in an unused epoch. */
export function resetCounters({ self, epoch }: Node, entry: PodEntry, now: Now): void {
  const later = Math.max(epoch + 1, Math.floor(now.wallUs / 1_000_000));
  entry.counted = [WRITES, RECEIPTS].map((under) => ({ under, host: self, epoch: later, uses: 0 }));
}
