/** Limits a request body by its progress, so that a slow upload finishes and a stalled one frees its buffers. */
import type { IncomingMessage, ServerResponse } from 'node:http';

const MIN_KBIT_PER_S = 32;
/** The rate is measured in each window separately, so a fast start does not excuse a later trickle. */
const WINDOW_MS = 120_000;
const MIN_WINDOW_BYTES = (MIN_KBIT_PER_S * WINDOW_MS) / 8;
/** Ends an endless body, which Node reads and discards after a refusal. The largest valid body needs at most 2.5 hours. */
export const MAX_BODY_MS = 3 * 3_600_000;

const REFUSAL = JSON.stringify({
  code: 'DEADLINE_EXCEEDED',
  definite: true,
  retryable: true,
  retryAfterMs: 0,
  detail: `the request body arrived at less than ${MIN_KBIT_PER_S} kbit/s for ${WINDOW_MS / 1_000} s; check the connection and retry`,
  struck: [],
});
const REPLY = [
  'HTTP/1.1 408 Request Timeout',
  'Connection: close',
  'Content-Type: application/json',
  `Content-Length: ${REFUSAL.length}`,
  '',
  REFUSAL,
].join('\r\n');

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
    if (!response.headersSent) response.socket?.write(REPLY);
    socket.destroy();
    stop();
  }, WINDOW_MS).unref();
  const stop = (): void => clearInterval(timer);
  request.once('close', stop);
}
