import { randomBytes } from 'node:crypto';
import { hashBytes } from '../../base/identity.ts';

const MAX_KEYS = 4_096;

/** An idempotency key was reused for a different request. */
export class KeyReused extends Error {
  override readonly name = 'KeyReused';
}

/** Maps each Idempotency-Key to its request, oldest first, so that a retry is the same request (R5.3-2). */
export class IdempotencyKeys {
  private readonly keys = new Map<string, { n: number; fingerprint: string; untilMs: number }>();
  private readonly rememberMs: number;

  /** @param rememberMs must not exceed the time for which the core caches outcomes */
  constructor(rememberMs: number) {
    this.rememberMs = rememberMs;
  }

  /** Returns the number of the request with this key. Throws KeyReused if that request was different. */
  find(key: string, asked: unknown): number | undefined {
    const nowMs = performance.now();
    for (const [old, { untilMs }] of this.keys) {
      if (untilMs > nowMs) break;
      this.keys.delete(old);
    }
    const known = this.keys.get(key);
    if (known === undefined || known.untilMs <= nowMs) return undefined;
    if (known.fingerprint !== fingerprintOf(asked)) throw new KeyReused();
    return known.n;
  }

  /** @param extraMs the additional time for a request with a long deadline */
  remember(key: string, n: number, asked: unknown, extraMs = 0): void {
    this.keys.delete(key);
    const oldest = this.keys.keys().next();
    if (this.keys.size >= MAX_KEYS && oldest.done === false) this.keys.delete(oldest.value);
    this.keys.set(key, {
      n,
      fingerprint: fingerprintOf(asked),
      untilMs: performance.now() + this.rememberMs + extraMs,
    });
  }
}

/** Derives a signed request's id from its idempotency key, so that all gateways give a retry the same id (R5.3-2). */
export function requestIdOfKey(person: string, key: string | null): { boot: number; n: number } {
  const hash = key === null ? randomBytes(32).toString('hex') : hashBytes(`${person}\n${key}`);
  return { boot: parseInt(hash.slice(0, 7), 16), n: parseInt(hash.slice(8, 20), 16) };
}

function fingerprintOf(asked: unknown): string {
  return hashBytes(JSON.stringify(asked));
}
