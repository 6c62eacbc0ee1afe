import type { Node } from '../../feature/node.ts';
import { integer, peer, record, type Of } from '../../kernel/shape.ts';
import type { Now } from '../../kernel/time.ts';
import { hasLegalHold } from '../../pods/base/state.ts';
import { hasLease } from '../../pods/metadata/lease.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import { countSigners } from '../../trust/signatures.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { recordsOf } from '../ledger/accounts.ts';
import { documentId } from '../ledger/documents.ts';
import type { Measure } from '../ledger/measures.ts';
import { findOrderError } from '../ledger/notices.ts';
import { measuresOf } from '../ledger/standing.ts';
import { noticeLeftUs } from './timers.ts';

/** A pod, and the hash of the order under which it is to be erased. */
export const targetShape = record({ order: documentId, owner: peer, number: integer });
export type Target = Readonly<Of<typeof targetShape>>;

export function findOrder(node: Node, { order, owner }: Target): Measure<'order'> | undefined {
  return measuresOf(recordsOf(node), owner, 'order').find(({ name }) => name === order);
}

/** Returns why this pod host does not agree to an erasure, or null if it does. Call `watchClock` first. */
export function findObjection(node: Node, now: Now, target: Target): Reason | null {
  const { pure, config } = node;
  const { owner, number } = target;
  const pods = node.pods!;
  const records = recordsOf(node);
  const order = findOrder(node, target);
  if (order === undefined) return because('order-unknown');
  // The ledger also replicates documents of former operators.
  if (countSigners(pure, config.genesis, order.name, order.signatures) < config.genesis.threshold)
    return because('too-few-signers');
  const error = findOrderError(pure, records, order, now.wallUs);
  if (error !== null) return error;
  const notice = measuresOf(records, owner, 'notice').find(({ name }) => name === order.notice)!;
  if (noticeLeftUs(node, now, notice) > 0) return because('notice-running');
  if (pods.isQuarantined) return because('quarantined');
  if (!hasLease(node, pods, now)) return because('policy-unconfirmed');
  const metadata = pods.entries.get(podIdOf(pure, owner, number))?.metadata;
  if (!metadata?.policy) return because('unknown-pod');
  const isNamed =
    order.pod === null ? metadata.policy.terms.sinceWallUs <= order.wallUs : order.pod === number;
  if (!isNamed) return because('pod-not-ordered');
  return hasLegalHold(metadata) && !order.overridesHold ? because('order-omits-hold') : null;
}
