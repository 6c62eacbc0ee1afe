/** An extension could not be loaded, is missing, threw an exception or returned an invalid value. */
export class ExtensionError extends Error {
  static {
    // The prototype's name appears in stack traces, and an instance field would not.
    this.prototype.name = 'ExtensionError';
  }
}

/** Also tests the stack trace, because an error loses its class when it crosses from another thread or bundle. */
export function isExtensionError(error: unknown): error is Error {
  return (
    error instanceof Error && (error.name === 'ExtensionError' || /^ExtensionError\b/.test(error.stack ?? ''))
  );
}
