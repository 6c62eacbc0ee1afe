/** JSON requests to another node's peer port, pinned to that node's key. */
import type { Identity } from '../base/identity.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { readReply } from '../base/http-client.ts';
import { peerRequest, WrongPeer, type Contact } from '../net/peer-tls.ts';
import { ClusterError, MAX_BOARD_BYTES } from '../../core/board/shapes.ts';
import { CALL_TIMEOUT_US } from '../../core/board/sync-plan.ts';
import { PROTOCOL_HEADER, findNodeMismatch } from '../base/protocol.ts';

const CALL_MS = CALL_TIMEOUT_US / 1_000;

/** The other node's route policy has refused this node's key. */
export class KeyRefused extends ClusterError {}

/** The other node did not answer. All of these requests are safe to repeat. */
export class PeerUnreachable extends ClusterError {}

/** Throws ClusterError if the node is unreachable, has the wrong key or another protocol, or refuses the request. */
export async function callPeer(
  identity: Identity,
  { id, address }: Contact,
  route: 'apply' | 'admission' | 'sync' | 'report' | 'revocations',
  body: object,
): Promise<Record<string, unknown>> {
  let fields: Record<string, unknown>;
  let isForbidden: boolean;
  try {
    const response = await peerRequest(identity, id, new URL(`/v1/cluster/${route}`, address), {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(CALL_MS),
    });
    fields = fieldsOf(parseJson(await readReply(response, MAX_BOARD_BYTES), 'its answer'), 'its answer');
    const mismatch = findNodeMismatch(response.headers[PROTOCOL_HEADER]);
    if (mismatch !== null) throw new ClusterError(`${address}: ${mismatch}`);
    if (response.statusCode === 200) return fields;
    isForbidden = response.statusCode === 403;
  } catch (error) {
    if (error instanceof ClusterError) throw error;
    if (error instanceof WrongPeer)
      throw new ClusterError(`the node at ${address} does not have the expected key; nothing was sent to it`);
    const { message, code } = error as NodeJS.ErrnoException;
    throw new PeerUnreachable(
      `cannot reach ${address} (${message || code}); check that the node is running and that its port is open`,
    );
  }
  throw new (isForbidden ? KeyRefused : ClusterError)(`${address} refuses: ${detailOf(fields)}`);
}

export function detailOf({ error, detail }: Record<string, unknown>): string {
  const text = detail ?? (error as { detail?: unknown } | null | undefined)?.detail;
  return typeof text === 'string' ? text.slice(0, 500) : 'no reason was given';
}
