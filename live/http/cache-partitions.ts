/** Names the partition of the prompt cache that a request may use (R6.1-7). */
import { createHmac, randomBytes } from 'node:crypto';

/**
 * Users can submit prompts in the wire format, so a partition's name must be impossible to guess. The secret also hides
 * the account from the serving node. It is never stored, so each gateway process has its own partitions.
 */
const SECRET = randomBytes(32);

/** Returns an opaque name that is equal only for equal parts. */
export function partitionOf(...parts: readonly unknown[]): string {
  return createHmac('sha256', SECRET).update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}
