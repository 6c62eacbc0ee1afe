/** Random values that keep callers apart in a server's prompt cache (R6.1-7). */
import { randomUUID } from 'node:crypto';

/** A caller's salt is forgotten after this long without a request, which makes their cached prompts unreachable. */
const SALT_MS = 5 * 60_000;
const MAX_SALTS = 10_000;

export class CacheSalts {
  /** By cache partition, least recently used first. */
  private readonly salts = new Map<string, { salt: string; untilMs: number }>();

  /** A job without a partition, such as one that reads pods, gets a salt that no other job has. */
  of(partition: string | undefined): string {
    if (partition === undefined) return randomUUID();
    const nowMs = performance.now();
    for (const [key, { untilMs }] of this.salts) {
      if (untilMs > nowMs && this.salts.size < MAX_SALTS) break;
      this.salts.delete(key);
    }
    const salt = this.salts.get(partition)?.salt ?? randomUUID();
    this.salts.delete(partition);
    this.salts.set(partition, { salt, untilMs: nowMs + SALT_MS });
    return salt;
  }
}
