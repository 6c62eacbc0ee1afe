/**
 * Applies the rulings and peering batches that operators resubmit (R6.1-14). A closed node holds those that give rights, as
 * it holds ledger entries, and applies them at the opening if their sender is still in office.
 */
import { MAX_BATCHES } from '../../core/board/shapes.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { RULE, TRUST_RESULT } from '../../core/rulings/rulings.ts';
import { isOperatorInOffice } from '../../core/trust/authority.ts';
import { because, explain, type Reason } from '../../core/wording/reason.ts';
import {
  mergeKeptBatch,
  nameOfTrustDocument,
  takesRights,
  type TrustDocument,
} from '../../core/board/trust-documents.ts';
import type { BoardReplica } from './board-replica.ts';

/** Returns the error, or '' if the node has applied the document or holds it. */
export async function resubmitTrust(
  replica: BoardReplica,
  sender: Peer,
  document: TrustDocument,
): Promise<Reason> {
  const { ids, driver } = replica.live;
  if (driver.node.config.isClosed !== true || takesRights(document)) return applyTrust(replica, document);
  const name = nameOfTrustDocument(ids, document);
  const own = replica.held.filter((one) => one.sender === sender);
  if (!own.some((one) => nameOfTrustDocument(ids, one.document) === name)) {
    if (own.length >= MAX_BATCHES) return because('board-full');
    replica.held = [...replica.held, { sender, document }];
  }
  // A repeat waits too, because the first write may be unfinished.
  await replica.store();
  return '';
}

/** Call this once the node is open. The documents stay held until they apply, and are tried only once. */
export async function releaseTrust(replica: BoardReplica): Promise<void> {
  const { held, live, log } = replica;
  try {
    for (const { sender, document } of held) {
      if (!isOperatorInOffice(live.driver.node.config, sender)) continue;
      const error = await applyTrust(replica, document);
      if (error !== '')
        log.info({ reason: explain(error) }, 'a resubmitted ruling or peering does not apply');
    }
  } finally {
    replica.held = replica.held.filter((one) => !held.includes(one));
  }
  await replica.store();
}

async function applyTrust(replica: BoardReplica, { ruling, batch }: TrustDocument): Promise<Reason> {
  const { board, live } = replica;
  if (ruling !== null) {
    const reply = await replica.console.order(RULE, { ruling });
    return reply?.kind === TRUST_RESULT ? reply.body.fault : because('waiting-for-disk');
  }
  const error = mergeKeptBatch(board, batch!, live.driver.node.self);
  if (error !== null) return error;
  await replica.applyChanges();
  // The other members accept an earlier term's ending only while they are closed.
  await replica.sync.withAllMembers();
  return '';
}
