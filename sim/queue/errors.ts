/** Why runs cannot be shared between machines, in a sentence for people. */
export class QueueFault extends Error {
  override readonly name = 'QueueFault';
}

/** One run came out in two ways. */
export class RunsDiffer extends QueueFault {}
