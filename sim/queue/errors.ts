/** An error in distributed execution, with a message for the user. */
export class QueueFault extends Error {
  override readonly name = 'QueueFault';
}

/** Two executions of the same run gave different digests. */
export class RunsDiffer extends QueueFault {}
