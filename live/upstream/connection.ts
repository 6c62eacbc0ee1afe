/** HTTP requests to one upstream server, over keep-alive connections. Redirects are never followed. */
import { Agent, type OutgoingHttpHeaders } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { openRequest } from '../base/http-client.ts';
import { stringifyInParts } from '../inference/image-json.ts';
import { errorOf, parseObject, UpstreamError } from './errors.ts';

export interface Limits {
  /** Timeout for the TCP connection. It is short, so that a request can still fail over to another node. */
  readonly connectMs: number;
  /** Timeout since the last byte from the server. */
  readonly idleMs: number;
  readonly maxResponseBytes: number;
}

/** A server is silent while it queues, loads a model or reads a prompt, so by default a job's deadline ends the wait. */
export const DEFAULT_LIMITS: Limits = { connectMs: 3_000, idleMs: 3_600_000, maxResponseBytes: 64 << 20 };
const KEEP_ALIVE_MS = 120_000;
const PROBE_IDLE_MS = 10_000;
const MAX_ERROR_CHARACTERS = 64 << 10;

/** `unsent`: the signal was aborted before the request had left, so the server did no work. */
export type ConnectionOutcome = 'complete' | 'aborted' | 'unsent';

export class Connection {
  readonly basePath: string;
  /** The base path without `/v1`. Servers have their own routes here. */
  readonly rootPath: string;
  private readonly agent: Agent;
  private readonly origin: URL;
  private readonly limits: Limits;
  /** A private field, so that logging the object cannot print the key. */
  readonly #headers: OutgoingHttpHeaders;
  private isClosed = false;

  constructor(baseUrl: string, apiKey: string | undefined, limits: Limits) {
    const url = new URL(baseUrl);
    this.origin = new URL(url.origin);
    this.agent = new (url.protocol === 'https:' ? TlsAgent : Agent)({
      keepAlive: true,
      timeout: KEEP_ALIVE_MS,
    });
    this.basePath = url.pathname.replace(/\/$/, '');
    this.rootPath = this.basePath.replace(/\/v1$/, '');
    this.limits = limits;
    this.#headers = {
      'content-type': 'application/json',
      ...(apiKey !== undefined && { authorization: `Bearer ${apiKey}` }),
    };
  }

  /** Returns the whole response to a probe. Rejects only with UpstreamError, because no client is at fault. */
  async read(
    path: string,
    json: object | undefined,
    signal?: AbortSignal,
    idleMs = PROBE_IDLE_MS,
  ): Promise<string> {
    let text = '';
    const ending = await this.send(path, json, (part) => (text += part), signal, idleMs).catch(
      (error: unknown) => {
        throw error instanceof UpstreamError
          ? error
          : new UpstreamError('the upstream server rejected a probe; check upstreamModel and type', 400);
      },
    );
    if (ending !== 'complete') throw new UpstreamError('the probe was cancelled');
    return text;
  }

  /**
   * Posts JSON, or sends a GET without it, and passes the body of a successful response to `onData` as it arrives. If `onData`
   * throws or the signal is aborted, the connection is closed, which tells the server to stop.
   */
  send(
    path: string,
    json: object | undefined,
    onData: (text: string) => void,
    signal?: AbortSignal,
    idleMs = this.limits.idleMs,
  ): Promise<ConnectionOutcome> {
    if (signal?.aborted) return Promise.resolve('unsent');
    if (this.isClosed)
      return Promise.reject(new UpstreamError('the connection to the upstream server is closed'));
    const { connectMs, maxResponseBytes } = this.limits;
    return new Promise((resolve, reject) => {
      const parts = json === undefined ? [] : stringifyInParts(json);
      const sizeBytes = parts.reduce((sum, part) => sum + part.length, 0);
      const request = openRequest(this.origin, {
        method: json === undefined ? 'GET' : 'POST',
        agent: this.agent,
        timeout: idleMs,
        path,
        headers: { ...this.#headers, ...(sizeBytes > 0 && { 'content-length': sizeBytes }) },
      });
      let isSettled = false;
      let hasResponse = false;
      let connectTimer: NodeJS.Timeout | undefined;
      const settle = (result: ConnectionOutcome | Error | (() => Promise<ConnectionOutcome>)): void => {
        if (isSettled) return;
        isSettled = true;
        clearTimeout(connectTimer);
        signal?.removeEventListener('abort', onAbort);
        if (result !== 'complete') request.destroy();
        if (result instanceof Error) reject(result);
        else resolve(typeof result === 'function' ? result() : result);
      };
      const onAbort = (): void => settle(hasResponse || request.writableFinished ? 'aborted' : 'unsent');
      signal?.addEventListener('abort', onAbort);

      request.on('socket', (socket) => {
        if (!socket.connecting || isSettled) return;
        connectTimer = setTimeout(() => settle(connectionError('ETIMEDOUT')), connectMs);
        socket.once('connect', () => clearTimeout(connectTimer));
      });
      request.on('timeout', () =>
        settle(new UpstreamError(`the upstream server sent nothing for ${idleMs / 1_000} s`)),
      );
      request.on('error', ({ code }: NodeJS.ErrnoException) => {
        // A server may close an idle connection just as it is reused. The retries end when the pool has no more old connections.
        const isStale = request.reusedSocket && !hasResponse && (code === 'ECONNRESET' || code === 'EPIPE');
        settle(isStale ? () => this.send(path, json, onData, signal, idleMs) : connectionError(code));
      });
      request.on('response', (response) => {
        hasResponse = true;
        const status = response.statusCode ?? 0;
        let bytes = 0;
        let errorBody = '';
        response.setEncoding('utf8');
        response.on('data', (text: string) => {
          if (isSettled) return;
          if (status !== 200) {
            errorBody += text;
            if (errorBody.length > MAX_ERROR_CHARACTERS) settle(errorOf(status, undefined));
            return;
          }
          try {
            bytes += Buffer.byteLength(text);
            if (bytes > maxResponseBytes)
              throw new UpstreamError(`the upstream server's response exceeds ${maxResponseBytes} bytes`);
            onData(text);
          } catch (error) {
            settle(error as Error);
          }
        });
        response.on('end', () =>
          settle(status === 200 ? 'complete' : errorOf(status, parseObject(errorBody))),
        );
        response.on('error', () =>
          settle(new UpstreamError('the upstream server closed the connection in mid-response')),
        );
      });
      for (const part of parts) request.write(part);
      request.end();
    });
  }

  /** Closes all connections. Requests in progress fail. */
  close(): void {
    this.isClosed = true;
    this.agent.destroy();
  }
}

/** Uses only the error's code, because Node's message contains the server's address. */
function connectionError(code = 'unknown error'): UpstreamError {
  const remedy = /CERT|TLS|SSL|VERIFY|EPROTO/.test(code)
    ? 'check its TLS certificate (NODE_EXTRA_CA_CERTS adds a private CA)'
    : 'check that it is running';
  return new UpstreamError(`the connection to the upstream server failed (${code}); ${remedy}`);
}
