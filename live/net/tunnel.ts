/**
 * Byte streams inside the connection that an outbound-only node keeps to a gateway. The gateway opens one in place of a
 * TCP connection, to relay a user's request to that node. TLS runs inside it, so the node's usual guards apply.
 */
import { Duplex } from 'node:stream';

/** A writer waits while this many bytes are unacknowledged, so that it cannot crowd out envelopes. */
const WINDOW_BYTES = 1024 * 1024;
const MAX_UNREAD_BYTES = 32 * 1024 * 1024;
const MAX_STREAMS = 64;

/** Either end of a socket.io connection. */
interface Connection {
  emit(event: string, ...words: unknown[]): unknown;
  on(event: string, listener: (...words: unknown[]) => void): unknown;
}

export class Tunnel {
  private readonly connection: Connection;
  private readonly streams = new Map<unknown, Duplex>();
  private nextN = 1;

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
      if (stream === undefined || typeof acknowledge !== 'function') return;
      acknowledge();
      if (data instanceof Uint8Array && stream.readableLength < MAX_UNREAD_BYTES) stream.push(data);
      else stream.destroy();
    });
    connection.on('tunnel-close', (n) => {
      this.streams.get(n)?.push(null);
      this.streams.delete(n);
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

  private add(n: number): Duplex {
    let unacknowledged = 0;
    let resume: (() => void) | null = null;
    const stream = new Duplex({
      allowHalfOpen: false,
      read: () => undefined,
      write: (data: Buffer, _encoding, done) => {
        if (!this.streams.has(n)) return done();
        unacknowledged += data.length;
        this.connection.emit('tunnel-data', n, Buffer.from(data), () => {
          unacknowledged -= data.length;
          const waiting = resume;
          resume = null;
          waiting?.();
        });
        if (unacknowledged < WINDOW_BYTES) done();
        else resume = done;
      },
      destroy: (error, done) => {
        if (this.streams.delete(n)) this.connection.emit('tunnel-close', n);
        done(error);
      },
    });
    this.streams.set(n, stream);
    return stream;
  }
}
