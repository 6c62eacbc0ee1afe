/**
 * Encrypts a file's details for its owner, with AES-256-GCM under a key that HKDF derives from the owner's key. It uses
 * Web Crypto, because the member page runs it too. The nonce is an HMAC of the plaintext, so a repeated write is identical.
 */
import type { Identity } from '../base/identity.ts';
import { cleanName, cleanPath } from './file-paths.ts';
import { GatewayRefused } from './gateway-calls.ts';
import type { FileDetails, StoredFile } from './pod-responses.ts';

const DOMAIN = 'watershed details of files';
const NONCE_BYTES = 12;
/** The plaintext is padded to a multiple of this size, to hide the name's length. */
const BLOCK_BYTES = 128;
const MAX_NAME_LENGTH = 256;
const MEDIA_TYPE = /^[ -~]{1,127}$/;
/** Keeps the encrypted details within the 2,048 bytes that hosts accept. */
const MAX_PATH_BYTES = 1_024;

type Key = Awaited<ReturnType<typeof crypto.subtle.importKey>>;

/** Returns the details that are set, with a safe name. Throws GatewayRefused if one is invalid. */
export function cleanDetails({ name, folder: given = '', type, modifiedMs }: FileDetails): FileDetails {
  const folder = cleanPath(given);
  if (Buffer.byteLength(`${folder}/${name ?? ''}`) > MAX_PATH_BYTES)
    throw GatewayRefused.definitely('BAD_DETAILS', `a path may have ${MAX_PATH_BYTES} bytes; shorten it`);
  if (name && name.length > MAX_NAME_LENGTH)
    throw GatewayRefused.definitely('BAD_DETAILS', `a file name may have ${MAX_NAME_LENGTH} characters`);
  if (type && !MEDIA_TYPE.test(type))
    throw GatewayRefused.definitely(
      'BAD_DETAILS',
      'a media type may have 127 ASCII characters, e.g. image/png',
    );
  if (modifiedMs !== undefined && Number.isNaN(new Date(modifiedMs).getTime()))
    throw GatewayRefused.definitely('BAD_DETAILS', "a file's date must be in milliseconds since 1970");
  return {
    ...(name && { name: cleanName(name) }),
    ...(folder && { folder }),
    ...(type && { type }),
    ...(modifiedMs !== undefined && { modifiedMs: Math.round(modifiedMs) }),
  };
}

export class DetailsCipher {
  private readonly identity: Identity;
  private keys: Promise<[cipher: Key, nonce: Key]> | null = null;

  constructor(identity: Identity) {
    this.identity = identity;
  }

  async encrypt(number: number, file: StoredFile): Promise<string> {
    const [key, nonceKey] = await (this.keys ??= this.deriveKeys());
    const json = Buffer.from(JSON.stringify(file));
    const plain = Buffer.alloc(Math.ceil(json.length / BLOCK_BYTES) * BLOCK_BYTES, ' ');
    plain.set(json);
    const additionalData = Buffer.from(`pod ${number}`);
    const mac = await crypto.subtle.sign('HMAC', nonceKey, Buffer.concat([additionalData, plain]));
    const iv = Buffer.from(mac, 0, NONCE_BYTES);
    const sealed = await crypto.subtle.encrypt({ name: 'AES-GCM', iv, additionalData }, key, plain);
    return Buffer.concat([iv, Buffer.from(sealed)]).toString('base64');
  }

  /** Returns null unless this owner encrypted the text for this pod. Other programs may store details of their own. */
  async decrypt(number: number, details: string | null | undefined): Promise<StoredFile | null> {
    if (!details) return null;
    const [key] = await (this.keys ??= this.deriveKeys());
    try {
      const bytes = Buffer.from(details, 'base64');
      const iv = bytes.subarray(0, NONCE_BYTES);
      const additionalData = Buffer.from(`pod ${number}`);
      const plain = await crypto.subtle.decrypt(
        { name: 'AES-GCM', iv, additionalData },
        key,
        bytes.subarray(NONCE_BYTES),
      );
      const file = JSON.parse(Buffer.from(plain).toString('utf8')) as StoredFile;
      return { ...cleanDetails(file), sizeBytes: file.sizeBytes, sha256: file.sha256 };
    } catch {
      return null;
    }
  }

  /** Returns a 48-bit pod number that reveals nothing about `text`. The prefix separates it from the nonces. */
  async deriveNumber(text: string): Promise<number> {
    const [, key] = await (this.keys ??= this.deriveKeys());
    return Buffer.from(await crypto.subtle.sign('HMAC', key, Buffer.from(`number ${text}`))).readUIntBE(0, 6);
  }

  private async deriveKeys(): Promise<[Key, Key]> {
    const pem = String(this.identity.privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const seed = Buffer.from(pem.replace(/-----.*?-----/g, ''), 'base64').subarray(-32);
    const root = await crypto.subtle.importKey('raw', seed, 'HKDF', false, ['deriveKey']);
    const hkdf = (use: string) => ({
      name: 'HKDF',
      hash: 'SHA-256',
      salt: Buffer.of(),
      info: Buffer.from(`${DOMAIN}\0${use}`),
    });
    return Promise.all([
      crypto.subtle.deriveKey(hkdf('cipher'), root, { name: 'AES-GCM', length: 256 }, false, [
        'encrypt',
        'decrypt',
      ]),
      crypto.subtle.deriveKey(hkdf('nonce'), root, { name: 'HMAC', hash: 'SHA-256', length: 256 }, false, [
        'sign',
      ]),
    ]);
  }
}
