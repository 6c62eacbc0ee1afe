/** Node identity and signing. An id is a public key's hash and signatures carry their key, so no key table is needed. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  sign,
  verify,
  type KeyObject,
} from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { rankOfId, type Ids, type Peer, type Pure } from '../../core/kernel/peers.ts';
import { makeFolderDurably, writeOnceDurably } from './durable-file.ts';

export const KEY_FILE = 'key.pem';
const USER_FOLDER = 'user';
/** Domain separation: a signature of one kind is never valid as another kind. */
const DOCUMENT_DOMAIN = Buffer.from('watershed document\0');
const HELLO_DOMAIN = Buffer.from('watershed hello\0');
const REQUEST_DOMAIN = Buffer.from('watershed request\0');
/** Size limit of a node's id table, and the part of it that unauthorised peers may fill. */
export const MAX_PEERS = 65_536;
const MAX_STRANGERS = 16_384;
/** Size of the LRU cache of parsed public keys. */
const MAX_CACHED_KEYS = 4_096;
/** Number of valid signatures of documents that are remembered. One pod write presents the same policy to several roles. */
const MAX_CACHED_SIGNATURES = 256;
/** Separates a signature (base64) from its public key (base64url). */
const KEY_MARK = '.';
/** 32 bytes in base64url. */
const PUBLIC_KEY = /^[A-Za-z0-9_-]{43}$/;

/** A root key. The private key is stored only here and in its file, which has mode 0600. */
export interface Identity {
  /** SHA-256 of the raw public key, 64 hexadecimal digits (R4-3). */
  readonly id: string;
  /** The raw public key, 32 bytes, in base64url. */
  readonly publicKey: string;
  readonly privateKey: KeyObject;
}

/** Public information about a node, attestor, operator or gateway user. */
export interface RosterEntry {
  readonly id: string;
  readonly name: string;
  readonly cluster: string;
  readonly publicKey: string;
}

/** Opens the key of a gateway's default user, on whose behalf the gateway sends unsigned HTTP requests. */
export function openUser(gatewayFolder: string): Identity {
  return openIdentity(join(gatewayFolder, USER_FOLDER));
}

/** Returns the id of a node's in-process operator console. */
export function idOfConsole(nodeId: string): string {
  return hashBytes(`console of ${nodeId}`);
}

export function namesOf(roster: readonly RosterEntry[]): Map<string, string> {
  return new Map(roster.map(({ id, name }) => [id, name]));
}

/** A key file is missing or invalid. */
export class KeyError extends Error {
  override readonly name = 'KeyError';
}

/** Reads a folder's root key, creating it on first start. Throws KeyError if the file is not an Ed25519 key. */
export function openIdentity(folder: string): Identity {
  const path = join(folder, KEY_FILE);
  if (!existsSync(path)) {
    makeFolderDurably(folder, 0o700);
    // If another process creates the key first, its key is used.
    writeOnceDurably(path, generatePem(), 0o600);
  }
  return readIdentity(folder);
}

/** Reads an existing root key. Throws KeyError if the folder has none. */
export function readIdentity(folder: string): Identity {
  const path = join(folder, KEY_FILE);
  if (!existsSync(path)) throw new KeyError(`${folder}: there is no ${KEY_FILE} in this folder`);
  return identityOf(readPrivateKey(path));
}

export function hasIdentity(folder: string): boolean {
  return existsSync(join(folder, KEY_FILE));
}

/** Creates a temporary identity that is never stored. */
export function ephemeralIdentity(): Identity {
  return identityOf(createPrivateKey(generatePem()));
}

/** The generated key object is not returned, because exporting it as JWK can deadlock Node 20. */
function generatePem(): string {
  return String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
}

export function identityOf(privateKey: KeyObject): Identity {
  const publicKey = createPublicKey(privateKey).export({ format: 'jwk' }).x!;
  return { id: idOfPublicKey(publicKey), publicKey, privateKey };
}

function readPrivateKey(path: string): KeyObject {
  let key: KeyObject | null = null;
  const pem = readFileSync(path);
  try {
    key = createPrivateKey(pem);
  } catch {
    // The library's message is unhelpful, so a clearer one is thrown below.
  }
  if (key?.asymmetricKeyType !== 'ed25519')
    throw new KeyError(`${path}: a private Ed25519 key is expected, as PEM, without a passphrase`);
  return key;
}

export function idOfPublicKey(publicKey: string): string {
  return hashBytes(Buffer.from(publicKey, 'base64url'));
}

export function hashBytes(bytes: Uint8Array | string): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** Signs a document's hash. The signature includes the public key. */
export function signHash(identity: Identity, hash: string): string {
  const message = Buffer.concat([DOCUMENT_DOMAIN, Buffer.from(hash)]);
  return sign(null, message, identity.privateKey).toString('base64') + KEY_MARK + identity.publicKey;
}

/**
 * Checks a result of `signHash` with Web Crypto, which is much faster in a browser than `LiveIds.verify`. It also returns
 * false if the browser lacks Ed25519.
 */
export async function confirmOwnSignature(
  { publicKey }: Identity,
  hash: string,
  signature: string,
): Promise<boolean> {
  if (!signature.endsWith(KEY_MARK + publicKey)) return false;
  try {
    const key = await crypto.subtle.importKey('raw', Buffer.from(publicKey, 'base64'), 'Ed25519', false, [
      'verify',
    ]);
    const bytes = Buffer.from(signature.slice(0, -(KEY_MARK + publicKey).length), 'base64');
    return await crypto.subtle.verify(
      'Ed25519',
      key,
      bytes,
      Buffer.concat([DOCUMENT_DOMAIN, Buffer.from(hash)]),
    );
  } catch {
    return false;
  }
}

/** Signs a challenge to prove that this key belongs to the node at the address. */
export function signHello(identity: Identity, challenge: Uint8Array, address: string): Buffer {
  return sign(null, helloMessage(challenge, address), identity.privateKey);
}

function helloMessage(challenge: Uint8Array, address: string): Buffer {
  return Buffer.concat([HELLO_DOMAIN, challenge, Buffer.from(address)]);
}

/** Signs an HTTP request. Returns 64 bytes. */
export function signRequest(identity: Identity, text: string): Buffer {
  return sign(null, requestMessage(text), identity.privateKey);
}

function requestMessage(text: string): Buffer {
  return Buffer.concat([REQUEST_DOMAIN, Buffer.from(text)]);
}

export class PeerTableFull extends Error {
  override readonly name = 'PeerTableFull';
}

/** Assigns peer numbers to ids in order of first appearance. */
export class LiveIds implements Pure {
  private readonly ids: string[] = [];
  private readonly ranks: number[] = [];
  private readonly numbers = new Map<string, Peer>();
  private readonly onRoster = new Set<string>();
  /** Parsed keys by public key, least recently used first. */
  private readonly keys = new Map<string, KeyObject>();
  /** The hash that each recently verified signature covers, oldest first. */
  private readonly verified = new Map<string, string>();
  private strangers = 0;
  /** A view of the id table for decoding messages from unauthorised peers. It rejects new ids beyond their quota. */
  readonly forStrangers: Ids = {
    idOf: (peer) => this.idOf(peer),
    rank: (peer) => this.rank(peer),
    peerOf: (id) => this.peerOfStranger(id),
  };

  /** Throws if an id on the roster is not the hash of its public key. */
  constructor(roster: readonly RosterEntry[]) {
    for (const { id, name, publicKey } of roster) {
      if (idOfPublicKey(publicKey) !== id) throw new Error(`${name}: its id does not match its public key`);
      this.onRoster.add(id);
      this.peerOf(id);
    }
  }

  idOf(peer: Peer): string {
    const id = this.ids[peer];
    if (id === undefined) throw new RangeError(`peer ${peer} has no id`);
    return id;
  }

  /** All known ids, ordered by peer number. */
  get all(): string[] {
    return this.ids.slice();
  }

  /** Throws PeerTableFull if the id is new and the table is full. */
  peerOf(id: string): Peer {
    const known = this.numbers.get(id);
    if (known !== undefined) return known;
    if (this.ids.length >= MAX_PEERS)
      throw new PeerTableFull(`the peer table is full (${MAX_PEERS} ids); restart the node`);
    const number = this.ids.push(id) - 1;
    this.ranks.push(rankOfId(id));
    this.numbers.set(id, number);
    return number;
  }

  rank(peer: Peer): number {
    return this.ranks[peer];
  }

  hash(bytes: Uint8Array): string {
    return hashBytes(bytes);
  }

  verify(signer: Peer, hash: string, signature: string): boolean {
    const mark = signature.indexOf(KEY_MARK);
    const publicKey = signature.slice(mark + 1);
    if (mark < 0 || idOfPublicKey(publicKey) !== this.ids[signer]) return false;
    if (this.verified.get(signature) === hash) return true;
    const message = Buffer.concat([DOCUMENT_DOMAIN, Buffer.from(hash)]);
    if (!this.check(publicKey, message, Buffer.from(signature.slice(0, mark), 'base64'))) return false;
    if (this.verified.size >= MAX_CACHED_SIGNATURES) this.verified.delete(this.verified.keys().next().value!);
    this.verified.set(signature, hash);
    return true;
  }

  verifyHello(publicKey: string, challenge: Uint8Array, address: string, signature: Uint8Array): boolean {
    return this.check(publicKey, helloMessage(challenge, address), signature);
  }

  verifyRequest(publicKey: string, text: string, signature: Uint8Array): boolean {
    return this.check(publicKey, requestMessage(text), signature);
  }

  /** Returns the peer number of an id, or null if the id is unknown. */
  find(id: string): Peer | null {
    return this.numbers.get(id) ?? null;
  }

  knows(id: string): boolean {
    return this.onRoster.has(id);
  }

  choose(): number {
    return 0;
  }

  once<T>(_shape: unknown, value: T): T {
    return value;
  }

  private peerOfStranger(id: string): Peer {
    if (!this.numbers.has(id) && this.strangers++ >= MAX_STRANGERS)
      throw new PeerTableFull(
        `the peer table has reached its limit of ${MAX_STRANGERS} ids from unknown senders`,
      );
    return this.peerOf(id);
  }

  private check(publicKey: string, message: Uint8Array, signature: Uint8Array): boolean {
    if (!PUBLIC_KEY.test(publicKey) || signature.length !== 64) return false;
    let key = this.keys.get(publicKey);
    if (key === undefined) {
      key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: publicKey }, format: 'jwk' });
      if (this.keys.size >= MAX_CACHED_KEYS) this.keys.delete(this.keys.keys().next().value!);
    } else this.keys.delete(publicKey);
    this.keys.set(publicKey, key);
    return verify(null, message, key, signature);
  }
}
