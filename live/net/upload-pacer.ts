/** Writes bulk data in pieces, at no more than `uploadRate` over all connections. Concurrent writers take turns. */
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

const MIN_PIECE_BYTES = 4 * 1024;
const MAX_PIECE_BYTES = 512 * 1024;
/** The duration of a piece, which is about how long a token waits behind it in a router. */
const PIECE_MS = 10;
/** Time that was lost to late timers is made up for, up to this much. */
const CATCH_UP_MS = 50;

export class UploadPacer {
  bytesPerSecond = Infinity;
  private nextTurnMs = 0;

  /** Resolves once the bytes have left this process, and rejects if the connection closes first. */
  async write(target: Writable, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const bytesPerMs = this.bytesPerSecond / 1_000;
      const size = Math.min(MAX_PIECE_BYTES, Math.max(MIN_PIECE_BYTES, Math.floor(bytesPerMs * PIECE_MS)));
      const piece = bytes.subarray(at, (at += size));
      const nowMs = performance.now();
      const turnMs = Math.max(this.nextTurnMs, nowMs - CATCH_UP_MS);
      this.nextTurnMs = turnMs + piece.length / bytesPerMs;
      if (turnMs > nowMs) await sleep(turnMs - nowMs);
      await writePiece(target, piece);
    }
  }
}

function writePiece(target: Writable, piece: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    target.once('close', reject).write(piece, (error) => {
      target.off('close', reject);
      if (error) reject(error);
      else resolve();
    });
  });
}
