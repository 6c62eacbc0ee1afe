/** HTTP calls to the Hugging Face hub. Everything that it returns is validated before it is used as a path or a hash. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createFetcher, type Fetcher, type Proxies } from '../base/http-client.ts';
import { findPathError } from './file-names.ts';
import type { HubSettings, HubSource } from './hub-settings.ts';
import { parseCardData, type ModelCard } from './model-card.ts';

export interface HubFile {
  readonly name: string;
  readonly size: number;
  /** SHA-256 of an LFS file (64 digits), or the git blob SHA-1 of any other (40 digits). It is also the blob's name in the cache. */
  readonly hash: string;
}

/** One commit of a repository. */
export interface Listing extends ModelCard {
  readonly commit: string;
  readonly files: readonly HubFile[];
}

/** The hub refused a request, or sent something invalid. */
export class HubError extends Error {
  override readonly name: string = 'HubError';
}

/** The hub could not be reached or is overloaded. A retry may succeed. */
export class HubUnavailable extends HubError {
  override readonly name = 'HubUnavailable';
  /** The delay that the hub asked for, or 0. */
  readonly retryAfterMs: number;

  constructor(message: string, retryAfterMs = 0) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}

/** The repository exists, but the branch, tag or commit does not. */
export class RevisionMissing extends HubError {}

export interface ClientOptions {
  readonly signal?: AbortSignal;
  /** Called before every request to the hub. */
  readonly onRequest?: () => void;
  readonly onNote?: (note: string) => void;
}

export interface HubResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly body: AsyncIterable<Uint8Array>;
}

export const COMMIT = /^[0-9a-f]{40}$/;
export const BLOB_HASH = /^([0-9a-f]{40}|[0-9a-f]{64})$/;
const MAX_REDIRECTS = 8;
const MAX_JSON_BYTES = 16 * 1024 * 1024;
const MAX_LISTING_PAGES = 50;
/** Multiples of `retryMs`. These are the delays of `http_backoff` in huggingface_hub. */
const BACKOFF = [1, 2, 4, 8, 8];
const MAX_RETRY_AFTER_MS = 600_000;

export class HubClient {
  private readonly settings: HubSettings;
  private readonly source: HubSource;
  private readonly options: ClientOptions;
  private fetcher: Promise<Fetcher> | undefined;

  constructor(settings: HubSettings, source: HubSource, options: ClientOptions) {
    this.settings = settings;
    this.source = source;
    this.options = options;
  }

  /** Repeats `attempt` while it throws HubUnavailable. The backoff starts again whenever `progress` has grown. */
  async retry<T>(attempt: () => Promise<T>, progress = (): number => 0): Promise<T> {
    const { signal, onNote } = this.options;
    for (let failures = 0; ; failures++) {
      const before = progress();
      try {
        return await attempt();
      } catch (error) {
        if (progress() > before) failures = 0;
        if (!(error instanceof HubUnavailable) || failures === BACKOFF.length) throw error;
        const delayMs = error.retryAfterMs + this.settings.retryMs * BACKOFF[failures]!;
        onNote?.(`${error.message}; retrying in ${Math.ceil(delayMs / 1_000)} s`);
        await sleep(delayMs, undefined, { signal });
      }
    }
  }

  /** Resolves the revision to a commit and lists that commit's files. Files with unsafe names are left out. */
  async list(): Promise<Listing> {
    const api = `${this.settings.endpoint}/api/models/${this.source.repository}`;
    const info = await this.readJson(
      await this.get(`${api}/revision/${encodeURIComponent(this.source.revision)}`),
    );
    const { sha: commit, cardData, gated } = (info ?? {}) as Record<string, unknown>;
    if (typeof commit !== 'string' || !COMMIT.test(commit)) throw this.invalid('it names no commit');
    if (COMMIT.test(this.source.revision) && commit !== this.source.revision)
      throw this.invalid('it names a different commit');
    const files: HubFile[] = [];
    let url: string | undefined = `${api}/tree/${commit}?recursive=true`;
    for (let page = 0; url !== undefined; page++) {
      if (page === MAX_LISTING_PAGES) throw this.invalid('its list of files is too long');
      const response = await this.get(url);
      const entries = await this.readJson(response);
      if (!Array.isArray(entries)) throw this.invalid('it has no list of files');
      for (const entry of entries) files.push(...this.parseEntry(entry, Boolean(gated)));
      url = /<([^>]+)>;\s*rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
    }
    return { commit, files, ...parseCardData(cardData) };
  }

  /** Requests a file from byte `offset` on. The status is 206 if the server honoured the offset. */
  download(commit: string, name: string, offset: number): Promise<HubResponse> {
    const path = name.split('/').map(encodeURIComponent).join('/');
    const url = `${this.settings.endpoint}/${this.source.repository}/resolve/${commit}/${path}`;
    return this.get(url, { 'accept-encoding': 'identity', ...(offset > 0 && { range: `bytes=${offset}-` }) });
  }

  private parseEntry(entry: unknown, isGated: boolean): HubFile[] {
    const { type, path: name, size, oid, lfs } = (entry ?? {}) as Record<string, unknown>;
    if (type !== 'file' || typeof name !== 'string' || findPathError(name) !== null) return [];
    const hash = (lfs as { oid?: unknown } | null | undefined)?.oid ?? oid;
    // The hub masks the hashes of a gated repository for users who have no access.
    if (typeof hash !== 'string' || !BLOB_HASH.test(hash))
      throw isGated ? this.gated() : this.invalid(`${name} has no hash`);
    if (typeof size !== 'number' || !Number.isSafeInteger(size) || size < 0)
      throw this.invalid(`${name} has no size`);
    return [{ name, size, hash }];
  }

  /** Follows redirects by hand, so that the token is sent only to the endpoint's own origin. */
  private async get(address: string, headers: Record<string, string> = {}): Promise<HubResponse> {
    const { endpoint, token } = this.settings;
    const home = new URL(endpoint);
    let url = URL.parse(address, endpoint);
    let isHome = true;
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      if (url === null || (url.protocol !== 'https:' && url.protocol !== home.protocol))
        throw this.invalid('it redirects to an invalid or insecure URL');
      isHome &&= url.origin === home.origin;
      const authorization = isHome && token !== undefined && { authorization: `Bearer ${token}` };
      const response = await this.send(url, { 'user-agent': 'watershed', ...headers, ...authorization });
      if (response.status === 200 || response.status === 206) return response;
      response.cancel();
      const location = response.headers.get('location');
      if (location === null || Math.floor(response.status / 100) !== 3)
        throw this.refusal(response, url, isHome);
      url = URL.parse(location, url.href);
    }
    throw this.invalid('it redirects too often');
  }

  private async send(url: URL, headers: Record<string, string>): Promise<HubResponse & { cancel(): void }> {
    const { settings } = this;
    const { signal, onRequest } = this.options;
    onRequest?.();
    const fetcher = await (this.fetcher ??= createFetcher(checkProxies(settings.proxies)));
    const request = new AbortController();
    const cancel = (): void => request.abort();
    /** Waits for one network step, and turns a failure or a stall into HubUnavailable. */
    const step = async <T>(act: () => Promise<T>): Promise<T> => {
      signal?.throwIfAborted();
      signal?.addEventListener('abort', cancel);
      const timer = setTimeout(cancel, settings.timeoutMs);
      try {
        return await act();
      } catch (error) {
        signal?.throwIfAborted();
        let root = error as NodeJS.ErrnoException;
        while (root.cause instanceof Error) root = root.cause;
        const { message, code } = root;
        const reason = request.signal.aborted
          ? `no data for ${settings.timeoutMs / 1_000} s`
          : message || code;
        throw new HubUnavailable(`the connection to ${url.host} failed (${reason})`);
      } finally {
        clearTimeout(timer);
        signal?.removeEventListener('abort', cancel);
      }
    };
    const response = await step(() => fetcher(url, { headers, redirect: 'manual', signal: request.signal }));
    async function* readBody(): AsyncGenerator<Uint8Array> {
      const reader = response.body!.getReader();
      try {
        for (;;) {
          const piece = await step(() => reader.read());
          if (piece.done) return;
          yield piece.value as Uint8Array;
        }
      } finally {
        cancel();
      }
    }
    return { status: response.status, headers: response.headers, body: readBody(), cancel };
  }

  private async readJson({ body }: HubResponse): Promise<unknown> {
    const pieces: Uint8Array[] = [];
    let size = 0;
    for await (const piece of body) {
      if ((size += piece.length) > MAX_JSON_BYTES) throw this.invalid('it is too large');
      pieces.push(piece);
    }
    try {
      return JSON.parse(Buffer.concat(pieces).toString());
    } catch {
      throw this.invalid('it is not JSON');
    }
  }

  private refusal({ status, headers }: HubResponse, url: URL, isHome: boolean): HubError {
    const { repository, revision } = this.source;
    const code = headers.get('x-error-code');
    if (status === 408 || status === 429 || status >= 500)
      return new HubUnavailable(`${url.host} answered with HTTP ${status}`, readRetryAfterMs(headers));
    if (code === 'GatedRepo') return this.gated();
    if (code === 'RevisionNotFound')
      return new RevisionMissing(`${repository} has no branch, tag or commit ${revision}`);
    if (!isHome || code === 'EntryNotFound' || ![401, 403, 404].includes(status))
      return new HubError(`${url.host} answered with HTTP ${status} for a file of ${repository}`);
    const name = revision === 'main' ? repository : `${repository}@${revision}`;
    return new HubError(
      `${name} was not found at ${url.host}, or is private (HTTP ${status}). Check the name. For a private repository, ${this.tokenRemedy()}.`,
    );
  }

  private gated(): HubError {
    const { repository } = this.source;
    return new HubError(
      `${repository} is gated. Accept its terms at ${this.settings.endpoint}/${repository} and ${this.tokenRemedy()}.`,
    );
  }

  private tokenRemedy(): string {
    return this.settings.token === undefined
      ? 'set HF_TOKEN to an access token'
      : 'check that your access token is valid and may read it';
  }

  private invalid(reason: string): HubError {
    const { endpoint } = this.settings;
    return new HubError(`the answer of ${endpoint} about ${this.source.repository} is invalid: ${reason}`);
  }
}

/** Proxies are checked only before a request, so that a cached model loads without them. */
function checkProxies(proxies: Proxies): Proxies {
  const urls = [proxies.httpProxy, proxies.httpsProxy].filter((url) => url !== '');
  // The message omits the URL, which may contain a password.
  if (!urls.every((url) => /^https?:/i.test(url) && URL.canParse(url)))
    throw new HubError(
      'HTTPS_PROXY, HTTP_PROXY and ALL_PROXY must name an HTTP proxy, e.g. http://proxy.example.org:3128',
    );
  return proxies;
}

/** Reads the hub's `RateLimit: "api";r=0;t=SECONDS`, or else `Retry-After`. */
function readRetryAfterMs(headers: Headers): number {
  const reset = /;\s*r=0\s*;\s*t=(\d+)/.exec(headers.get('ratelimit') ?? '')?.[1];
  const text = reset ?? headers.get('retry-after') ?? '';
  const delayMs = /^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - Date.now();
  return delayMs > 0 ? Math.min(delayMs, MAX_RETRY_AFTER_MS) : 0;
}
