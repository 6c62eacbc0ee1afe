/** Downloads one large blob over HTTP, and resumes with a range request after an interruption. */
import type { Identity } from '../base/identity.ts';
import { peerRequest } from './peer-tls.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { isContentOf } from '../devices/contents.ts';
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

/** Never rejects. The result's `end` reports any failure. */
export async function fetchContent(
  source: ContentSource,
  content: Ref,
  token: string,
  ended: AbortSignal,
): Promise<FetchResult> {
  const bytes = new Uint8Array(content.sizeBytes);
  const part = new PartialDownload(bytes);
  for (let tries = 0; tries < MAX_TRIES && !ended.aborted; tries++) {
    if (tries > 0) await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    const isTold = await resume(source, new URL(pathOf(content), urlOf(source.address)), part, token, ended);
    if (part.isFull || !isTold) break;
  }
  const isTrue = part.isFull && !part.isOver && isContentOf(content, bytes);
  return { end: isTrue ? 'fetched' : part.isFull ? 'false' : 'lost', bytes, cameBytes: part.cameBytes };
}

class PartialDownload {
  have = 0;
  cameBytes = 0;
  /** True if the server sent more than the blob's size. */
  isOver = false;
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
    this.have += more.length;
  }
}

/** Requests the remaining bytes. Returns false if a retry cannot help. */
async function resume(
  { id, identity }: ContentSource,
  url: URL,
  part: PartialDownload,
  token: string,
  ended: AbortSignal,
): Promise<boolean> {
  const silence = new AbortController();
  let timer = setTimeout(() => silence.abort(), SILENT_MS);
  const headers = { authorization: `Bearer ${token}`, range: `bytes=${part.have}-` };
  try {
    const signal = AbortSignal.any([silence.signal, ended]);
    const response = await peerRequest(identity, id, url, { headers, signal });
    if (response.statusCode !== 206) {
      response.destroy();
      return response.statusCode! >= 500;
    }
    for await (const more of response) {
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), SILENT_MS);
      part.add(more as Uint8Array);
      if (part.isOver) break;
    }
  } catch {
    // The connection broke or timed out. The next attempt keeps the bytes received so far.
  } finally {
    clearTimeout(timer);
  }
  return true;
}
