import { check } from '../kernel/check.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { DISK, KEYS } from '../kernel/peers.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import type { DiskWrite } from '../schema/disk-records.ts';
import { SIGN, STORE } from '../schema/kinds.ts';
import { because, type Reason } from '../wording/reason.ts';
import type { Node, Step } from './node.ts';
import { send } from './send.ts';

/** A subsystem that calls the disk or the KEYS device. The device's reply is routed back to that subsystem. */
export type DeviceCaller =
  | 'affiliation'
  | 'agents'
  | 'directory'
  | 'features'
  | 'known-hosts'
  | 'membership'
  | 'models'
  | 'pods';

/** Asks the disk to apply the writes atomically. Returns the sequence number of the call. */
export function store(step: Step, asker: DeviceCaller, writes: readonly DiskWrite[]): number {
  const n = send(step, STORE, DISK, { writes });
  (step.node.storingSinceUs ??= new Map()).set(n, step.now.monoUs);
  return recordDeviceCaller(step.node, asker, n);
}

/** Returns true if a write has been unanswered for `limitUs`. With `caller`, only that subsystem's writes count. */
export function isDiskStalled(node: Node, now: Now, limitUs: number, caller?: DeviceCaller): boolean {
  for (const [n, sinceUs] of node.storingSinceUs ?? []) {
    if (now.monoUs - sinceUs < limitUs) return false;
    if (caller === undefined || node.askers!.get(n) === caller) return true;
  }
  return false;
}

/** Below this delay of an answer, waiting is better than a refusal, because there may be no other node. */
const RECORD_WAIT_US = 5 * SECOND_US;

/**
 * Returns why new requests must go to another node until the disk responds (R3-9), or null. It is for roles that hold an
 * answer until `caller` has stored its record: a gateway's usage record, or an agent's checkpoint.
 */
export function stallReasonOf(node: Node, now: Now, caller: DeviceCaller): Reason | null {
  return isDiskStalled(node, now, RECORD_WAIT_US, caller) ? because('disk-stalled') : null;
}

/** Asks the KEYS device to sign a hash with the node's key. Returns the sequence number of the call. */
export function sign(step: Step, asker: DeviceCaller, hash: string): number {
  return recordDeviceCaller(step.node, asker, send(step, SIGN, KEYS, { hash }));
}

function recordDeviceCaller(node: Node, asker: DeviceCaller, n: number): number {
  node.askers ??= new Map();
  check?.('state-consistent', !node.askers.has(n), 'two pending device calls have the same number');
  node.askers.set(n, asker);
  return n;
}

/** Removes and returns the subsystem that awaits this device reply. Null if the call is unknown or predates this boot. */
export function takeDeviceCaller(node: Node, { n, originBoot }: Envelope): DeviceCaller | null {
  const asker = node.askers?.get(n);
  if (asker === undefined || originBoot !== node.bootCount) return null;
  node.askers!.delete(n);
  // An empty map would cost each of a million idle nodes 200 bytes.
  if (node.askers!.size === 0) node.askers = null;
  node.storingSinceUs?.delete(n);
  if (node.storingSinceUs?.size === 0) node.storingSinceUs = null;
  return asker;
}
