/** Slow links as TCP proxies on loopback, which need no privileges. They add no delay and lose nothing. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

const PIECE_BYTES = 16_384;
/** A link makes up for timers that fire this late, so that a busy machine does not slow it down. */
const CATCH_UP_MS = 100;

/** One direction of a link. Its connections take turns. */
export class SlowLink {
  mbit = Infinity;
  bytes = 0;
  private freeAtMs = 0;

  async *carry(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const data of source)
      for (let at = 0; at < data.length; at += PIECE_BYTES) {
        const piece = data.subarray(at, at + PIECE_BYTES);
        const nowMs = performance.now();
        this.freeAtMs = Math.max(this.freeAtMs, nowMs - CATCH_UP_MS) + piece.length / (this.mbit * 125);
        if (this.freeAtMs > nowMs) await sleep(this.freeAtMs - nowMs);
        this.bytes += piece.length;
        yield piece;
      }
  }
}

/** Returns the address of a new proxy for a port. `inward` carries the bytes towards that port. */
export async function startProxy(
  port: number,
  { inward = new SlowLink(), outward = new SlowLink() },
): Promise<string> {
  const options = { noDelay: true, allowHalfOpen: true };
  const proxy = createServer(options, (outer) => {
    const inner = connect({ ...options, port, host: '127.0.0.1' });
    const carry = (from: typeof outer, link: SlowLink, to: typeof outer): void =>
      void pipeline(link.carry(from), to, () => to.destroy());
    carry(outer, inward, inner);
    carry(inner, outward, outer);
  }).unref();
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}
