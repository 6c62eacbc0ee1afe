/** Downloads one large blob over HTTP, and resumes with a range request after an interruption. */
import { createHash } from 'node:crypto';
import { sendRequest } from '../base/http-client.ts';
import type { Identity } from '../base/identity.ts';
import { withHttps, type PeerAgent } from './peer-tls.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { urlOf } from './link.ts';

/** Idle timeout for one attempt. */
const SILENT_MS = 5_000;
const MAX_TRIES = 4;
const PAUSE_MS = 100;

/** `false`: the bytes do not match the hash. `lost`: the download is incomplete. */
export type FetchEnd = 'fetched' | 'false' | 'lost';

export interface FetchResult {
  readonly end: FetchEnd;
  readonly bytes: Uint8Array;
  /** All bytes received, valid or not. */
  readonly cameBytes: number;
}

/** The node to download from. `identity` is this node's own key. */
export interface ContentSource {
  readonly id: string;
  readonly address: string;
  readonly identity: Identity;
}

export function pathOf({ hash }: Pick<Ref, 'hash'>): string {
  return `/v1/contents/${hash}`;
}

/** Never rejects. To end it early, abort `ended` and destroy the agent. The result's `end` reports any failure. */
export async function fetchContent(
  agent: PeerAgent,
  address: string,
  content: Ref,
  token: string,
  ended: AbortSignal,
): Promise<FetchResult> {
  const url = withHttps(new URL(pathOf(content), urlOf(address)));
  const bytes = Buffer.allocUnsafeSlow(content.sizeBytes);
  const part = new PartialDownload(bytes);
  for (let tries = 0; tries < MAX_TRIES && !ended.aborted; tries++) {
    if (tries > 0) await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    const isTold = await resume(agent, url, part, token);
    if (part.isFull || !isTold) break;
  }
  const isTrue = part.isFull && !part.isOver && part.digest.digest('hex') === content.hash;
  return { end: isTrue ? 'fetched' : part.isFull ? 'false' : 'lost', bytes, cameBytes: part.cameBytes };
}

class PartialDownload {
  have = 0;
  cameBytes = 0;
  /** True if the server sent more than the blob's size. */
  isOver = false;
  readonly digest = createHash('sha256');
  private readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get isFull(): boolean {
    return this.isOver || this.have === this.bytes.length;
  }

  add(more: Uint8Array): void {
    this.cameBytes += more.length;
    if (this.have + more.length > this.bytes.length) {
      this.isOver = true;
      return;
    }
    this.bytes.set(more, this.have);
    this.digest.update(more);
    this.have += more.length;
  }
}

/** Requests the remaining bytes. Returns false if a retry cannot help. */
async function resume(agent: PeerAgent, url: URL, part: PartialDownload, token: string): Promise<boolean> {
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(), SILENT_MS);
  const headers = { authorization: `Bearer ${token}`, range: `bytes=${part.have}-` };
  try {
    const response = await sendRequest(url, { agent, headers, signal: silence.signal });
    if (response.statusCode !== 206) {
      response.destroy();
      return response.statusCode! >= 500;
    }
    for await (const more of response) {
      timer.refresh();
      part.add(more as Uint8Array);
      if (part.isOver) break;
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
