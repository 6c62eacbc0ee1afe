/**
 * Detects a connection that a router has dropped without telling either end.
 *
 * The accepting end acknowledges whatever bytes it reads, even those of an unfinished frame. Missing acknowledgements alone
 * prove nothing, because the link may be congested or the peer busy. The connection counts as dropped only if a new one to
 * the same peer succeeds while it stays silent.
 */
import type { Duplex } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

const ACKNOWLEDGE_MS = 1_000;
const SILENT_MS = 2_000;
/** After a successful probe, the old connection gets twice the probe's duration, within these limits. */
const MIN_GRACE_MS = 500;
const MAX_GRACE_MS = 4_000;

/** Calls `acknowledge` after bytes have arrived: at once, or when the last call is a second old. */
export function acknowledgeBytes(socket: Duplex, acknowledge: () => void): void {
  let isResting = false;
  let isOwed = false;
  const proceed = (): void => {
    isResting = isOwed;
    if (!isOwed) return;
    isOwed = false;
    acknowledge();
    setTimeout(proceed, ACKNOWLEDGE_MS).unref();
  };
  socket.on('data', () => {
    isOwed = true;
    if (!isResting) proceed();
  });
}

export class LinkWatch {
  private readonly probe: () => Promise<boolean>;
  private readonly onDropped: () => void;
  /** Identifies the current wait for an acknowledgement. Null if none is due. */
  private timer: NodeJS.Timeout | null = null;

  /** @param probe resolves to true if the peer completes a handshake on a new connection */
  constructor(socket: Duplex, probe: () => Promise<boolean>, onDropped: () => void) {
    this.probe = probe;
    this.onDropped = onDropped;
    socket.on('data', () => this.stopWaiting());
  }

  noteSent(): void {
    this.timer ??= setTimeout(() => void this.check(this.timer!), SILENT_MS).unref();
  }

  stopWaiting(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  private async check(wait: NodeJS.Timeout): Promise<void> {
    // Timers run before reads, so after a pause of this process the acknowledgement may be unread.
    const isSilent = (): Promise<boolean> => nextTurn().then(() => this.timer === wait);
    if (!(await isSilent())) return;
    const startMs = performance.now();
    const isReachable = await this.probe();
    const graceMs = Math.min(MAX_GRACE_MS, Math.max(MIN_GRACE_MS, 2 * (performance.now() - startMs)));
    if (isReachable) await sleep(graceMs, undefined, { ref: false });
    if (!(await isSilent())) return;
    if (isReachable) this.onDropped();
    else wait.refresh();
  }
}
