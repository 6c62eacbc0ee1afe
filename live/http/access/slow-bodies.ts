/** Limits the bodies of requests and responses by their progress, so that a slow transfer finishes and a stalled one frees its buffers. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { MIN_KBIT_PER_S, MIN_WINDOW_BYTES, RATE_WINDOW_MS } from '../../base/minimum-rate.ts';
import { ApiError } from '../base/api-errors.ts';
import { apiOf } from '../base/apis.ts';

/** Ends an endless body, which Node reads and discards after a refusal. The largest valid body needs at most 2.5 hours. */
export const MAX_BODY_MS = 3 * 3_600_000;

const TOO_SLOW = `the request body arrived at less than ${MIN_KBIT_PER_S} kbit/s for ${RATE_WINDOW_MS / 1_000} s; check the connection and retry`;
const REFUSAL = {
  code: 'DEADLINE_EXCEEDED',
  definite: true,
  retryable: true,
  retryAfterMs: 0,
  detail: TOO_SLOW,
  struck: [],
};

/** Closes the connection if the request's body falls below the minimum rate. */
export function requireProgress(request: IncomingMessage, response: ServerResponse): void {
  const { socket } = request;
  let seenBytes = socket.bytesRead;
  const timer = setInterval(() => {
    if (request.complete) return stop();
    const windowBytes = socket.bytesRead - seenBytes;
    seenBytes = socket.bytesRead;
    if (windowBytes >= MIN_WINDOW_BYTES) return;
    // Write to the socket, as Node's own timeout does, because the route may still use `response` when its read fails.
    if (!response.headersSent) response.socket?.write(timeoutReplyTo(request));
    socket.destroy();
    stop();
  }, RATE_WINDOW_MS).unref();
  const stop = (): void => clearInterval(timer);
  request.once('close', stop);
}

function timeoutReplyTo(request: IncomingMessage): string {
  const error = new ApiError(408, 'deadline_exceeded', TOO_SLOW);
  const body = JSON.stringify(apiOf(request)?.bodyOf(error) ?? REFUSAL);
  return [
    'HTTP/1.1 408 Request Timeout',
    'Connection: close',
    'Content-Type: application/json',
    `Content-Length: ${body.length}`,
    '',
    body,
  ].join('\r\n');
}

/** Closes the connection if data waits for the client, and the client reads it at less than the minimum rate. */
export function requireReading({ socket }: IncomingMessage, response: ServerResponse): void {
  /** The bytes that must have been sent by the next check. Null while the client keeps up. */
  let dueBytes: number | null = null;
  const timer = setInterval(() => {
    // Node counts a write as unsent until all of it is sent, so the client may have read nearly all of `bytesWritten`.
    const { bytesWritten, writableLength } = socket;
    if (writableLength === 0) dueBytes = null;
    else if (dueBytes !== null && bytesWritten < dueBytes) socket.destroy();
    else dueBytes = Math.max(dueBytes ?? 0, bytesWritten - writableLength) + MIN_WINDOW_BYTES;
    if (socket.destroyed) clearInterval(timer);
  }, RATE_WINDOW_MS).unref();
  response.once('close', () => clearInterval(timer));
}
