/**
 * Divides a node's memory for HTTP requests between callers (R2-13). A request reserves bytes before it reads its body or
 * collects a large result, and keeps them until its response has ended. While it waits, TCP holds back the sender.
 */
import type { IncomingMessage } from 'node:http';
import type { Request, RequestHandler } from 'express';

const MIB = 1024 * 1024;
const TOTAL_BYTES = 64 * MIB;
const SHARE_BYTES = 12 * MIB;
/** A request of this size never waits. Its connection's buffers are as large, and connections are limited. */
export const SMALL_BYTES = 64 * 1024;
/** Each waiting request occupies those buffers, so a caller may have only this many. */
const MAX_WAITING = 128;
const MAX_WAIT_MS = 30_000;

export class ShareUsed extends Error {
  override readonly name = 'ShareUsed';

  constructor() {
    super("the gateway's memory for your requests is in use; retry when some have ended");
  }
}

interface Holder {
  readonly caller: string;
  bytes: number;
  isEnded: boolean;
}

interface Waiter {
  readonly holder: Holder;
  readonly bytes: number;
  readonly end: (isGranted: boolean) => void;
}

const holders = new WeakMap<IncomingMessage, { readonly shares: MemoryShares; readonly holder: Holder }>();

/** Sets a request's reservation to `bytes`, once there is room. Rejects with ShareUsed if none comes within `waitMs`. */
export function reserve(request: IncomingMessage, bytes: number, waitMs = MAX_WAIT_MS): Promise<void> {
  const { shares, holder } = holders.get(request)!;
  return shares.resize(holder, bytes, waitMs);
}

export function reservedBytesOf(request: IncomingMessage): number {
  return holders.get(request)!.holder.bytes;
}

export class MemoryShares {
  /** Number of requests that found no room. */
  refused = 0;
  private readonly bytesByCaller = new Map<string, number>();
  /** In order of arrival. */
  private readonly waiters = new Set<Waiter>();

  /** Returns middleware that lets later handlers call `reserve`. Requests share if `callerOf` gives them the same name. */
  track(callerOf: (request: Request) => string): RequestHandler {
    return (request, response, next) => {
      const holder = { caller: callerOf(request), bytes: 0, isEnded: false };
      holders.set(request, { shares: this, holder });
      const { socket } = request;
      const release = (): void => {
        socket.off('close', release);
        this.release(holder);
      };
      response.once('close', release);
      // A pipelined response does not close with its connection until its turn has come.
      if (response.socket === null) socket.once('close', release);
      if (socket.destroyed) release();
      next();
    };
  }

  resize(holder: Holder, bytes: number, waitMs: number): Promise<void> {
    if (holder.isEnded) return Promise.reject(new ShareUsed());
    if (bytes <= Math.max(holder.bytes, SMALL_BYTES) || this.hasRoom(holder)) {
      this.set(holder, bytes);
      this.grantWaiters();
      return Promise.resolve();
    }
    const waiting = [...this.waiters].filter((one) => one.holder.caller === holder.caller).length;
    return new Promise((resolve, reject) => {
      const end = (isGranted: boolean): void => {
        clearTimeout(timer);
        this.waiters.delete(waiter);
        if (isGranted) return resolve();
        if (!holder.isEnded) this.refused++;
        reject(new ShareUsed());
      };
      const timer = setTimeout(() => end(false), waitMs).unref();
      const waiter = { holder, bytes, end };
      if (waiting < MAX_WAITING) this.waiters.add(waiter);
      else end(false);
    });
  }

  /**
   * The test ignores the request's own size, so a request of any size gets its turn. It also prevents deadlock between
   * requests that grow: the request that was granted room last still passes it.
   *
   * The total counts at most one share of each caller, so one caller's oversized request never makes others wait.
   */
  private hasRoom({ caller, bytes }: Holder): boolean {
    const heldBytes = this.bytesOf(caller) - bytes;
    let freeBytes = TOTAL_BYTES - heldBytes;
    for (const [other, its] of this.bytesByCaller)
      if (other !== caller) freeBytes -= Math.min(its, SHARE_BYTES);
    return heldBytes < Math.min(SHARE_BYTES, freeBytes);
  }

  /** The caller that holds the least goes first. */
  private grantWaiters(): void {
    const heldBy = ({ holder }: Waiter): number => this.bytesOf(holder.caller);
    for (const waiter of [...this.waiters].sort((left, right) => heldBy(left) - heldBy(right))) {
      if (!this.hasRoom(waiter.holder)) continue;
      this.set(waiter.holder, waiter.bytes);
      waiter.end(true);
    }
  }

  private release(holder: Holder): void {
    holder.isEnded = true;
    for (const waiter of this.waiters) if (waiter.holder === holder) waiter.end(false);
    this.set(holder, 0);
    this.grantWaiters();
  }

  private set(holder: Holder, bytes: number): void {
    const heldBytes = this.bytesOf(holder.caller) + bytes - holder.bytes;
    holder.bytes = bytes;
    if (heldBytes === 0) this.bytesByCaller.delete(holder.caller);
    else this.bytesByCaller.set(holder.caller, heldBytes);
  }

  private bytesOf(caller: string): number {
    return this.bytesByCaller.get(caller) ?? 0;
  }
}
