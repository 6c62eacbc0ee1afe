/**
 * Limits a tunnel's unacknowledged bytes, because every envelope on the connection waits behind them. The window follows the
 * delay, as in LEDBAT (RFC 6817): it grows until acknowledgements take longer than on the idle link, and then shrinks.
 */

const TARGET_DELAY_MS = 80;
const MIN_WINDOW_BYTES = 32 * 1024;
const MAX_WINDOW_BYTES = 4 * 1024 * 1024;
const PIECES_PER_WINDOW = 4;
/** The factor by which the window changes in one round trip, less one. */
const GAIN = 0.25;
/** After this long without data, the link is measured afresh. */
const IDLE_MS = 2_000;

export class SendWindow {
  private windowBytes = MIN_WINDOW_BYTES;
  private unacknowledgedBytes = 0;
  private fastestMs = Infinity;
  private acknowledgedMs = 0;

  /** Returns the size of the next piece, or 0 while the window is full. */
  nextPieceBytes(nowMs: number): number {
    if (this.unacknowledgedBytes === 0 && nowMs > this.acknowledgedMs + IDLE_MS) {
      this.windowBytes = MIN_WINDOW_BYTES;
      this.fastestMs = Infinity;
    }
    return this.unacknowledgedBytes < this.windowBytes ? Math.ceil(this.windowBytes / PIECES_PER_WINDOW) : 0;
  }

  noteSent(bytes: number): void {
    this.unacknowledgedBytes += bytes;
  }

  writeOff(bytes: number): void {
    this.unacknowledgedBytes -= bytes;
  }

  noteAcknowledged(bytes: number, sentMs: number, nowMs: number): void {
    this.fastestMs = Math.min(this.fastestMs, nowMs - sentMs);
    if (nowMs - sentMs > this.fastestMs + TARGET_DELAY_MS)
      this.windowBytes = Math.max(MIN_WINDOW_BYTES, this.windowBytes - GAIN * bytes);
    else if (2 * this.unacknowledgedBytes >= this.windowBytes)
      this.windowBytes = Math.min(MAX_WINDOW_BYTES, this.windowBytes + GAIN * bytes);
    this.unacknowledgedBytes -= bytes;
    this.acknowledgedMs = nowMs;
  }
}
