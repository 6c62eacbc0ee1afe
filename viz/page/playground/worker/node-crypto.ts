/** Replaces `node:crypto` in the worker's bundle. Scenario hashes are synchronous, and Web Crypto is not. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';

export function createHash(_algorithm: 'sha256'): {
  update(text: string): void;
  digest(encoding: 'hex'): string;
} {
  const hash = sha256.create();
  return { update: (text) => void hash.update(utf8ToBytes(text)), digest: () => bytesToHex(hash.digest()) };
}
