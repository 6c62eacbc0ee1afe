/** Upload authorisation. Only publishers may upload, and each signature is valid for one blob at one node. */
import { pathOf } from '../net/content-fetch.ts';
import { idOfPublicKey, type Identity } from '../base/identity.ts';
import type { LiveNode } from './live-node.ts';
import { authorize, readAuthorization, textOf, type RequestTerms } from '../base/signed-request.ts';
import { isPublisher } from '../../core/trust/authority.ts';

/** Validity of an upload signature. A node accepts up to twice this, to allow for clock skew. */
const UPLOAD_MS = 5 * 60_000;

/** Returns the Authorization header for an upload. */
export function signUpload(publisher: Identity, node: string, hash: string, nowMs: number): string {
  return authorize(publisher, termsOf(node, hash, nowMs + UPLOAD_MS));
}

/** Returns the reason for rejecting an upload, or null. */
export function verifyUpload(live: LiveNode, hash: string, header: string | undefined): string | null {
  const signed = readAuthorization(header);
  if (signed === null) return 'an upload must be signed by a publisher';
  const { publicKey, untilMs, bodyHash, signature } = signed;
  const leftMs = untilMs - Date.now();
  if (leftMs < 0 || leftMs > 2 * UPLOAD_MS)
    return 'the signature has expired or is dated in the future; check the clock';
  const publisher = live.ids.find(idOfPublicKey(publicKey));
  if (publisher === null || !isPublisher(live.driver.node.config, publisher))
    return 'this key is not a model publisher of this node';
  const text = textOf(termsOf(live.identity.id, hash, untilMs));
  return bodyHash === hash && live.ids.verifyRequest(publicKey, text, Buffer.from(signature, 'base64url'))
    ? null
    : 'the signature is invalid';
}

function termsOf(node: string, hash: string, untilMs: number): RequestTerms {
  return { method: 'PUT', target: pathOf({ hash }), gateway: node, key: '', untilMs, bodyHash: hash };
}
