/** A client's WebSocket to a node without TLS. Every frame is signed. */
import { io, type Socket } from 'socket.io-client';
import { FrameReceiver, FrameSender, joinContents, readNonce, type OutgoingFrame } from '../base/frames.ts';
import { signFrame, type Identity, type LiveIds } from '../base/identity.ts';
import { readSignedFrame } from '../net/plain-frames.ts';

const CONNECT_MS = 5_000;

export class PlainConnection {
  private readonly socket: Socket;
  private readonly identity: Identity;
  private readonly sender: FrameSender;

  /** Resolves to null if no node accepts the connection. */
  static async open(
    url: string,
    identity: Identity,
    ids: LiveIds,
    onEnvelope: (bytes: Uint8Array) => void,
  ): Promise<PlainConnection | null> {
    const receiver = new FrameReceiver();
    const auth = { nonce: Buffer.from(receiver.nonce).toString('hex') };
    const socket = io(url, { transports: ['websocket'], forceNew: true, reconnection: false, auth });
    socket.on('envelope', (...sent: unknown[]) => {
      const frame = readSignedFrame(sent, ids, receiver);
      if (typeof frame !== 'string') onEnvelope(frame.bytes);
    });
    let timer: NodeJS.Timeout | undefined;
    const nonce = await new Promise<Uint8Array | null>((resolve) => {
      timer = setTimeout(() => resolve(null), CONNECT_MS);
      socket.once('connect_error', () => resolve(null));
      socket.once('nonce', (sent: unknown) => resolve(readNonce(sent)));
    });
    clearTimeout(timer);
    if (nonce !== null) return new PlainConnection(socket, identity, new FrameSender(nonce));
    socket.disconnect();
    return null;
  }

  private constructor(socket: Socket, identity: Identity, sender: FrameSender) {
    this.socket = socket;
    this.identity = identity;
    this.sender = sender;
  }

  send({ bytes, contents }: OutgoingFrame): void {
    const place = this.sender.nextPlace();
    const signature = signFrame(this.identity, place, bytes);
    this.socket.emit(
      'envelope',
      this.identity.publicKey,
      place.n,
      bytes,
      signature,
      ...joinContents(contents),
    );
  }

  close(): void {
    this.socket.disconnect();
  }
}
