/** Replaces `node:crypto` in the worker's bundle. Scenario hashes are synchronous, and Web Crypto is not. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';

export function createHash(_algorithm: 'sha256'): {
  update(text: string): { digest(encoding: 'hex'): string };
} {
  return { update: (text) => ({ digest: () => bytesToHex(sha256(utf8ToBytes(text))) }) };
}
