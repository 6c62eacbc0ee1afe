import type { Now } from '../../kernel/time.ts';
import type { Outbox } from '../../kernel/envelope.ts';
import { NOTE_POD_ASTRAY } from '../../schema/kinds.ts';
import type { Node } from '../node.ts';
import { noteWhy } from '../../base/send.ts';
import { entriesInOrder, type PodEntry } from '../base/state.ts';
import { because } from '../../wording/reason.ts';

/** Restarts repair when this host starts or cancels its departure, so that its pods move to other hosts (R5.1-3). */
export function movePods({ pods }: Node, now: Now): void {
  if (pods === null) return;
  pods.nextRepairUs = now.monoUs;
  pods.repairedTo = '';
}

function isHeld({ copy, wanted, keys, minting, destroying }: PodEntry): boolean {
  return copy !== null || wanted !== null || keys.length > 0 || minting !== 0 || destroying !== 0;
}

/** Returns true if no replica, key or pending operation is left on this host. */
export function hasHandedOver({ pods }: Node): boolean {
  if (pods === null) return true;
  if (pods.works.size > 0) return false;
  for (const entry of pods.entries.values()) if (isHeld(entry)) return false;
  return true;
}

/** Reports the pods that remain on a departing host because no other host could take them in time. */
export function noteStaying(node: Node, out: Outbox): string[] {
  if (node.pods === null) return [];
  const staying = entriesInOrder(node.pods).filter(isHeld);
  for (const { pod } of staying)
    noteWhy(node, out, NOTE_POD_ASTRAY, pod, node.self, because('handover-failed'));
  return staying.map(({ pod }) => pod);
}
