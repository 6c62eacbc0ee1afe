/**
 * Byte streams inside the connection of a node that cannot be dialled. Its peer opens one in place of a TCP connection, to
 * download a blob or to relay a user's request. TLS runs inside it, so the node's usual guards apply.
 */
import { Duplex } from 'node:stream';
import { SendWindow } from './send-window.ts';

const MAX_UNREAD_BYTES = 32 * 1024 * 1024;
const MAX_STREAMS = 64;

/** Either end of a socket.io connection. */
interface Connection {
  emit(event: string, ...words: unknown[]): unknown;
  on(event: string, listener: (...words: unknown[]) => void): unknown;
}

interface Write {
  readonly n: number;
  readonly data: Buffer;
  readonly done: () => void;
}

export class Tunnel {
  private readonly connection: Connection;
  private readonly streams = new Map<unknown, Duplex>();
  private nextN = 1;
  private readonly window = new SendWindow();
  /** The unsent data, at most one write per stream. */
  private readonly writes: Write[] = [];
  private readonly unacknowledged = new Set<{ readonly n: number; readonly bytes: number }>();

  /** @param accept returns false to refuse a stream that the other end has opened */
  constructor(connection: Connection, accept: (stream: Duplex) => boolean = () => false) {
    this.connection = connection;
    connection.on('tunnel-open', (n) => {
      if (typeof n !== 'number' || this.streams.has(n)) return;
      const stream = this.add(n);
      if (this.streams.size > MAX_STREAMS || !accept(stream)) stream.destroy();
    });
    connection.on('tunnel-data', (n, data, acknowledge) => {
      const stream = this.streams.get(n);
      if (typeof acknowledge !== 'function') return;
      acknowledge();
      if (stream === undefined) return;
      if (data instanceof Uint8Array && stream.readableLength < MAX_UNREAD_BYTES) stream.push(data);
      else stream.destroy();
    });
    connection.on('tunnel-close', (n) => {
      this.streams.get(n)?.push(null);
      this.streams.delete(n);
      this.writeOff(n);
    });
    connection.on('disconnect', () => this.close());
  }

  open(): Duplex {
    const n = this.nextN++;
    this.connection.emit('tunnel-open', n);
    return this.add(n);
  }

  close(): void {
    for (const stream of this.streams.values()) stream.destroy();
  }

  /** Fills the window with one piece of each stream in turn. */
  private sendPieces(): void {
    while (this.writes.length > 0) {
      const size = this.window.nextPieceBytes(performance.now());
      if (size === 0) return;
      const { n, data, done } = this.writes.shift()!;
      const isOpen = this.streams.has(n);
      if (isOpen) this.sendPiece(n, data.subarray(0, size));
      if (isOpen && data.length > size) this.writes.push({ n, data: data.subarray(size), done });
      else done();
    }
  }

  private sendPiece(n: number, data: Buffer): void {
    const sentMs = performance.now();
    const piece = { n, bytes: data.length };
    this.unacknowledged.add(piece);
    this.window.noteSent(piece.bytes);
    this.connection.emit('tunnel-data', n, Buffer.from(data), () => {
      if (this.unacknowledged.delete(piece))
        this.window.noteAcknowledged(piece.bytes, sentMs, performance.now());
      this.sendPieces();
    });
  }

  /** Frees a closed stream's part of the window, without waiting for the acknowledgement of its data. */
  private writeOff(n: unknown): void {
    for (const piece of this.unacknowledged)
      if (piece.n === n && this.unacknowledged.delete(piece)) this.window.writeOff(piece.bytes);
    this.sendPieces();
  }

  private add(n: number): Duplex {
    const stream = new Duplex({
      allowHalfOpen: false,
      read: () => undefined,
      write: (data: Buffer, _encoding, done) => {
        this.writes.push({ n, data, done });
        this.sendPieces();
      },
      destroy: (error, done) => {
        if (this.streams.delete(n)) this.connection.emit('tunnel-close', n);
        this.writeOff(n);
        done(error);
      },
    });
    this.streams.set(n, stream);
    return stream;
  }
}
