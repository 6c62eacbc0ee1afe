/**
 * Session frames: a cheaper form of the signed frames of base/frames.ts, for small envelopes between nodes.
 *
 * A signed frame costs an Ed25519 signature, its verification, and four WebSocket messages, because socket.io sends each binary
 * argument separately. A session frame is one text message with an HMAC. The key is agreed once per connection:
 *
 * 1. The receiver sends an ECDH public key together with the connection's nonce.
 * 2. The sender replies with its own ECDH public key, and signs the nonce and both keys with its root key.
 * 3. Both derive the HMAC key from the shared secret and the nonce.
 *
 * The receiver's ECDH key needs no signature. If a third party replaces it, the sender signs the wrong key, and the receiver rejects
 * the session. Both forms of frame share one sequence number, which prevents replay. Frames are not encrypted in either form. A peer
 * that offers no key gets signed frames.
 */
import {
  createECDH,
  createHmac,
  createSecretKey,
  hkdfSync,
  timingSafeEqual,
  type ECDH,
  type KeyObject,
} from 'node:crypto';
import {
  joinContents,
  toBase64,
  type FramePosition,
  type ContentMark,
  type OutgoingFrame,
} from '../base/frames.ts';
import { idOfPublicKey, signFrame, type Identity, type LiveIds } from '../base/identity.ts';

/** For larger frames, base64 would cost more than the signature. */
const MAX_SESSION_FRAME_BYTES = 64 * 1024;

export type SessionOpening = [publicKey: string, exchangeKey: Uint8Array, signature: Uint8Array];
/** `bytes`, `mac` and `run` are in base64. */
export type SessionFrame = [n: number, bytes: string, mac: string, marks: ContentMark[], run: string];

export function createExchange(): ECDH {
  const exchange = createECDH('prime256v1');
  exchange.generateKeys();
  return exchange;
}

export class Session {
  /** The id of the node that sends. */
  readonly from: string;
  private readonly key: KeyObject;

  private constructor(from: string, key: KeyObject) {
    this.from = from;
    this.key = key;
  }

  /** The sender's side. Returns null if the receiver offered no valid key. */
  static open(
    identity: Identity,
    nonce: Uint8Array,
    offered: unknown,
  ): { session: Session; opening: SessionOpening } | null {
    if (!(offered instanceof Uint8Array)) return null;
    const exchange = createExchange();
    const key = deriveKey(exchange, offered, nonce);
    if (key === null) return null;
    const own = exchange.getPublicKey();
    const signature = signFrame(identity, openingPlace(nonce), Buffer.concat([offered, own]));
    return { session: new Session(identity.id, key), opening: [identity.publicKey, own, signature] };
  }

  /** The receiver's side. Returns null unless the opening was signed for this connection. */
  static accept(
    ids: LiveIds,
    exchange: ECDH,
    nonce: Uint8Array,
    opening: readonly unknown[],
  ): Session | null {
    const [publicKey, other, signature] = opening;
    if (typeof publicKey !== 'string' || !(other instanceof Uint8Array) || !(signature instanceof Uint8Array))
      return null;
    const signed = Buffer.concat([exchange.getPublicKey(), other]);
    if (!ids.verifyFrame(publicKey, openingPlace(nonce), signed, signature)) return null;
    const key = deriveKey(exchange, other, nonce);
    return key === null ? null : new Session(idOfPublicKey(publicKey), key);
  }

  /** Returns null if the frame is too large. The HMAC covers the blobs through their hashes in the envelope. */
  seal({ bytes, contents }: OutgoingFrame, n: number): SessionFrame | null {
    const size = contents.reduce((sum, content) => sum + (content?.length ?? 0), bytes.length);
    if (size > MAX_SESSION_FRAME_BYTES) return null;
    const [marks, run] = joinContents(contents);
    return [n, toBase64(bytes), this.macOf(n, bytes).toString('base64'), marks, toBase64(run)];
  }

  verify(n: number, bytes: Uint8Array, mac: Uint8Array): boolean {
    const expected = this.macOf(n, bytes);
    return mac.length === expected.length && timingSafeEqual(mac, expected);
  }

  private macOf(n: number, bytes: Uint8Array): Buffer {
    return createHmac('sha256', this.key).update(`${n}\n`).update(bytes).digest();
  }
}

/** Frames are numbered from 1, so the signature of an opening is never valid for a frame. */
function openingPlace(nonce: Uint8Array): FramePosition {
  return { nonce, n: 0 };
}

/** Returns null if `other` is not a point on the curve. */
function deriveKey(exchange: ECDH, other: Uint8Array, nonce: Uint8Array): KeyObject | null {
  try {
    return createSecretKey(
      new Uint8Array(hkdfSync('sha256', exchange.computeSecret(other), nonce, 'watershed session', 32)),
    );
  } catch {
    return null;
  }
}
