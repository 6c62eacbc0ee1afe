/** Sends a revocation list to a partner's bridges, for a member or an operator (R5.2-7). */
import {
  deliveryShape,
  isConfirmed,
  receiptShape,
  type Receipt,
} from '../../core/board/revocation-intake.ts';
import { ClusterError, jsonOf, type RevocationList } from '../../core/board/shapes.ts';
import { knownBridgesOf } from '../../core/board/standing.ts';
import type { Identity } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import type { LiveBoard } from './live-board.ts';
import { callPeer } from './peer-calls.ts';

/** Calls all the partner's bridges, and returns the first confirmation. Throws ClusterError if none confirms. */
export function deliverRevocations(
  identity: Identity,
  board: LiveBoard,
  list: RevocationList,
): Promise<Receipt> {
  const { ids, grants, partners } = board;
  const partner = partners.get(list.to);
  if (list.from !== board.genesis || partner === undefined)
    throw new ClusterError('this revocation list is not for a partner of this cluster');
  const certificate = grants.get(ids.peerOf(identity.id))?.certificate ?? null;
  const body = jsonOf(deliveryShape, { list, certificate }, ids) as object;
  return firstOf(
    knownBridgesOf(partner).map(async ({ peer, address }) =>
      readReceipt(
        board,
        list,
        await callPeer(identity, { id: ids.idOf(peer), address }, 'revocations', body),
      ),
    ),
  );
}

/** Returns the receipt in a reply. Throws unless it confirms the list. */
export function readReceipt(board: LiveBoard, list: RevocationList, reply: Record<string, unknown>): Receipt {
  const receipt = fromJson(receiptShape, reply['receipt'], board.ids.forStrangers, 'receipt');
  if (isConfirmed(board, list, receipt)) return receipt;
  throw new ClusterError(
    'the reply is not from a current bridge of the partner, or still accepts a removed bridge',
  );
}

/** Returns the first receipt. If all calls fail, throws ClusterError with the first call's reason. */
export async function firstOf(calls: readonly Promise<Receipt>[]): Promise<Receipt> {
  try {
    return await Promise.any(calls);
  } catch (error) {
    const [first] = (error as AggregateError).errors as (Error | undefined)[];
    throw new ClusterError(first?.message ?? 'the partner has no bridge');
  }
}
