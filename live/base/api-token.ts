/** The text of an API key: `wsk_`, the key's id, `_` and its secret. Nodes know only the secret's hash. */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import { hashBytes } from './identity.ts';

const PREFIX = 'wsk_';
const FORM = /^wsk_([0-9a-f]{64})_([0-9a-f]{64})$/;

/** The secret has 256 random bits, so a plain hash protects it. */
export function createSecret(): { secret: string; secretHash: string } {
  const secret = randomBytes(32).toString('hex');
  return { secret, secretHash: hashBytes(secret) };
}

export function formatToken(id: string, secret: string): string {
  return `${PREFIX}${id}_${secret}`;
}

/** Returns the API key in an Authorization header, even if it is malformed. Other bearer tokens give null. */
export function tokenIn(header: string | undefined): string | null {
  const token = /^bearer +(.*)$/i.exec(header ?? '')?.[1];
  return token !== undefined && isToken(token) ? token : null;
}

/** Returns true if the text is meant as an API key, even if it is malformed. */
export function isToken(text: string): boolean {
  return text.startsWith(PREFIX);
}

export function readToken(token: string): { id: string; secret: string } | null {
  const [, id, secret] = FORM.exec(token) ?? [];
  return id === undefined ? null : { id, secret: secret! };
}

export function isSecretOf(secret: string, secretHash: string): boolean {
  const found = Buffer.from(hashBytes(secret));
  const expected = Buffer.from(secretHash);
  return found.length === expected.length && timingSafeEqual(found, expected);
}
