/** Downloads one large blob over HTTP, and resumes with a range request after an interruption. */
import { createHash } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { sendRequest } from '../base/http-client.ts';
import type { Identity } from '../base/identity.ts';
import { withHttps, type PeerAgent } from './peer-tls.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { urlOf } from './link.ts';
import { MIN_WINDOW_BYTES, RATE_WINDOW_MS } from '../base/minimum-rate.ts';
import { OWN_PROTOCOL_HEADER } from '../base/protocol.ts';

/** Idle timeout for one attempt. */
const SILENT_MS = 5_000;
/** The pauses after consecutive attempts that bring no bytes. One more such attempt ends the download. */
const PAUSES_MS = [100, 300, 1_000];

interface FetchOptions {
  readonly agent: PeerAgent;
  readonly address: string;
  readonly findToken: () => string;
  readonly onBytes: (count: number) => void;
  /** To end the download early, abort this and destroy the agent. */
  readonly ended: AbortSignal;
}

/** The node to download from. `identity` is this node's own key. */
export interface ContentSource {
  readonly id: string;
  readonly address: string;
  readonly identity: Identity;
  /** See `PeerAgent`. */
  readonly openStream: () => Duplex | null | undefined;
}

export function pathOf({ hash }: Pick<Ref, 'hash'>): string {
  return `/v1/contents/${hash}`;
}

/** Never rejects. `false`: the bytes do not match the hash. `lost`: the sender fell silent, or below the minimum rate. */
export async function fetchContent(
  content: Ref,
  options: FetchOptions,
): Promise<Uint8Array | 'false' | 'lost'> {
  const url = withHttps(new URL(pathOf(content), urlOf(options.address)));
  const bytes = Buffer.allocUnsafeSlow(content.sizeBytes);
  const part = new PartialDownload(bytes);
  for (let failures = 0; !options.ended.aborted; await sleep(PAUSES_MS[failures++])) {
    const { have } = part;
    const mayRetry = await resume(url, part, options);
    if (part.have > have) failures = 0;
    if (part.isFull || part.isTooSlow || !mayRetry || failures === PAUSES_MS.length) break;
  }
  if (!part.isFull) return 'lost';
  return !part.isOver && part.digest.digest('hex') === content.hash ? bytes : 'false';
}

class PartialDownload {
  have = 0;
  isTooSlow = false;
  /** True if the server sent more than the blob's size. */
  isOver = false;
  readonly digest = createHash('sha256');
  private readonly bytes: Uint8Array;
  private window = { startMs: performance.now(), have: 0 };

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get isFull(): boolean {
    return this.isOver || this.have === this.bytes.length;
  }

  add(more: Uint8Array): void {
    if (this.have + more.length > this.bytes.length) {
      this.isOver = true;
      return;
    }
    this.bytes.set(more, this.have);
    this.digest.update(more);
    this.have += more.length;
    if (performance.now() < this.window.startMs + RATE_WINDOW_MS) return;
    this.isTooSlow = this.have - this.window.have < MIN_WINDOW_BYTES;
    this.window = { startMs: performance.now(), have: this.have };
  }
}

/** Requests the remaining bytes. Returns false if a retry cannot help. */
async function resume(
  url: URL,
  part: PartialDownload,
  { agent, findToken, onBytes }: FetchOptions,
): Promise<boolean> {
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(), SILENT_MS);
  const headers = { authorization: `Bearer ${findToken()}`, range: `bytes=${part.have}-` };
  try {
    const response = await sendRequest(url, {
      agent,
      headers: { ...headers, ...OWN_PROTOCOL_HEADER },
      signal: silence.signal,
    });
    if (response.statusCode !== 206) {
      response.destroy();
      return response.statusCode! >= 500;
    }
    for await (const more of response) {
      timer.refresh();
      part.add(more as Uint8Array);
      onBytes((more as Uint8Array).length);
      if (part.isOver || part.isTooSlow) break;
      // Node would otherwise decrypt and hash up to 2 MiB per connection in one turn, which delays each hop of a request.
      await new Promise(setImmediate);
    }
  } catch {
    // The connection broke or timed out. The next attempt keeps the bytes received so far.
  } finally {
    clearTimeout(timer);
  }
  return true;
}
