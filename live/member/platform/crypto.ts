/** Replaces `node:crypto`, for SHA-256 and Ed25519 only. The clients sign and verify synchronously, which Web Crypto cannot. */
import * as ed25519 from '@noble/ed25519';
import { sha256, sha512 } from '@noble/hashes/sha2.js';

ed25519.hashes.sha512 = sha512;

/** The DER bytes that precede the seed in a PKCS #8 file (RFC 8410). */
const PKCS8_PREFIX = '302e020100300506032b657004220420';

class Key {
  readonly asymmetricKeyType = 'ed25519';
  readonly bytes: Buffer;

  constructor(bytes: Uint8Array) {
    this.bytes = Buffer.from(bytes);
  }

  /** Public keys are exported as JWK, and private keys as PEM. */
  export({ format }: { format: 'jwk' | 'pem' }): { x: string } | string {
    if (format === 'jwk') return { x: this.bytes.toString('base64url') };
    const der = Buffer.concat([Buffer.from(PKCS8_PREFIX, 'hex'), this.bytes]);
    return `-----BEGIN PRIVATE KEY-----\n${der.toString('base64')}\n-----END PRIVATE KEY-----\n`;
  }
}

export function generateKeyPairSync(): { privateKey: Key } {
  return { privateKey: new Key(randomBytes(32)) };
}

export function createPrivateKey(pem: string): Key {
  const der = Buffer.from(pem.replace(/-----.*?-----/g, ''), 'base64');
  if (der.subarray(0, -32).toString('hex') !== PKCS8_PREFIX) throw new Error('expected an Ed25519 key');
  return new Key(der.subarray(-32));
}

export function createPublicKey(from: Key | { key: { x: string } }): Key {
  return new Key(
    from instanceof Key ? ed25519.getPublicKey(from.bytes) : Buffer.from(from.key.x, 'base64url'),
  );
}

export function sign(_algorithm: null, message: Uint8Array, key: Key): Buffer {
  return Buffer.from(ed25519.sign(message, key.bytes));
}

export function verify(_algorithm: null, message: Uint8Array, key: Key, signature: Uint8Array): boolean {
  return ed25519.verify(signature, message, key.bytes, { zip215: false });
}

class Hash {
  private readonly state = sha256.create();

  update(data: Uint8Array | string): this {
    this.state.update(typeof data === 'string' ? Buffer.from(data) : data);
    return this;
  }

  digest(encoding: BufferEncoding): string {
    return Buffer.from(this.state.digest()).toString(encoding);
  }
}

export function createHash(_algorithm: 'sha256'): Hash {
  return new Hash();
}

export function randomBytes(count: number): Buffer {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(count)));
}

export function randomUUID(): string {
  return crypto.randomUUID();
}

// The clients' modules import these names for code that only Node runs.
export const timingSafeEqual = undefined;
export const X509Certificate = undefined;
