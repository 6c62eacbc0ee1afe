/**
 * Transfers pod data. Between members, a frame carries a token for each large blob, and the receiver downloads the blob on
 * another connection once it has room, so probes never wait behind it. Clients and conformance testers cannot
 * download, so their frames carry the bytes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pure } from '../../core/kernel/peers.ts';
import { MAX_CARRIED_BYTES } from '../../core/pods/access/contents.ts';
import { POD_FOUND, POD_WRITE } from '../../core/schema/kinds.ts';
import { totalBytesOf } from '../../core/schema/pod-version.ts';
import type { FrameContent } from '../base/frames.ts';
import { MAX_CHUNK_BYTES, type Contents } from '../devices/contents.ts';
import type { ContentSource } from './content-fetch.ts';
import { isGrant } from './content-grants.ts';
import { contentError, NO_ROOM, NOT_HELD, SUPERSEDED, type ContentError } from './content-errors.ts';
import { checkInline, refsOf, type ContentTransfer } from './content-transfer.ts';
import { Lanes } from './lanes.ts';
import { budgetOf, isBulk, placeOf, podOf, type PodDataEnvelope } from './pod-data.ts';

/** A frame with data from the disk waits until less than this is queued on its connection. */
const MAX_BACKLOG_BYTES = 256 * 1024;
const BACKLOG_POLL_MS = 5;
const BACKLOG_WAIT_MS = 10_000;

/** The connection to the receiver of an envelope. */
export interface Outlet {
  readonly id: string;
  readonly canDownload: boolean;
  unsentBytes(): number;
  /** Returns null if the frame was sent or queued, or else the reason. */
  emit(contents: FrameContent[]): string | null;
}

export class PodTransfer {
  private readonly contents: Contents;
  private readonly carrier: ContentTransfer;
  private readonly pure: Pure;
  /** One at a time, so that a lane holds one frame in memory. */
  private readonly reads = new Lanes(1);

  constructor(contents: Contents, carrier: ContentTransfer, pure: Pure) {
    this.contents = contents;
    this.carrier = carrier;
    this.pure = pure;
  }

  /** Sends an envelope's frame. Returns null or the reason for dropping it, as a promise if the disk must be read first. */
  send(envelope: PodDataEnvelope, outlet: Outlet): string | null | Promise<string | null> {
    const refs = refsOf(envelope);
    const pod = podOf(this.pure, envelope);
    const packed = refs.map((content) =>
      outlet.canDownload && isBulk(content)
        ? this.carrier.grants.give(content, pod)
        : this.contents.getFromMemory(content),
    );
    if (!packed.includes(undefined)) return outlet.emit(packed as FrameContent[]);
    const readAndEmit = async (): Promise<string | null> => {
      for (const untilMs = performance.now() + BACKLOG_WAIT_MS; outlet.unsentBytes() > MAX_BACKLOG_BYTES;) {
        if (performance.now() > untilMs) return 'peer too slow';
        await sleep(BACKLOG_POLL_MS, undefined, { ref: false });
      }
      for (const [i, content] of refs.entries())
        if ((packed[i] ??= await this.contents.podStore?.readWhole(pod, content)) === undefined)
          return NOT_HELD;
      return outlet.emit(packed as FrameContent[]);
    };
    return this.reads
      .run(...placeOf(outlet.id, pod, envelope), readAndEmit)
      .then((reason) => (reason === undefined ? SUPERSEDED.reason : reason));
  }

  /**
   * Puts a frame's blobs into the pod buffer. Returns null if all are there, or a promise while some are downloaded. The
   * caller must deliver the envelope at once, because the blobs have no owner until then.
   */
  receive(
    envelope: PodDataEnvelope,
    carried: readonly unknown[],
    source: ContentSource | undefined,
  ): ContentError | null | Promise<ContentError | null> {
    const refs = refsOf(envelope);
    const { pods, podStore } = this.contents;
    const budget = budgetOf(envelope);
    if (carried.length !== refs.length) return contentError('content missing');
    if (refs.some(({ sizeBytes }) => sizeBytes > MAX_CHUNK_BYTES)) return contentError('content too large');
    for (const [i, content] of refs.entries()) {
      const found = isBulk(content) && isGrant(carried[i]) ? null : checkInline(content, carried[i]);
      if (found !== null) return found;
    }
    const blobs = carried as readonly (Uint8Array | string)[];
    if (!blobs.some(isGrant))
      return refs.every((content, i) => pods.offer(budget, content, blobs[i] as Uint8Array)) ? null : NO_ROOM;
    if (totalBytesOf(refs.filter(isBulk)) > MAX_CARRIED_BYTES) return contentError('content too large');
    if (source === undefined) return contentError('nowhere to fetch content from');
    const { kind } = envelope;
    const pod = podOf(this.pure, envelope);
    const download = this.carrier.downloads.fetch({
      source,
      place: placeOf(source.id, pod, envelope),
      pod,
      blobs: blobs.flatMap((token, i) => (isGrant(token) ? { content: refs[i]!, token } : [])),
      withRoom: (fill) => pods.withRoom(budget, totalBytesOf(refs), fill),
      // A write is repeated until a second host has it.
      readLocally: async (chunk) =>
        kind === POD_WRITE && podStore?.has(pod, chunk) === true ? podStore.readWhole(pod, chunk) : undefined,
      isRepeatable: kind === POD_WRITE || kind === POD_FOUND,
    });
    return download.then((fetched) => {
      if (!Array.isArray(fetched)) return fetched;
      let next = 0;
      blobs.forEach((sent, i) => pods.add(budget, refs[i]!, isGrant(sent) ? fetched[next++]! : sent));
      return null;
    });
  }
}
