/** `fetch` for clients. It can also trust a gateway's private certificate, which the global `fetch` cannot. */
import { X509Certificate } from 'node:crypto';
import { request } from 'node:https';
import { Readable } from 'node:stream';

const ANY_ORIGIN = '*';
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const BODILESS: readonly number[] = [204, 205, 304];
const CERTIFICATE_FAULTS = /SELF_SIGNED|UNABLE_TO_VERIFY_LEAF|UNABLE_TO_GET_ISSUER/;

/** PEM certificates by origin. */
const trusted = new Map<string, string[]>();

export interface ClientRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal;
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

/** Rejects like `fetch`, with the reason in the error's `cause`. */
export async function clientFetch(target: string | URL, init: ClientRequest): Promise<Response> {
  const url = new URL(target);
  const ca = url.protocol === 'https:' ? (trusted.get(url.origin) ?? trusted.get(ANY_ORIGIN)) : undefined;
  try {
    return await (ca === undefined ? fetch(url, init as RequestInit) : fetchTrusting(ca, url, init));
  } catch (error) {
    const { cause } = error as { cause?: NodeJS.ErrnoException };
    if (cause instanceof Error && CERTIFICATE_FAULTS.test(cause.code ?? ''))
      cause.message = `its certificate is not trusted (${cause.message}); if it is private, give its file with --ca, and check that this is the port for users`;
    throw error;
  }
}

function fetchTrusting(ca: string[], url: URL, { body, ...options }: ClientRequest): Promise<Response> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { ...options, ca }, (answer) => {
      const status = answer.statusCode!;
      const headers = Object.entries(answer.headers).map(([name, value]) => [name, String(value)]);
      const stream = BODILESS.includes(status) ? void answer.resume() : Readable.toWeb(answer);
      if (status > 599) sent.destroy(new Error(`invalid HTTP status ${status}`));
      else resolve(new Response(stream as ReadableStream, { status, headers } as ResponseInit));
    });
    const { signal } = options;
    sent.on('error', (cause) =>
      reject(signal?.aborted ? signal.reason : new Error('fetch failed', { cause })),
    );
    if (body !== undefined) sent.setHeader('Content-Length', Buffer.byteLength(body));
    sent.end(body);
  });
}
