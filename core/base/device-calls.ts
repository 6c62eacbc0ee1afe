import { check } from '../kernel/check.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { DISK, KEYS } from '../kernel/peers.ts';
import type { DiskWrite } from '../schema/disk-records.ts';
import { SIGN, STORE } from '../schema/kinds.ts';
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
  return recordDeviceCaller(step.node, asker, send(step, STORE, DISK, { writes }));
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
  return asker;
}
