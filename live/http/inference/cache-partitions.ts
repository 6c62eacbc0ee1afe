/** Names the partition of the prompt cache that a request may use (R6.1-7). */
import { createHmac, randomBytes } from 'node:crypto';
import { stringifyInParts } from '../../inference/image-json.ts';
import type { Task } from '../../inference/task.ts';

/**
 * Users can submit prompts in the wire format, so a partition's name must be impossible to guess. The secret also hides
 * the account from the serving node. It is never stored, so each gateway process has its own partitions.
 */
const SECRET = randomBytes(32);

/** Returns an opaque name that is equal only for equal parts. */
export function partitionOf(...parts: readonly unknown[]): string {
  const hmac = createHmac('sha256', SECRET);
  for (const bytes of stringifyInParts(parts)) hmac.update(bytes);
  return hmac.digest('hex').slice(0, 32);
}

/** A completion has no turns, so the beginning of its prompt identifies it. */
const OPENING_CHARACTERS = 256;

/** Returns a 48-bit hash that all turns of a conversation share, by which the core routes them to the same node. */
export function conversationOf(partition: string, model: string, task: Task): number {
  let opening: unknown = task.kind === 'complete' ? task.prompt.slice(0, OPENING_CHARACTERS) : null;
  if (task.kind === 'chat')
    opening = task.messages.slice(0, task.messages.findIndex(({ role }) => role === 'user') + 1);
  return Number.parseInt(partitionOf(partition, model, opening).slice(0, 12), 16);
}
