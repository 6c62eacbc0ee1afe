/** The handlers of the routes for revocation lists (R5.2-7). Each takes and returns JSON, and throws ClusterError. */
import { receiptShape } from '../../core/board/revocation-intake.ts';
import { jsonOf, revocationListShape } from '../../core/board/shapes.ts';
import { fromJson } from '../base/json-shape.ts';
import type { BoardReplica } from './board-replica.ts';
import type { Fields } from './operations.ts';
import { deliverRevocations } from './revocation-delivery.ts';

/** For any key: merges a partner's list, and confirms it once it is in force at this node and on its disk. */
export async function receiveRevocations(replica: BoardReplica, body: Fields, id: string): Promise<object> {
  const receipt = replica.partners.receiveRevocations(body, id);
  await replica.applyChanges();
  return { receipt };
}

/** For an operator or the node's owner: delivers a list from this node, and returns the partner's receipt. */
export async function relayRevocations(replica: BoardReplica, body: Fields): Promise<object> {
  const { board, live, sync } = replica;
  const list = fromJson(revocationListShape, body['list'], live.ids, 'list');
  await replica.applyChanges();
  const shared = sync.withAllMembers();
  try {
    return { receipt: jsonOf(receiptShape, await deliverRevocations(live.identity, board, list), live.ids) };
  } catch (error) {
    // The partner still serves, so the cluster's own bridges must have the revocations before the operator is answered.
    await shared;
    throw error;
  }
}
