/** Connections to a node's peer port, on which a test sends envelopes with any key. */
import { once } from 'node:events';
import { io, type Socket } from 'socket.io-client';
import { decodeEnvelope, Encoder } from '../../../core/node/codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { REFUSED } from '../../../core/schema/kinds.ts';
import { bareFrame, readBareFrame, type FrameContent } from '../../../live/base/frames.ts';
import type { Identity, LiveIds } from '../../../live/base/identity.ts';
import { readCard, readFrom } from '../../../live/client/caller.ts';
import { OWN_GREETING } from '../../../live/net/greeting.ts';
import { LINK_NONCE } from '../../../live/net/link.ts';
import { PeerAgent } from '../../../live/net/peer-tls.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { until } from './pilot.ts';

/** Connects to the peer port of the node with this user port. The node replies to a stranger on the same connection. */
export async function openPeerSocket(userUrl: string, identity: Identity): Promise<Socket> {
  const { address } = await readFrom(userUrl, '/v1/node');
  const socket = io(String(address), {
    transports: ['websocket'],
    forceNew: true,
    reconnection: false,
    agent: new PeerAgent(identity, null) as never,
    auth: { greeting: OWN_GREETING, nonce: LINK_NONCE.toString('hex') },
  });
  await once(socket as never, 'connect');
  return socket;
}

export function frameOf(bytes: Uint8Array, contents: FrameContent[] = []): unknown[] {
  return bareFrame({ bytes, contents });
}

/** A stranger that sends messages to one node, and collects the replies. */
export class Caller {
  private readonly socket: Socket;
  private readonly from: number;
  private readonly to: number;
  private readonly ids: LiveIds;
  private readonly received: Envelope[] = [];
  private nextN = 1;

  static async open(url: string, identity: Identity, ids: LiveIds): Promise<Caller> {
    return new Caller(await openPeerSocket(url, identity), identity.id, (await readCard(url)).id, ids);
  }

  private constructor(socket: Socket, from: string, to: string, ids: LiveIds) {
    this.socket = socket;
    this.from = ids.peerOf(from);
    this.to = ids.peerOf(to);
    this.ids = ids;
    socket.on('bare', (...frame: unknown[]) => {
      const envelope = new Envelope();
      const refusal = decodeEnvelope(readBareFrame(frame)!.bytes, ids, envelope);
      if (refusal !== null) throw new Error(`cannot decode the node's message: ${refusal}`);
      this.received.push(envelope);
    });
  }

  /** Sends a message, and returns the request number that its replies will carry. */
  say(kind: number, body: unknown): number {
    const { from, to } = this;
    const n = this.nextN++;
    const envelope = Object.assign(testEnvelope(), { kind, from, origin: from, to, n, body });
    this.socket.emit('bare', ...frameOf(new Encoder(this.ids).envelope(envelope)));
    return n;
  }

  /** Returns the reply to a request that is of the given kind or a refusal. */
  async hear(n: number, kind: number): Promise<Envelope | null> {
    const isReply = (one: Envelope): boolean => one.n === n && (one.kind === kind || one.kind === REFUSED);
    await until(() => this.received.some(isReply), 10_000);
    return this.received.find(isReply) ?? null;
  }

  close(): void {
    this.socket.disconnect();
  }
}
