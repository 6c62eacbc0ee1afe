/**
 * Transfers blobs between nodes. Small blobs travel in the envelope's frame. For a large model chunk or prompt, the frame
 * carries a token, and the receiver downloads the blob from the sender over HTTP. The envelope is delivered once all its blobs
 * are verified, and is otherwise dropped. pod-transfer.ts uses the same downloads for pod data.
 */
import type { Envelope } from '../../core/kernel/envelope.ts';
import { visitRefs, type Ref } from '../../core/kernel/shape.ts';
import { KINDS } from '../../core/node/protocol.ts';
import type { FrameContent } from '../base/frames.ts';
import { ContentGrants, isGrant } from './content-grants.ts';
import { fetchContent, type ContentSource, type FetchEnd } from './content-fetch.ts';
import { PeerAgent } from './peer-tls.ts';
import { CHUNK, CROSS, MODEL_STOCK, RUN } from '../../core/schema/kinds.ts';
import {
  isContentOf,
  MAX_CHUNK_BYTES,
  MAX_CONTENT_BYTES,
  MAX_PROMPT_BYTES,
  type Contents,
} from '../devices/contents.ts';

/** Model chunks above this size are downloaded separately. */
export const MAX_INLINE_BYTES = 1024 * 1024;

/** Returns true if a blob is downloaded separately, because a large frame would block the frames behind it. */
export function isOutOfBand(kind: number, { sizeBytes }: Ref): boolean {
  return sizeBytes > MAX_INLINE_BYTES && (kind === CHUNK || kind === MODEL_STOCK);
}

export function carriesPrompt(kind: number): boolean {
  return kind === RUN || kind === CROSS;
}

/** Returns the size above which a peer downloads a prompt. Releases up to 0.3.0 cannot, and hold no larger blob than a chunk. */
export function inlinePromptBytes(canDownload: boolean, isMember: boolean): number {
  if (!canDownload) return MAX_CHUNK_BYTES;
  // Text stays in the frame between clusters, because a firewall may let only one of two bridges connect.
  return isMember ? MAX_INLINE_BYTES : 3 * MAX_INLINE_BYTES;
}

/** Limits on envelopes that wait for downloads, in total and per peer. */
const MAX_WAITING = 32;
const MAX_WAITING_PER_PEER = 16;

/** The reason why an envelope was not delivered. `isLie` is true if a blob did not match its hash. */
export interface Fault {
  readonly reason: string;
  readonly isLie: boolean;
}

export const fault = (reason: string, isLie = false): Fault => ({ reason, isLie });
export const NO_ROOM = fault('no room for content');
export const NOT_HELD = 'content no longer held';

export class ContentTransfer {
  /** Bytes of large blobs served and downloaded, including incomplete transfers. */
  servedBytes = 0;
  fetchedBytes = 0;
  readonly grants = new ContentGrants();
  private readonly contents: Contents;
  private readonly waiting = new Map<string, number>();
  /** The connections for downloads, by node id. Idle ones close after two seconds. */
  private readonly agents = new Map<string, PeerAgent>();
  private readonly ended = new AbortController();

  constructor(contents: Contents) {
    this.contents = contents;
  }

  /** Returns a frame's blobs or download tokens, or an error message. An unreachable node sends all blobs inline. */
  pack(
    kind: number,
    refs: readonly Ref[],
    isReachable = true,
    promptBytes = Infinity,
  ): FrameContent[] | string {
    const packed: FrameContent[] = [];
    for (const content of refs) {
      const isLarge = carriesPrompt(kind) ? content.sizeBytes > promptBytes : isOutOfBand(kind, content);
      const isFetched = isReachable && isLarge;
      const bytes = isFetched ? undefined : this.contents.get(content);
      if (isFetched ? !this.contents.has(content) : bytes === undefined) return NOT_HELD;
      packed.push(bytes ?? this.grants.give(content));
    }
    return packed;
  }

  /** Stores a frame's blobs. Returns null if all are present, or a promise while the rest are downloaded. */
  unpack(
    kind: number,
    refs: readonly Ref[],
    carried: readonly unknown[],
    from: string,
    source: ContentSource | undefined,
  ): Fault | null | Promise<Fault | null> {
    if (carried.length !== refs.length) return fault('content missing');
    const missing: { content: Ref; token: string }[] = [];
    const isFetched = (i: number): boolean =>
      carriesPrompt(kind)
        ? isGrant(carried[i])
        : isOutOfBand(kind, refs[i]!) && !(carried[i] instanceof Uint8Array);
    for (const [i, content] of refs.entries()) {
      const found = isFetched(i)
        ? this.planDownload(kind, content, carried[i])
        : checkInline(content, carried[i]);
      if (found !== null && 'reason' in found) return found;
      if (found !== null) missing.push(found);
    }
    const areHeld = refs.every((content, i) => {
      if (isFetched(i)) return true;
      const bytes = carried[i] as Uint8Array;
      if (!isOutOfBand(kind, content)) return this.contents.keep(content, bytes);
      return content.sizeBytes <= MAX_CONTENT_BYTES && this.contents.keepApart(content, bytes);
    });
    if (!areHeld) return NO_ROOM;
    if (missing.length === 0) return null;
    if (source === undefined) return fault('nowhere to fetch content from');
    const ofOne = this.waiting.get(from) ?? 0;
    let inAll = 0;
    for (const count of this.waiting.values()) inAll += count;
    if (ofOne >= MAX_WAITING_PER_PEER || inAll >= MAX_WAITING)
      return fault('too much content is being fetched');
    this.waiting.set(from, ofOne + 1);
    return this.fetchAll(kind, missing, source).finally(() => {
      const left = this.waiting.get(from)! - 1;
      if (left === 0) this.waiting.delete(from);
      else this.waiting.set(from, left);
    });
  }

  /** Aborts all downloads. */
  close(): void {
    this.ended.abort();
    for (const agent of this.agents.values()) agent.destroy();
  }

  /** Returns a blob's verified bytes. Never rejects. */
  async download(
    { id, address, identity }: ContentSource,
    content: Ref,
    token: string,
  ): Promise<Uint8Array | Fault> {
    const agent = this.agents.get(id) ?? new PeerAgent(identity, id, false, undefined, true);
    this.agents.set(id, agent);
    const { end, bytes, cameBytes } = await fetchContent(agent, address, content, token, this.ended.signal);
    this.fetchedBytes += cameBytes;
    return end === 'fetched' ? bytes : fault(REASONS[end], end === 'false');
  }

  /** Returns the download that a large blob needs, a fault, or null if the blob is already stored. */
  private planDownload(
    kind: number,
    content: Ref,
    sent: unknown,
  ): Fault | { content: Ref; token: string } | null {
    if (content.sizeBytes > (carriesPrompt(kind) ? MAX_PROMPT_BYTES : MAX_CONTENT_BYTES))
      return fault('content too large');
    if (this.contents.has(content)) return null;
    if (sent === null) return fault('content missing');
    return isGrant(sent) ? { content, token: sent } : fault('malformed frame');
  }

  private async fetchAll(
    kind: number,
    missing: readonly { content: Ref; token: string }[],
    source: ContentSource,
  ): Promise<Fault | null> {
    for (const { content, token } of missing) {
      const bytes = await this.download(source, content, token);
      if (!(bytes instanceof Uint8Array)) return bytes;
      // A prompt is never written to disk.
      const store = carriesPrompt(kind) ? 'keep' : 'keepApart';
      if (this.ended.signal.aborted || !this.contents[store](content, bytes)) return NO_ROOM;
    }
    return null;
  }
}

const REASONS: Readonly<Record<Exclude<FetchEnd, 'fetched'>, string>> = {
  false: 'other content',
  lost: 'content did not come',
};

export function checkInline(content: Ref, sent: unknown): Fault | null {
  if (!(sent instanceof Uint8Array)) return fault('malformed frame');
  return isContentOf(content, sent) ? null : fault('other content', true);
}

/** Returns the distinct blobs that an envelope refers to. */
export function refsOf(envelope: Envelope): Ref[] {
  const entry = KINDS[envelope.kind]!;
  const found = new Map<string, Ref>();
  if (entry.hasRefs) visitRefs(entry.body, envelope.body, (content) => found.set(content.hash, content));
  return [...found.values()];
}
