/**
 * Transfers blobs between nodes. Small blobs travel in the envelope's frame. For a large blob, the frame
 * carries a token, and the receiver downloads the blob from the sender over HTTP. The envelope is delivered once all its blobs
 * are verified, and is otherwise dropped. pod-transfer.ts uses the same downloads for pod data.
 */
import { FRAME_BLOB_BYTES } from '../../core/base/transfer-reports.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { visitRefs, type Ref } from '../../core/kernel/shape.ts';
import { KINDS } from '../../core/node/protocol.ts';
import type { FrameContent } from '../base/frames.ts';
import { ContentGrants, isGrant } from './content-grants.ts';
import { contentError, NO_ROOM, NOT_HELD, OTHER_CONTENT, type ContentError } from './content-errors.ts';
import type { ContentSource } from './content-fetch.ts';
import { Downloads, type Wanted } from './downloads.ts';
import { Lanes } from './lanes.ts';
import { UploadPacer } from './upload-pacer.ts';
import { totalBytesOf } from '../../core/schema/pod-version.ts';
import { CHUNK, CROSS, MODEL_STOCK, RUN } from '../../core/schema/kinds.ts';
import { isContentOf, MAX_CHUNK_BYTES, MAX_PROMPT_BYTES, type Contents } from '../devices/contents.ts';

/** Limits the memory of downloads from all peers. */
const MAX_DOWNLOADS = 32;
/** The limit for a blob in a frame from a publisher, or to or from a conformance tester. */
export const MAX_INLINE_BYTES = 1024 * 1024;

/** Returns true for a large chunk of a model, which publishers upload separately and nodes write straight to disk. */
export function isOutOfBand(kind: number, { sizeBytes }: Ref): boolean {
  return sizeBytes > MAX_INLINE_BYTES && (kind === CHUNK || kind === MODEL_STOCK);
}

export function carriesPrompt(kind: number): boolean {
  return kind === RUN || kind === CROSS;
}

/** Returns the size above which each of these blobs is downloaded. */
export function inlineBytesOf(refs: readonly Ref[]): number {
  return totalBytesOf(refs) <= FRAME_BLOB_BYTES ? Infinity : FRAME_BLOB_BYTES / refs.length;
}

/** The same to and from a conformance tester, which downloads only chunks of models. */
export function testerInlineBytes(kind: number): number {
  return kind === CHUNK || kind === MODEL_STOCK ? MAX_INLINE_BYTES : Infinity;
}

export class ContentTransfer {
  /** Bytes of large blobs served, including incomplete transfers. */
  servedBytes = 0;
  /** The part of `fetchedBytes` that belongs to models. */
  fetchedModelBytes = 0;
  readonly grants = new ContentGrants();
  readonly downloads = new Downloads();
  readonly pacer = new UploadPacer();
  private readonly contents: Contents;
  private readonly room = new Lanes(MAX_DOWNLOADS);

  constructor(contents: Contents) {
    this.contents = contents;
  }

  get fetchedBytes(): number {
    return this.downloads.fetchedBytes;
  }

  /** Returns a frame's blobs, with a download token for each one above `inlineBytes`, or an error message. */
  pack(refs: readonly Ref[], inlineBytes = Infinity): FrameContent[] | string {
    const packed = refs.map((content) =>
      content.sizeBytes > inlineBytes && this.contents.has(content)
        ? this.grants.give(content)
        : this.contents.get(content),
    );
    return packed.includes(undefined) ? NOT_HELD : (packed as FrameContent[]);
  }

  /** Stores a frame's blobs. Returns null if all are present, or a promise while some are written or downloaded. */
  unpack(
    envelope: Envelope,
    carried: readonly unknown[],
    source?: ContentSource,
  ): ContentError | null | Promise<ContentError | null> {
    const { kind } = envelope;
    const refs = refsOf(envelope);
    if (carried.length !== refs.length) return contentError('content missing');
    const missing: { content: Ref; token: string }[] = [];
    for (const [i, content] of refs.entries()) {
      const sent = carried[i];
      // A hash does not prove possession, so only a model's chunks are taken from this node's own store.
      const isApart = isOutOfBand(kind, content) && !(sent instanceof Uint8Array);
      if (isApart && this.contents.has(content)) continue;
      if (isApart && sent === null) return contentError('content missing');
      const found = isGrant(sent) ? checkSize(kind, content) : checkInline(content, sent);
      if (found !== null) return found;
      if (isGrant(sent)) missing.push({ content, token: sent });
    }
    const fetchMissing = (isStored: boolean): ContentError | null | Promise<ContentError | null> => {
      if (!isStored) return NO_ROOM;
      if (missing.length === 0) return null;
      return source === undefined
        ? contentError('nowhere to fetch content from')
        : this.download(envelope, missing, source);
    };
    const stored = this.storeAll(kind, refs, carried);
    return stored instanceof Promise ? stored.then(fetchMissing) : fetchMissing(stored);
  }

  private async download(
    { kind, origin, originBoot, n, attempt }: Envelope,
    blobs: Wanted['blobs'],
    source: ContentSource,
  ): Promise<ContentError | null> {
    const refs = blobs.map(({ content }) => content);
    if (totalBytesOf(refs) > MAX_PROMPT_BYTES) return contentError('content too large');
    const place = [
      `${source.id} ${kind}`,
      `${origin} ${originBoot} ${n} ${attempt} ${refs[0]!.hash}`,
    ] as const;
    const withRoom: Wanted['withRoom'] = (download) => this.room.run('', place.join(' '), download);
    const onBytes = (count: number): void => {
      if (kind === CHUNK) this.fetchedModelBytes += count;
    };
    const fetched = await this.downloads.fetch({ source, place, pod: '', blobs, withRoom, onBytes });
    if (!Array.isArray(fetched)) return fetched;
    return (await this.storeAll(kind, refs, fetched)) ? null : NO_ROOM;
  }

  /** Stores the verified bytes among `blobs`. Prompts and answers never reach the disk, so they need no promise. */
  private storeAll(
    kind: number,
    refs: readonly Ref[],
    blobs: readonly unknown[],
  ): boolean | Promise<boolean> {
    const written: Promise<boolean>[] = [];
    const isKept = refs.every((content, i) => {
      const bytes = blobs[i];
      if (!(bytes instanceof Uint8Array)) return true;
      if (!isOutOfBand(kind, content)) return this.contents.keep(content, bytes);
      written.push(this.contents.keepApart(content, bytes));
      return true;
    });
    return written.length === 0 ? isKept : Promise.all(written).then((all) => isKept && all.every(Boolean));
  }
}

function checkSize(kind: number, { sizeBytes }: Ref): ContentError | null {
  return sizeBytes > (carriesPrompt(kind) ? MAX_PROMPT_BYTES : MAX_CHUNK_BYTES)
    ? contentError('content too large')
    : null;
}

export function checkInline(content: Ref, sent: unknown): ContentError | null {
  if (!(sent instanceof Uint8Array)) return contentError('malformed frame');
  return isContentOf(content, sent) ? null : OTHER_CONTENT;
}

/** Returns the distinct blobs that an envelope refers to. */
export function refsOf(envelope: Envelope): Ref[] {
  const entry = KINDS[envelope.kind]!;
  const found = new Map<string, Ref>();
  if (entry.hasRefs) visitRefs(entry.body, envelope.body, (content) => found.set(content.hash, content));
  return [...found.values()];
}
