import type { Now } from '../../kernel/time.ts';
import type { Node } from '../node.ts';
import { nextReceiptDot } from '../access/receipts.ts';
import { EMPTY_COPY, MAX_SPENT, type PodCopy, type SpentAtHost } from '../../schema/pod-records.ts';
import type { PodEntry } from '../state.ts';
import { nextDot, type Dot, type Vector } from '../../schema/pod-version.ts';

/**
 * What this host has counted of a pod: its own writes, receipts, and uses that it has given out. It outlasts the copy. A host that lets go
 * of a pod and takes it again would else give a new write the number of an old one, and whoever has seen the old one would drop the new
 * one unread (R6.1-6).
 */

/** Uses are counted under hashes, so no authorisation is called like these. */
const WRITES = 'writes';
const RECEIPTS = 'receipts';

/** The last count of this host. Where it has lost one it counts anew, in a later epoch than the node's. */
function lastCount({ self, epoch }: Node, { counted }: PodEntry, what: string): SpentAtHost {
  const none = { under: what, host: self, epoch, uses: 0 };
  return counted.reduce((last, one) => (one.under === what && one.epoch >= last.epoch ? one : last), none);
}

function above(dot: Dot, { uses }: SpentAtHost): Dot {
  return { ...dot, n: Math.max(dot.n, uses + 1) };
}

/** The number of the next write that this host takes. */
export function numberWrite(node: Node, entry: PodEntry, context: Vector): Dot {
  const last = lastCount(node, entry, WRITES);
  return above(nextDot(context, entry.wanted?.versions ?? [], node.self, last.epoch), last);
}

/** The number of the next receipt that this host writes. */
export function numberReceipt(node: Node, entry: PodEntry): Dot {
  const last = lastCount(node, entry, RECEIPTS);
  return above(nextReceiptDot(entry.wanted ?? EMPTY_COPY, node.self, last.epoch), last);
}

/** What a host begins with that takes a pod, or takes it again; null: nothing. */
export function baseOf({ wanted, counted }: PodEntry): PodCopy | null {
  const spent = counted.filter(({ under }) => under !== WRITES && under !== RECEIPTS);
  return wanted !== null || spent.length === 0 ? wanted : { ...EMPTY_COPY, spent };
}

/** The copy is about to go: what is to be known of it later. */
export function keepCounts(node: Node, entry: PodEntry, copy: PodCopy): void {
  const held = { ...entry, wanted: copy as PodEntry['copy'] };
  const own = [
    { under: WRITES, ...numberWrite(node, held, []) },
    { under: RECEIPTS, ...numberReceipt(node, held) },
  ].map(({ under, host, epoch, n }) => ({ under, host, epoch, uses: n - 1 }));
  const uses = copy.spent.filter(({ host }) => host === node.self);
  entry.counted = [...own, ...uses].slice(0, MAX_SPENT);
}

/** Nobody can tell any more how far this host has counted: it counts anew, in an epoch that it has never counted in. */
export function countAnew({ self, epoch }: Node, entry: PodEntry, now: Now): void {
  const later = Math.max(epoch + 1, Math.floor(now.wallUs / 1_000_000));
  entry.counted = [WRITES, RECEIPTS].map((under) => ({ under, host: self, epoch: later, uses: 0 }));
}
