/** Load shedding by open requests and event loop lag. Early rejection leaves the client time to try another gateway. */
import type { Request, RequestHandler, Response } from 'express';
import { NOBODY, type Peer } from '../../../core/kernel/peers.ts';
import { exceedsShare } from '../../../core/schema/shares.ts';

const MAX_OPEN = 1_024;
/** This many requests are always admitted, whatever the lag. */
const MIN_ADMITTED = 32;
/** Event loop lag above which the node counts as overloaded. */
const BUSY_MS = 500;
const TICK_MS = 50;
/** The system limits the connections that can wait, so a responsive loop clears any backlog within this time. */
const MAX_BACKLOG_MS = 5_000;

const BEGAN = 'beganMs';

/** Returns the request's estimated arrival time, on the `performance.now()` clock. */
export function arrivalMsOf({ locals }: Response): number {
  return locals[BEGAN] as number;
}

export class OpenRequests {
  /** Number of requests rejected for overload. */
  refused = 0;
  private open = 0;
  private readonly openByCaller = new Map<Peer, number>();
  private readonly callerOf: (request: Request) => Peer | undefined;
  private readonly timer: NodeJS.Timeout;
  private tickMs = performance.now();
  /** The last lag, and when it expires. The backlog from a stall takes about as long as the stall to clear. */
  private lateMs = 0;
  private untilMs = 0;

  /** @param callerOf returns a request's account. Anonymous requests have one share together. */
  constructor(callerOf: OpenRequests['callerOf'] = () => undefined) {
    this.callerOf = callerOf;
    this.timer = setInterval(() => {
      const nowMs = performance.now();
      const lateMs = nowMs - this.tickMs - TICK_MS;
      this.tickMs = nowMs;
      // The backlog may not have shrunk while the loop was stalled again.
      this.untilMs += Math.max(0, lateMs);
      if (lateMs < this.lateMs && nowMs < this.untilMs) return;
      this.lateMs = Math.max(0, lateMs);
      this.untilMs = nowMs + Math.min(this.lateMs, MAX_BACKLOG_MS);
    }, TICK_MS);
    this.timer.unref();
  }

  /** Estimates how long a new request may have waited in the socket, because its real arrival time is unknown. */
  get waitedMs(): number {
    return Math.max(0, this.lateMs, performance.now() - this.tickMs - TICK_MS);
  }

  /** Returns middleware that admits a request, or calls `refuse` under overload. */
  guard(refuse: (response: Response) => void): RequestHandler {
    return (request, response, next) => {
      const caller = this.callerOf(request) ?? NOBODY;
      if (this.isOverloadedFor(caller)) {
        this.refused++;
        refuse(response);
        return;
      }
      this.count(caller, 1);
      response.locals[BEGAN] = performance.now() - this.waitedMs;
      response.once('close', () => this.count(caller, -1));
      next();
    };
  }

  close(): void {
    clearInterval(this.timer);
  }

  /** A lagging node refuses only the callers with at least the mean number of open requests (R2-13). */
  private isOverloadedFor(caller: Peer): boolean {
    const { open, openByCaller } = this;
    const held = openByCaller.get(caller) ?? 0;
    if (open >= MAX_OPEN || exceedsShare(held, MAX_OPEN - open)) return true;
    return open >= MIN_ADMITTED && this.waitedMs > BUSY_MS && held * openByCaller.size >= open;
  }

  private count(caller: Peer, change: 1 | -1): void {
    const held = (this.openByCaller.get(caller) ?? 0) + change;
    if (held === 0) this.openByCaller.delete(caller);
    else this.openByCaller.set(caller, held);
    this.open += change;
  }
}
