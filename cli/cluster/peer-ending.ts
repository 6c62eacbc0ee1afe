/** Confirms that the end of a peering is in force at the partner (R5.2-7). */
import { relationsOf, type Relation } from '../../core/board/relations.ts';
import type { Receipt } from '../../core/board/revocation-intake.ts';
import { writeRevocationList } from '../../core/board/revocation-writer.ts';
import { ClusterError, jsonOf, revocationListShape } from '../../core/board/shapes.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { quoteForShell } from '../../formats/shell.ts';
import type { Identity } from '../../live/base/identity.ts';
import { deliverRevocations, firstOf, readReceipt } from '../../live/cluster/revocation-delivery.ts';
import { findAnsweringGateway } from '../connection/answering-gateway.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import { boardAccessOf, type AccessOptions, type BoardView, type Call } from './board-access.ts';

/** Delivers the revocations of these peerings to their partners. Returns the exit code: 0 only if every partner confirms. */
export async function confirmEndings(
  view: BoardView,
  ended: readonly string[],
  key: Identity,
  options: AccessOptions,
): Promise<number> {
  let code = 0;
  for (const relation of relationsOf(view.board)) {
    const own = relation.ownRevocations.map(({ peering }) => peering).filter((hash) => ended.includes(hash));
    if (own.length === 0) continue;
    const name = escapeControls(relation.name);
    const error = await findDeliveryError(view, relation, own, key, options);
    if (error === null) printLine(`${name} has confirmed the end.`);
    else {
      printError(
        `Not confirmed by ${name}: ${escapeControls(error)}. The peering has ended in this cluster, whose nodes keep trying to tell ${name}. Repeat \`watershed cluster peer ${escapeControls(quoteForShell(relation.name))} --end\` to check.`,
      );
      code = EXIT_TEMPORARY_FAILURE;
    }
  }
  return code;
}

/** Delivers from this machine and through the nodes at once, because any of them may lack a route to the partner. */
async function findDeliveryError(
  { board, log }: BoardView,
  relation: Relation,
  ended: readonly string[],
  key: Identity,
  options: AccessOptions,
): Promise<string | null> {
  const list = writeRevocationList(board, log, [], relation);
  const body = { list: jsonOf(revocationListShape, list, board.ids) };
  const relay = async (call: Call): Promise<Receipt> =>
    readReceipt(board, list, await call('/partners/revocations', body));
  const bridges = (board.record?.bridges ?? []).filter(({ peer }) => !isRemoved(board.authority, peer));
  try {
    const relays = await relaysOf(
      options,
      bridges.map(({ peer }) => board.ids.idOf(peer)),
    );
    const receipt = await firstOf([deliverRevocations(key, board, list), ...relays.map(relay)]);
    return ended.every((hash) => receipt.ended.includes(hash))
      ? null
      : 'it does not accept the signatures. If the operators have changed, run `watershed cluster sign --approve renewal`';
  } catch (error) {
    if (error instanceof ClusterError) return error.message;
    throw error;
  }
}

/** Returns the node that the operator uses and, if that is a gateway, the bridges behind it. */
async function relaysOf(options: AccessOptions, bridges: readonly string[]): Promise<Call[]> {
  if (options.folder !== undefined) return [boardAccessOf(options)];
  const url = (await findAnsweringGateway(options.gateway!)).replace(/\/+$/, '');
  const gateways = [url, ...bridges.map((id) => `${url}/v1/members/${id}`)];
  return gateways.map((gateway) => boardAccessOf({ ...options, gateway }));
}
