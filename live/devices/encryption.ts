/**
 * Content encryption and key wrapping for the KEYS device (R6.1-4). Contents use AES-256-GCM (NIST SP 800-38D) with a
 * random or pseudorandom 96-bit nonce, and additional data that binds them to a pod and a write. Keys are wrapped the same way, under a
 * key from ephemeral X25519 (RFC 7748) and HKDF-SHA-256 (RFC 5869).
 */
import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
  type KeyObject,
} from 'node:crypto';
import { hashBytes, type Identity } from '../base/identity.ts';

export const KEY_BYTES = 32;
export const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** The number of bytes that encryption adds. */
export const ENCRYPTION_OVERHEAD = NONCE_BYTES + TAG_BYTES;
const PUBLIC_BYTES = 32;
/** 32 bytes in base64url. */
const PUBLIC_KEY = /^[A-Za-z0-9_-]{43}$/;
/** Domain separation: ciphertext made for one purpose cannot be decrypted for another. */
const CONTENT_DOMAIN = 'watershed content of pod';
const KEY_DOMAIN = 'watershed key of pod';
const NAME_DOMAIN = 'watershed name of key';
const RESULT_DOMAIN = 'watershed key of results';
/** The PKCS #8 prefix of a raw X25519 private key (RFC 8410). */
const X25519_PKCS8 = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** An X25519 key pair. The private key is never written to disk. */
export interface Agreement {
  readonly privateKey: KeyObject;
  /** The raw public key in base64url. */
  readonly publicKey: string;
}

export function createAgreement(): Agreement {
  // A later export as JWK deadlocks Node 20 if a garbage collection frees the generating job meanwhile.
  const { privateKey, publicKey } = generateKeyPairSync('x25519', { publicKeyEncoding: { format: 'jwk' } });
  return { privateKey, publicKey: (publicKey as unknown as { x: string }).x };
}

/** Derives the permanent X25519 key pair for agents' results from a root key, so there is no second key to back up. */
export function deriveAgreement(identity: Identity): Agreement {
  const seed = Buffer.from(identity.privateKey.export({ format: 'jwk' }).d!, 'base64url');
  const scalar = Buffer.from(hkdfSync('sha256', seed, '', RESULT_DOMAIN, KEY_BYTES));
  const privateKey = createPrivateKey({
    key: Buffer.concat([X25519_PKCS8, scalar]),
    format: 'der',
    type: 'pkcs8',
  });
  return { privateKey, publicKey: createPublicKey(privateKey).export({ format: 'jwk' }).x! };
}

export function createKey(): Buffer {
  return randomBytes(KEY_BYTES);
}

/** Derives a key's id (1 to 2^52) from its hash, so that a receiver can check that it got the right key. */
export function idOfKey(key: Uint8Array): number {
  const hash = hashBytes(Buffer.concat([Buffer.from(`${NAME_DOMAIN}\0`), key]));
  return 1 + parseInt(hash.slice(0, 13), 16);
}

/** Returns the nonce, ciphertext and tag, which are 28 bytes longer than the input. */
export function encryptContent(
  key: Uint8Array,
  bytes: Uint8Array,
  pod: string,
  bound: string,
  nonce?: Uint8Array,
): Buffer {
  return encrypt(key, bytes, dataOf(CONTENT_DOMAIN, pod, bound), nonce);
}

/** Returns null if the key, pod or write does not match, or the ciphertext was modified. */
export function decryptContent(
  key: Uint8Array,
  sealed: Uint8Array,
  pod: string,
  bound: string,
): Buffer | null {
  return decrypt(key, sealed, dataOf(CONTENT_DOMAIN, pod, bound));
}

/** Encrypts a key for the holder of the X25519 public key `to`. Returns null if `to` is invalid. */
export function wrapKey(key: Uint8Array, pod: string, to: string): Buffer | null {
  const once = createAgreement();
  const secret = agree(once.privateKey, once.publicKey, to, to);
  if (secret === null) return null;
  const data = dataOf(KEY_DOMAIN, pod, to);
  return Buffer.concat([Buffer.from(once.publicKey, 'base64url'), encrypt(secret, key, data)]);
}

/** Returns null if the key was wrapped for another recipient or pod, or was modified. */
export function unwrapKey(own: Agreement, wrapped: Uint8Array, pod: string): Buffer | null {
  const once = Buffer.from(wrapped.subarray(0, PUBLIC_BYTES)).toString('base64url');
  const secret = agree(own.privateKey, once, once, own.publicKey);
  if (secret === null) return null;
  const key = decrypt(secret, wrapped.subarray(PUBLIC_BYTES), dataOf(KEY_DOMAIN, pod, own.publicKey));
  return key?.length === KEY_BYTES ? key : null;
}

/** Derives the shared key, bound to both public keys. Returns null if the other party's key is invalid. */
function agree(privateKey: KeyObject, once: string, other: string, receiver: string): Buffer | null {
  if (!PUBLIC_KEY.test(other)) return null;
  try {
    const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x: other }, format: 'jwk' });
    const shared = diffieHellman({ privateKey, publicKey });
    return Buffer.from(hkdfSync('sha256', shared, '', `${KEY_DOMAIN}\0${once}\0${receiver}`, KEY_BYTES));
  } catch {
    // OpenSSL rejects low-order points, which would give an all-zero secret.
    return null;
  }
}

function dataOf(domain: string, ...parts: readonly string[]): Buffer {
  return Buffer.from([domain, ...parts].join('\0'));
}

function encrypt(
  key: Uint8Array,
  bytes: Uint8Array,
  data: Buffer,
  nonce: Uint8Array = randomBytes(NONCE_BYTES),
): Buffer {
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(data);
  return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
}

function decrypt(key: Uint8Array, sealed: Uint8Array, data: Buffer): Buffer | null {
  if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
  const nonce = sealed.subarray(0, NONCE_BYTES);
  const tag = sealed.subarray(sealed.length - TAG_BYTES);
  const decipher = createDecipheriv('aes-256-gcm', key, nonce).setAAD(data).setAuthTag(tag);
  const opened = decipher.update(sealed.subarray(NONCE_BYTES, sealed.length - TAG_BYTES));
  try {
    // GCM has no padding, so this only checks the tag.
    decipher.final();
    return opened;
  } catch {
    return null;
  }
}
