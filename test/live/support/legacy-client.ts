import { randomBytes } from 'node:crypto';
import { io, type Socket } from 'socket.io-client';
import { decodeEnvelope, Encoder } from '../../../core/node/codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { REFUSED, type Refused } from '../../../core/schema/kinds.ts';
import { joinContents, type FrameContent } from '../../../live/base/frames.ts';
import { signFrame, type Identity, LiveIds } from '../../../live/base/identity.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { until } from './pilot.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { explainReceived } from '../../../core/wording/released.ts';
import { readCard } from '../../../live/client/caller.ts';

/** A WebSocket to an anonymous user port, as clients of releases up to 0.2.0 open it. */
export interface LegacySocket {
  readonly socket: Socket;
  /** The node's nonce, and the number of the last frame sent. */
  readonly sent: { readonly nonce: Uint8Array; n: number };
  /** The nonce with which the node signs its replies. */
  readonly nonce: Uint8Array;
}

export async function openLegacySocket(url: string): Promise<LegacySocket> {
  const nonce = randomBytes(32);
  const socket = io(url, {
    transports: ['websocket'],
    forceNew: true,
    auth: { nonce: nonce.toString('hex') },
  });
  const theirs = await new Promise<Uint8Array>((resolve) => socket.once('nonce', resolve));
  return { socket, sent: { nonce: theirs, n: 0 }, nonce };
}

/** Builds the next frame of the connection, signed by `signer`. */
export function signed(
  voice: LegacySocket,
  bytes: Uint8Array,
  signer: Identity,
  contents: FrameContent[] = [],
): unknown[] {
  const place = { ...voice.sent, n: ++voice.sent.n };
  const signature = signFrame(signer, place, bytes);
  return [signer.publicKey, place.n, bytes, signature, ...joinContents(contents)];
}

export interface ReceivedMessage {
  readonly kind: number;
  readonly n: number;
  readonly body: unknown;
}

/**
 * A protocol client with its own key. It sends to one node, and receives replies over the same connection.
 */
export class Caller {
  readonly identity: Identity;
  private readonly voice: LegacySocket;
  readonly ids: LiveIds;
  private readonly to: string;
  private readonly received: ReceivedMessage[] = [];
  private nextN = 1;

  static async open(url: string, identity: Identity, ids = new LiveIds([])): Promise<Caller> {
    return new Caller(await openLegacySocket(url), (await readCard(url)).id, identity, ids);
  }

  private constructor(voice: LegacySocket, to: string, identity: Identity, ids: LiveIds) {
    this.voice = voice;
    this.to = to;
    this.identity = identity;
    this.ids = ids;
    voice.socket.on('envelope', (...frame: unknown[]) => {
      const { kind, n, body } = this.decode(frame[2] as Uint8Array);
      this.received.push({ kind, n, body });
    });
  }

  /** Sends a message, and returns the request number that its replies will carry. */
  say(kind: number, body: unknown, contents: FrameContent[] = []): number {
    const envelope = testEnvelope();
    const n = this.nextN++;
    envelope.kind = kind;
    envelope.from = envelope.origin = this.ids.peerOf(this.identity.id);
    envelope.to = this.ids.peerOf(this.to);
    envelope.n = n;
    envelope.body = body;
    const bytes = new Encoder(this.ids).envelope(envelope);
    this.voice.socket.emit('envelope', ...signed(this.voice, bytes, this.identity, contents));
    return n;
  }

  /** Returns the next reply to a request that is of the given kind or a refusal. Rejects on timeout. */
  async hear(n: number, kind: number, withinMs = 10_000): Promise<ReceivedMessage> {
    const isIt = (one: ReceivedMessage): boolean =>
      one.n === n && (one.kind === kind || one.kind === REFUSED);
    await until(() => this.received.some(isIt), withinMs);
    return this.received.find(isIt)!;
  }

  /** Resolves to the body of the reply. Rejects on a refusal or a timeout. */
  async ask<T>(
    kind: number,
    body: unknown,
    wanted: number,
    contents?: FrameContent[],
    withinMs?: number,
  ): Promise<T> {
    const reply = await this.hear(this.say(kind, body, contents), wanted, withinMs);
    if (reply.kind === wanted) return reply.body as T;
    const { code, detail } = reply.body as Refused;
    throw new Error(`${ERROR_CODES[code]}: ${explainReceived(detail)}`);
  }

  close(): void {
    this.voice.socket.disconnect();
  }

  private decode(bytes: Uint8Array): Envelope {
    const envelope = new Envelope();
    const refusal = decodeEnvelope(bytes, this.ids, envelope);
    if (refusal !== null) throw new Error(`cannot decode the node's message: ${refusal}`);
    return envelope;
  }
}
