export class QueueFault extends Error {
  override readonly name = 'QueueFault';
}

/** Two executions of the same run gave different digests. */
export class RunsDiffer extends QueueFault {}
