/** The line that invites a conformance tester. Its secret is the test node's key, a date and an operator's signature. */
import { createPrivateKey } from 'node:crypto';
import { identityOf } from '../base/identity.ts';
import type { TesterInvitation } from './conform-access.ts';
import { formatInvitation, parseInvitation } from '../cluster/invitations.ts';

/** The PKCS #8 encoding of an Ed25519 key is this prefix and 32 bytes (RFC 8410). */
const KEY_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

export function formatTesterInvitation({
  node,
  genesis,
  key,
  issuedMs,
  signature,
}: TesterInvitation): string {
  const issued = Buffer.alloc(6);
  issued.writeUIntBE(issuedMs, 0, 6);
  const texts = [key.privateKey.export({ format: 'jwk' }).d!, ...signature.split('.')];
  const secret = Buffer.concat([issued, ...texts.map((text) => Buffer.from(text, 'base64'))]).toString('hex');
  return formatInvitation({ purpose: 'test', address: node.address, sponsor: node.id, genesis, secret });
}

/** Throws ClusterError if the line is damaged or has another purpose. */
export function parseTesterInvitation(line: string): TesterInvitation {
  const { address, sponsor, genesis, secret } = parseInvitation(line, 'test');
  const bytes = Buffer.from(secret, 'hex');
  const key = Buffer.concat([KEY_PREFIX, bytes.subarray(6, 38)]);
  return {
    node: { id: sponsor, address },
    genesis,
    issuedMs: bytes.readUIntBE(0, 6),
    key: identityOf(createPrivateKey({ key, format: 'der', type: 'pkcs8' })),
    signature: `${bytes.toString('base64', 38, 102)}.${bytes.toString('base64url', 102)}`,
  };
}
