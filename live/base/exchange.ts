/** An HTTP request with an idle timeout. A slow transfer may take any time as long as data keeps arriving. */
import { clientFetch, type ClientRequest } from './client-fetch.ts';

export interface Answer {
  readonly ok: boolean;
  readonly status: number;
  readonly statusText: string;
  readonly headers: Headers;
  readonly bytes: Uint8Array;
}

export interface ExchangeOptions {
  /** Idle timeout. */
  readonly silentMs: number;
  /** Size limit of the response body. */
  readonly maxBytes?: number;
  /** Receives the body of a successful response as it arrives. */
  readonly onData?: ((data: Uint8Array) => void) | undefined;
}

/** The response was missing or incomplete. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
  /** The connection was refused, so the server never received the request. */
  readonly isRefused: boolean;

  constructor(message: string, isRefused = false) {
    super(message);
    this.isRefused = isRefused;
  }
}

/** Minimum upload rate in bytes per ms (128 kbit/s). Upload progress is invisible because the OS buffers megabytes. */
const MIN_UPLOAD_RATE = 16;

/** Throws ExchangeError. */
export async function exchange(
  url: string,
  request: Omit<RequestInit, 'body' | 'signal'> & { readonly body?: string | Uint8Array },
  { silentMs, maxBytes = Infinity, onData }: ExchangeOptions,
): Promise<Answer> {
  const silence = new AbortController();
  const waitFor = (ms: number): NodeJS.Timeout =>
    setTimeout(
      () => silence.abort(new ExchangeError(`timed out after ${Math.ceil(ms / 1_000)} s without data`)),
      ms,
    );
  let timer = waitFor(silentMs + (request.body?.length ?? 0) / MIN_UPLOAD_RATE);
  try {
    const init = { ...request, signal: silence.signal } as ClientRequest;
    const { ok, status, statusText, headers, body } = await clientFetch(url, init);
    const pieces: Uint8Array[] = [];
    let length = 0;
    for await (const piece of body ?? []) {
      clearTimeout(timer);
      timer = waitFor(silentMs);
      pieces.push(piece as Uint8Array);
      length += (piece as Uint8Array).length;
      if (length > maxBytes) throw new ExchangeError(`has more than ${maxBytes} bytes`);
      if (ok) onData?.(piece as Uint8Array);
    }
    return { ok, status, statusText, headers, bytes: Buffer.concat(pieces) };
  } catch (error) {
    throw error instanceof ExchangeError ? error : toExchangeError(error as Error);
  } finally {
    clearTimeout(timer);
  }
}

/** Extracts the real reason, which `fetch` hides in the cause (only in its code, if it tried several addresses). */
function toExchangeError({ message, cause }: Error): ExchangeError {
  const { message: reason = '', code = '' } = (cause ?? {}) as NodeJS.ErrnoException;
  if (code === 'ECONNREFUSED') return new ExchangeError(reason || 'connection refused', true);
  const isBroken = message === 'terminated' || code === 'UND_ERR_SOCKET';
  const said = reason || code || message;
  return new ExchangeError(
    isBroken ? `the connection closed before the response was complete (${said})` : said,
  );
}
