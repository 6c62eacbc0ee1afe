export class QueueFault extends Error {
  override readonly name = 'QueueFault';
}

export class RunsDiffer extends QueueFault {}
