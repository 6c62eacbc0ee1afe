/** Limits the memory of embeddings that no node has fetched yet. A job waits for room before it runs, so no result is lost. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Ref } from '../../core/kernel/shape.ts';
import type { Contents } from './contents.ts';

/** Half of the content buffer, so that other members' prompts and answers still fit. */
const ROOM_BYTES = 32 * 1024 * 1024;
const POLL_MS = 20;

/** Ends a reservation. The job's result, if any, then occupies the room until it has been delivered. */
export type Settle = (result: Ref | null) => void;

export class ResultRoom {
  private readonly contents: Contents;
  private readonly results = new Set<Ref>();
  /** In order of arrival. */
  private readonly waiting = new Set<AbortSignal>();
  private reservedBytes = 0;

  constructor(contents: Contents) {
    this.contents = contents;
  }

  /** Resolves once there is room, or the job has been aborted. */
  async reserve(sizeBytes: number, signal: AbortSignal): Promise<Settle> {
    this.waiting.add(signal);
    while (!signal.aborted && !this.mayStart(sizeBytes, signal)) await sleep(POLL_MS);
    this.waiting.delete(signal);
    this.reservedBytes += sizeBytes;
    return (result) => {
      this.reservedBytes -= sizeBytes;
      if (result !== null) this.results.add(result);
    };
  }

  private mayStart(sizeBytes: number, signal: AbortSignal): boolean {
    if (this.waiting.values().next().value !== signal) return false;
    let usedBytes = this.reservedBytes;
    for (const result of this.results) {
      if (this.contents.isNeeded(result.hash)) usedBytes += result.sizeBytes;
      else this.results.delete(result);
    }
    return usedBytes + sizeBytes <= ROOM_BYTES;
  }
}
