/** The facts from which the command line decides whether a failed command may be repeated. */

/** The fields that the errors of remote calls share. */
export interface CallOutcome {
  /** True if the cause may pass, e.g. if the server did not answer. */
  readonly retryable: boolean;
  /** True if the call certainly had no effect. */
  readonly definite: boolean;
}

export const FINAL_REFUSAL: CallOutcome = { retryable: false, definite: true };
export const TEMPORARY_REFUSAL: CallOutcome = { retryable: true, definite: true };

/** The outcome of a call that got no valid reply. The server may have executed it, but a read has no effect. */
export function unanswered(method = 'GET'): CallOutcome {
  return { retryable: true, definite: isRead(method) };
}

function isRead(method: string): boolean {
  return method === 'GET' || method === 'HEAD';
}

let acceptedWrites = 0;

/** Records that a server accepted a call. A command whose next call fails may then be partly done. */
export function noteAccepted(method: string): void {
  if (!isRead(method)) acceptedWrites++;
}

export function countAcceptedWrites(): number {
  return acceptedWrites;
}

/** The base class of errors that state their outcome. */
export class CallError extends Error implements CallOutcome {
  /** True if the cause may pass. */
  readonly retryable: boolean;
  /** True if the request certainly had no effect and never will. */
  readonly definite: boolean;
  /** Replaces the command line's general advice, if a command has found the cause. */
  declare advice?: string;

  constructor(message?: string, { retryable = false, definite = true }: Partial<CallOutcome> = {}) {
    super(message);
    this.retryable = retryable;
    this.definite = definite;
  }
}
