export class QueueError extends Error {
  override readonly name = 'QueueError';
}

export class RunsDiffer extends QueueError {}

/** The server did not answer the first connection. */
export class QueueUnreachable extends QueueError {}
