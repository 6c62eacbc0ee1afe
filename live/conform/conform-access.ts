/** The conformance tester's access to a live node: finding its peer port, invitations, and requests that operators sign. */
import { Envelope, createEnvelope } from '../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import type { Certificate, Genesis } from '../../core/schema/admission-documents.ts';
import { MODEL_STATE } from '../../core/schema/kinds.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import { testerTerms } from '../../core/trust/tester-certificate.ts';
import type { Operator } from '../../sim/conform/wire.ts';
import { joinContents, toBase64 } from '../base/frames.ts';
import { ephemeralIdentity, idOfPublicKey, LiveIds, signHash, type Identity } from '../base/identity.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { authorizeAt } from '../base/signed-request.ts';
import { dial, urlOf } from '../net/link.ts';
import { readReply } from '../base/http-client.ts';
import { peerRequest, withHttps, type Contact } from '../net/peer-tls.ts';
import { readFrom } from '../client/caller.ts';
import { DecisionLog } from '../client/decision-log.ts';

/** The longest time for which a node holds a request open. */
const WAIT_MS = 60_000;
const MAX_REPLY_BYTES = 64 * 1024 * 1024;

/** The tester cannot communicate with the node. */
export class ConformError extends Error {
  override readonly name = 'ConformError';
}

export interface TesterInvitation {
  /** The node to test. */
  readonly node: Contact;
  /** The cluster's genesis hash. */
  readonly genesis: string;
  /** The test node's key, which is created for this invitation. */
  readonly key: Identity;
  readonly issuedMs: number;
  /** The operator's signature on the test node's certificate. */
  readonly signature: string;
}

export function inviteTester(node: Contact, genesis: string, operator: Identity): TesterInvitation {
  const ids = new LiveIds([]);
  const key = ephemeralIdentity();
  const issuedMs = Date.now();
  const terms = testerTerms(genesis, ids.peerOf(key.id), issuedMs * 1_000);
  return { node, genesis, key, issuedMs, signature: signHash(operator, admissionHash(ids, terms)) };
}

export function certificateIn(
  { genesis, key, issuedMs, signature }: TesterInvitation,
  ids: LiveIds,
): Certificate {
  const operator = ids.peerOf(idOfPublicKey(signature.split('.')[1]!));
  return {
    ...testerTerms(genesis, ids.peerOf(key.id), issuedMs * 1_000),
    signatures: [{ operator, signature }],
  };
}

/** `userUrl` is set if the node was found through an anonymous user port, as `watershed live` opens them. */
export type FoundNode = Contact & { readonly userUrl?: string };

/** Finds the node behind a peer port or an anonymous user port. If `id` is given, the node must have that key. */
export async function findPeerPort(address: string, id: string | null): Promise<FoundNode> {
  const described = id === null ? await readFrom(address, '/v1/node').catch(() => null) : null;
  const announced = described?.['address'];
  if (described !== null && typeof announced !== 'string')
    throw new ConformError(`${address} does not name its peer port; give that port instead`);
  const peerPort = typeof announced === 'string' ? announced : address;
  const found = await dial(peerPort, id, new LiveIds([]), ephemeralIdentity());
  if (found.url === null)
    throw new ConformError(
      `${found.detail}; check that the node is running, and that this is its peer port (\`address\` in node.yaml)`,
    );
  const node = { id: found.id, address: withHttps(urlOf(found.url)).href };
  return described === null ? node : { ...node, userUrl: urlOf(address).href };
}

/** Sends a signed request to the peer port: a POST, or a GET if the body is empty. */
export async function callAs(
  key: Identity,
  { id, address }: Contact,
  path: string,
  body = '',
  signal = AbortSignal.timeout(WAIT_MS),
): Promise<{ status: number; bytes: Buffer }> {
  const method = body === '' ? 'GET' : 'POST';
  const headers = { authorization: authorizeAt(key, id, method, path, body) };
  const response = await peerRequest(key, id, new URL(path, address), { method, headers, body, signal });
  return { status: response.statusCode!, bytes: await readReply(response, MAX_REPLY_BYTES) };
}

/** Returns the cluster's genesis record if the key belongs to an operator in office, and otherwise null. */
export async function readAuthority(key: Identity, node: Contact, ids: LiveIds): Promise<Genesis | null> {
  try {
    const { status, bytes } = await callAs(key, node, '/v1/decisions');
    if (status === 403) return null;
    const answer = fieldsOf(parseJson(bytes, 'its answer'), 'its answer');
    if (status !== 200) throw new Error(String(answer['detail']));
    const { authority } = new DecisionLog(answer, ids, node.address);
    return authority.operators.includes(ids.peerOf(key.id)) ? authority : null;
  } catch (error) {
    throw new ConformError(`cannot read the operators from ${node.address}: ${(error as Error).message}`);
  }
}

/** Returns an operator who gives model orders through `POST /v1/envelopes`, until `closed` aborts. */
export function operatorAt(key: Identity, node: Contact, ids: LiveIds, closed: AbortSignal): Operator {
  const peer = ids.peerOf(key.id);
  const post = async <K extends Kind>(kind: K, body: BodyFor<K>): Promise<Envelope | null> => {
    const place = { from: peer, origin: peer, to: ids.peerOf(node.id) };
    const envelope = createEnvelope(place, kind, body);
    const [marks, run] = joinContents([]);
    const frame = [toBase64(new Encoder(ids).envelope(envelope)), marks, toBase64(run)];
    const text = JSON.stringify({ frame, wanted: MODEL_STATE });
    const { bytes } = await callAs(key, node, `/v1/envelopes?waitMs=${WAIT_MS}`, text, closed);
    const { code, reply } = fieldsOf(parseJson(bytes, 'its answer'), 'its answer');
    // Model orders are idempotent, and an update can outlast one request.
    if (code === 'UNKNOWN_OUTCOME') return post(kind, body);
    return decodeEnvelope(Buffer.from(String(reply), 'base64'), ids, envelope) === null ? envelope : null;
  };
  return {
    peer,
    // If the request fails, the check that sent the order reports that no reply came.
    order: (kind, body, hear) =>
      void post(kind, body).then(
        (reply) => reply !== null && hear(reply),
        () => undefined,
      ),
  };
}
