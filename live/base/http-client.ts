/**
 * The HTTP client of nodes and commands. Lint rejects `fetch` and Node's `request` elsewhere.
 *
 * `openRequest` and `sendRequest` return Node's streams, for callers that choose the connection, such as a pinned peer
 * or a Unix socket. `clientFetch` returns a standard Response, and `exchange` reads one with an idle timeout.
 */
import { createHash, X509Certificate } from 'node:crypto';
import http, { type IncomingMessage } from 'node:http';
import https, { type RequestOptions } from 'node:https';
import net from 'node:net';
import { Readable } from 'node:stream';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { pinOf } from './gateway-invitation.ts';
import { FINAL_REFUSAL, TEMPORARY_REFUSAL, unanswered, type CallOutcome } from './call-outcome.ts';
import { OWN_PROTOCOL_HEADER } from './protocol.ts';

/** Node abandons each address of a name but the last after this time. Its default, 250 ms, is less than some round trips. */
const ADDRESS_ATTEMPT_MS = 1_000;
// The setting is for the whole process, because `fetch` accepts no socket options.
net.setDefaultAutoSelectFamilyAttemptTimeout(
  Math.max(ADDRESS_ATTEMPT_MS, net.getDefaultAutoSelectFamilyAttemptTimeout()),
);

/** The global `fetch` gives up after this long without data. */
const FETCH_SILENT_MS = 300_000;
const ANY_ORIGIN = '*';
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const BODILESS: readonly number[] = [204, 205, 304];
const MAX_ERROR_PAGE_BYTES = 64 * 1024;
const CERTIFICATE_ERRORS = /SELF_SIGNED|UNABLE_TO_VERIFY_LEAF|UNABLE_TO_GET_ISSUER/;

/** PEM certificates by origin. */
const trusted = new Map<string, string[]>();
/** The PEM certificates that have matched an invitation, by hash. */
const pinned = new Map<string, string>();

export interface ClientRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal;
  /** True for a server that is not a node. Its error responses are returned unchanged. */
  readonly isThirdParty?: boolean;
}

/** The URLs of forward proxies by protocol, and the hosts that bypass them. Each is empty if it is not set. */
export interface Proxies {
  readonly httpProxy: string;
  readonly httpsProxy: string;
  readonly noProxy: string;
}

export type Fetcher = (url: URL, init: RequestInit) => Promise<Response>;

/** Starts a request. The caller writes the body and handles the events. Redirects are not followed. */
export function openRequest(
  url: URL,
  options: RequestOptions,
  onResponse?: (response: IncomingMessage) => void,
): http.ClientRequest {
  return (url.protocol === 'https:' ? https : http).request(url, options, onResponse);
}

/** Sends a request, and resolves when the headers of the response arrive. */
export function sendRequest(
  url: URL,
  { body, ...options }: RequestOptions & { readonly body?: string | Uint8Array | undefined },
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = openRequest(url, options, resolve).on('error', reject);
    // Node adds no length to the body of a DELETE.
    if (body !== undefined) sent.setHeader('Content-Length', Buffer.byteLength(body));
    sent.end(body);
  });
}

/** Reads a whole body. Rejects with ExchangeError as soon as it exceeds `maxBytes`, because the server may be malicious. */
export async function readReply(
  body: AsyncIterable<Uint8Array> | null,
  maxBytes: number,
  onData?: (data: Uint8Array) => void,
): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of body ?? []) {
    if ((length += piece.length) > maxBytes)
      throw new ExchangeError(`the response has more than ${maxBytes} bytes`, 'too-large');
    pieces.push(piece);
    onData?.(piece);
  }
  return Buffer.concat(pieces);
}

/**
 * Makes this process trust only the given certificates for the origin of `url`, or for all nodes without `url`.
 * Throws if the text contains no valid PEM certificate.
 */
export function trustCertificates(pem: string, url?: string): void {
  const found = (pem.match(CERTIFICATE) ?? []).map((one) => new X509Certificate(one).toString());
  if (found.length === 0) throw new Error('no PEM certificate found');
  trusted.set(url === undefined ? ANY_ORIGIN : new URL(url).origin, found);
}

class WrongCertificate extends Error {}

/** Returns true if this client rejected the server's certificate. Nothing was sent, and a retry will not help. */
export function isCertificateError(error: unknown): boolean {
  const code = String((error as NodeJS.ErrnoException | undefined)?.code);
  return error instanceof WrongCertificate || CERTIFICATE_ERRORS.test(code) || code.includes('CERT_');
}

export function hashCertificate(pem: string): string {
  return createHash('sha256').update(new X509Certificate(pem).raw).digest('base64url');
}

/** Returns the certificate that an invitation pins for this URL, or null without one. The connection carries no data. */
export async function fetchPinnedCertificate(url: URL, signal?: AbortSignal): Promise<string | null> {
  const hash = pinOf(url);
  if (hash === undefined) return null;
  if (pinned.has(hash)) return pinned.get(hash)!;
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const socket = connect({ host, port: Number(url.port || 443), rejectUnauthorized: false });
  try {
    await once(socket, 'secureConnect', { signal });
    const pem = socket.getPeerX509Certificate()?.toString();
    if (pem === undefined || hashCertificate(pem) !== hash)
      throw new WrongCertificate(
        "its certificate does not match the invitation, so nothing was sent; ask the node's owner for the line from `watershed cluster invite --client`",
      );
    pinned.set(hash, pem);
    return pem;
  } finally {
    socket.destroy();
  }
}

/** Returns the certificates that this process trusts for a URL in place of the public authorities. */
export async function findPrivateCertificates(url: URL): Promise<string[]> {
  const pem = await fetchPinnedCertificate(url);
  return pem === null ? (givenCertificatesOf(url) ?? []) : [pem];
}

function givenCertificatesOf({ protocol, origin }: URL): string[] | undefined {
  return protocol === 'https:' ? (trusted.get(origin) ?? trusted.get(ANY_ORIGIN)) : undefined;
}

/** Rejects like `fetch`, with the reason in the error's `cause`. `silentMs` is the longest pause to allow for. */
export async function clientFetch(
  target: string | URL,
  init: ClientRequest,
  silentMs = 0,
): Promise<Response> {
  const url = new URL(target);
  const ca = givenCertificatesOf(url);
  try {
    const response = await (ca === undefined && pinOf(url) === undefined && silentMs < FETCH_SILENT_MS
      ? fetch(url, init as RequestInit)
      : fetchTrusting(ca, url, init));
    return init.isThirdParty === true ? response : await translateProxyError(response, init);
  } catch (error) {
    const { cause } = error as { cause?: NodeJS.ErrnoException };
    if (cause instanceof Error && CERTIFICATE_ERRORS.test(cause.code ?? ''))
      cause.message = `its certificate is not trusted (${cause.message}); if it is private, give its file with --ca, and check that this is the port for users`;
    if (cause?.code === 'ERR_TLS_CERT_ALTNAME_INVALID')
      cause.message = `its certificate is not valid for ${url.hostname} (${cause.message}); use a name that it lists in the URL, or ask the server's operator for a matching certificate`;
    throw error;
  }
}

/**
 * Nodes send their errors as JSON, so any other error comes from a reverse proxy. A proxy's refusal is converted to a node's
 * format. Its 5xx is thrown like a lost connection, because the node may have received the request.
 */
async function translateProxyError(
  response: Response,
  { method = 'GET', body = '' }: ClientRequest,
): Promise<Response> {
  const { status, headers } = response;
  // A missing page means that the server is not a node, which callers report themselves.
  const isOtherServer = status === 404 && method === 'GET';
  if (status < 400 || isOtherServer || headers.get('content-type')?.includes('json') === true)
    return response;
  const page = await readReply(response.body, MAX_ERROR_PAGE_BYTES).then(String, () => '');
  if (page.startsWith('{')) return new Response(page, response);
  const answered = `a proxy or another server answered with HTTP ${status}`;
  if (status >= 500) throw new Error(`${answered}; check that the node runs, and see the proxy's log`);
  if (status !== 413) {
    if (method === 'GET') throw new Error(`${answered}; check the URL and the proxy's rules`);
    const detail = `${answered}; check the proxy's rules`;
    return Response.json({ code: 'NO_ANSWER', definite: true, retryable: true, detail }, { status });
  }
  const detail = `a proxy refused the request of ${Buffer.byteLength(body)} bytes as too large (HTTP 413); its operator must raise the limit, e.g. with \`client_max_body_size 40m\` in nginx`;
  return Response.json({ code: 'TOO_LARGE', definite: true, retryable: false, detail }, { status });
}

/** Returns a `fetch` for public servers. It uses the given proxies. */
export async function createFetcher(proxies: Proxies): Promise<Fetcher> {
  if (proxies.httpProxy === '' && proxies.httpsProxy === '') return fetch;
  const undici = await import('undici');
  // Most proxies allow tunnels only to port 443, so plain HTTP is forwarded instead.
  const dispatcher = new undici.EnvHttpProxyAgent({ ...proxies, proxyTunnel: false });
  return (url, init) => fetch(url, { ...init, dispatcher } as unknown as RequestInit);
}

/**
 * Sends a request with its own certificates and no timeout. `fetch` with an undici Agent is unsuitable: it follows redirects
 * away from the trusted server, refuses the ports that browsers block, and doubles the time of a short command.
 */
async function fetchTrusting(given: string[] | undefined, url: URL, init: ClientRequest): Promise<Response> {
  try {
    const ca = (await fetchPinnedCertificate(url, init.signal)) ?? given;
    const answer = await sendRequest(url, { ...init, ca });
    const status = answer.statusCode!;
    if (status > 599) {
      answer.destroy();
      throw new Error(`invalid HTTP status ${status}`);
    }
    const headers = Object.entries(answer.headers).map(([name, value]) => [name, String(value)]);
    const stream = BODILESS.includes(status) ? void answer.resume() : Readable.toWeb(answer);
    return new Response(stream as ReadableStream, { status, headers } as ResponseInit);
  } catch (cause) {
    throw init.signal?.aborted ? init.signal.reason : new Error('fetch failed', { cause });
  }
}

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
  /** Idle timeout once the body has begun to arrive. The default is `silentMs`. */
  readonly bodySilentMs?: number;
  /** Size limit of the response body. */
  readonly maxBytes?: number;
  /** Receives the body of a successful response as it arrives. */
  readonly onData?: ((data: Uint8Array) => void) | undefined;
  /** Ends the exchange, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The response was missing or incomplete. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
  /** `refused` is a refused connection, and `untrusted` a rejected certificate. In both cases, nothing was sent. */
  readonly fault: 'refused' | 'untrusted' | 'too-large' | 'unanswered';

  constructor(message: string, error: ExchangeError['fault'] = 'unanswered') {
    super(message);
    this.fault = error;
  }

  outcomeOf(method?: string): CallOutcome {
    if (this.fault === 'refused') return TEMPORARY_REFUSAL;
    if (this.fault === 'untrusted') return FINAL_REFUSAL;
    return { ...unanswered(method), retryable: this.fault !== 'too-large' };
  }
}

/** Minimum upload rate in bytes per ms (128 kbit/s). Upload progress is invisible because the OS buffers megabytes. */
const MIN_UPLOAD_RATE = 16;

/** Sends a request and reads the response, which may take any time as long as data keeps arriving. Throws ExchangeError. */
export async function exchange(
  url: string,
  request: Omit<RequestInit, 'body' | 'signal' | 'headers'> & Omit<ClientRequest, 'signal'>,
  { silentMs, bodySilentMs = silentMs, maxBytes = Infinity, onData, signal }: ExchangeOptions,
): Promise<Answer> {
  const silence = new AbortController();
  const waitFor = (ms: number): NodeJS.Timeout =>
    setTimeout(
      () => silence.abort(new ExchangeError(`timed out after ${Math.ceil(ms / 1_000)} s without data`)),
      ms,
    );
  let timer = waitFor(silentMs + (request.body?.length ?? 0) / MIN_UPLOAD_RATE);
  const abort = (): void => silence.abort();
  signal?.addEventListener('abort', abort);
  try {
    signal?.throwIfAborted();
    const own = request.isThirdParty ? {} : OWN_PROTOCOL_HEADER;
    const init = {
      ...request,
      headers: { ...own, ...request.headers },
      signal: silence.signal,
    } as ClientRequest;
    const { ok, status, statusText, headers, body } = await clientFetch(url, init, silentMs);
    const bytes = await readReply(body, maxBytes, (piece) => {
      clearTimeout(timer);
      timer = waitFor(bodySilentMs);
      if (ok) onData?.(piece);
    });
    return { ok, status, statusText, headers, bytes };
  } catch (error) {
    signal?.throwIfAborted();
    throw error instanceof ExchangeError ? error : toExchangeError(error as Error);
  } finally {
    signal?.removeEventListener('abort', abort);
    clearTimeout(timer);
  }
}

/** Extracts the real reason, which `fetch` hides in the cause (only in its code, if it tried several addresses). */
function toExchangeError({ message, cause }: Error): ExchangeError {
  const { message: reason = '', code = '' } = (cause ?? {}) as NodeJS.ErrnoException;
  if (code === 'ECONNREFUSED') return new ExchangeError(reason || 'connection refused', 'refused');
  if (isCertificateError(cause)) return new ExchangeError(reason, 'untrusted');
  const isBroken = message === 'terminated' || code === 'UND_ERR_SOCKET';
  const detail = reason || code || message;
  return new ExchangeError(
    isBroken ? `the connection closed before the response was complete (${detail})` : detail,
  );
}
