import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { DISK, KEYS } from '../kernel/peers.ts';
import type { DiskWrite } from '../schema/disk-records.ts';
import { SIGN, STORE } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { send } from './send.ts';

/** The parts of a node that have its disk store something, or KEYS sign it: the answer goes to whoever asked. */
export type Asker =
  | 'affiliation'
  | 'agents'
  | 'directory'
  | 'features'
  | 'known-hosts'
  | 'membership'
  | 'models'
  | 'pods';

/** Has the disk store all of it or nothing. Returns the number of the question. */
export function store(node: Node, out: Outbox, asker: Asker, writes: readonly DiskWrite[]): number {
  return noteAsker(node, asker, send(node, out, STORE, DISK, { writes }));
}

/** Has KEYS sign a hash with the key of the node. Returns the number of the question. */
export function sign(node: Node, out: Outbox, asker: Asker, hash: string): number {
  return noteAsker(node, asker, send(node, out, SIGN, KEYS, { hash }));
}

function noteAsker(node: Node, asker: Asker, n: number): number {
  node.askers ??= new Map();
  node.askers.set(n, asker);
  return n;
}

/** Who has asked what a device answers; null: nobody in this boot, or nobody who waits. A device answers once. */
export function takeAsker(node: Node, { n, originBoot }: Envelope): Asker | null {
  const asker = node.askers?.get(n);
  if (asker === undefined || originBoot !== node.bootCount) return null;
  node.askers!.delete(n);
  // An empty map would cost each of a million idle nodes 200 bytes.
  if (node.askers!.size === 0) node.askers = null;
  return asker;
}
