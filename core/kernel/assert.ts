/** Signals a bug in our own code. The run stops, and the driver prints how to reproduce it. */
export class AssertionFailure extends Error {
  override readonly name = 'AssertionFailure';
}

/** Asserts a condition that must hold under any input or fault. External failures are values, never assertions. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(message);
}
