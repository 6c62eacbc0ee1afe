/**
 * The WebSocket on the anonymous user port of `watershed live`, for clients of releases up to 0.2.0. Later clients use
 * `POST /v1/envelopes`. Each frame is signed together with the receiver's nonce and a sequence number, to prevent replay.
 */
import { randomBytes } from 'node:crypto';
import type { Server as HttpServer } from 'node:http';
import type { Server, Socket } from 'socket.io';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Site } from '../../formats/host-check.ts';
import { joinContents, splitContents, type OutgoingFrame } from '../base/frames.ts';
import { idOfPublicKey, signFrame, type LiveIds } from '../base/identity.ts';
import { refsOf } from './content-transfer.ts';
import { isStalled } from './link.ts';
import type { AuthenticFrame, Transport } from './transport.ts';

const NONCE_BYTES = 32;
/** Number of keys whose connection is remembered for replies. The oldest are evicted. */
const MAX_CLIENTS = 1_024;

export class ClientSockets {
  private readonly transport: Transport;
  private readonly ids: LiveIds;
  private readonly server: Server;
  /** Sends a frame on the latest connection of a key, by id. */
  private readonly replies = new Map<string, (frame: OutgoingFrame) => void>();

  constructor(http: HttpServer, site: Site, transport: Transport, ids: LiveIds) {
    this.transport = transport;
    this.ids = ids;
    this.server = transport.serveSockets(http, site);
    this.server.on('connection', (socket) => this.accept(socket));
  }

  /** Returns false unless the envelope is for a connected client. */
  send(envelope: Envelope, bytes: Uint8Array): boolean {
    const to = this.ids.idOf(envelope.to);
    const reply = this.replies.get(to);
    if (reply === undefined || this.isNode(to)) return false;
    const contents = this.transport.carrier.pack(refsOf(envelope));
    if (typeof contents !== 'string') reply({ bytes, contents });
    return true;
  }

  close(): void {
    this.server.engine.close();
  }

  private isNode(id: string): boolean {
    return this.transport.standingOf(id) !== 'stranger';
  }

  private accept(socket: Socket): void {
    const { replies, transport } = this;
    const offered: unknown = socket.handshake.auth['nonce'];
    const sent = { nonce: Buffer.from(typeof offered === 'string' ? offered : '', 'hex'), n: 0 };
    const received = { nonce: randomBytes(NONCE_BYTES), n: 0 };
    const reply = ({ bytes, contents }: OutgoingFrame): void => {
      if (sent.nonce.length !== NONCE_BYTES || isStalled(socket.conn)) return;
      sent.n++;
      const signature = signFrame(transport.identity, sent, bytes);
      socket.emit(
        'envelope',
        transport.identity.publicKey,
        sent.n,
        bytes,
        signature,
        ...joinContents(contents),
      );
    };
    socket.on('envelope', (...words: unknown[]) => {
      const frame = this.verify(words, received);
      if (typeof frame !== 'string') replies.set(frame.from, reply);
      if (replies.size > MAX_CLIENTS) replies.delete(replies.keys().next().value!);
      transport.receiveFromClient(frame);
    });
    socket.once('disconnect', () => {
      for (const [id, one] of replies) if (one === reply) replies.delete(id);
    });
    socket.emit('nonce', received.nonce);
  }

  /** Returns the reason if the frame is refused. Otherwise advances `received`. */
  private verify(
    [publicKey, n, bytes, signature, marks, run]: unknown[],
    received: { readonly nonce: Uint8Array; n: number },
  ): AuthenticFrame | string {
    const contents = splitContents(marks, run);
    const isNumbered = typeof n === 'number' && Number.isSafeInteger(n) && n > 0;
    const isBinary = bytes instanceof Uint8Array && signature instanceof Uint8Array;
    if (typeof publicKey !== 'string' || !isNumbered || !isBinary || contents === null)
      return 'malformed frame';
    if (!this.ids.verifyFrame(publicKey, { ...received, n }, bytes, signature)) return 'bad signature';
    if (n <= received.n) return 'said before';
    received.n = n;
    const from = idOfPublicKey(publicKey);
    return this.isNode(from) ? 'node on the user port' : { from, bytes, contents };
  }
}
