/**
 * Transfers pod data. Between members, a frame carries a token for each large blob, and the receiver downloads the blob on
 * another connection once it has room, so probes never wait behind it. Clients and nodes of earlier releases cannot
 * download, and an outbound-only node cannot serve downloads. Those frames carry the bytes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pure } from '../../core/kernel/peers.ts';
import { MAX_CARRIED_BYTES } from '../../core/pods/access/contents.ts';
import { totalBytesOf } from '../../core/schema/pod-version.ts';
import type { FrameContent } from '../base/frames.ts';
import { MAX_CHUNK_BYTES, type Contents } from '../devices/contents.ts';
import type { ContentSource } from './content-fetch.ts';
import { isGrant } from './content-grants.ts';
import {
  checkInline,
  fault,
  NO_ROOM,
  NOT_HELD,
  refsOf,
  type ContentTransfer,
  type Fault,
} from './content-transfer.ts';
import { Lanes } from './lanes.ts';
import { budgetOf, isBulk, placeOf, podOf, type PodDataEnvelope } from './pod-data.ts';

const DOWNLOADS_PER_LANE = 6;
/** A frame with data from the disk waits until less than this is queued on its connection. */
const MAX_BACKLOG_BYTES = 256 * 1024;
const BACKLOG_POLL_MS = 5;
const BACKLOG_WAIT_MS = 10_000;
const SUPERSEDED = 'pod transfer repeated or late';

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
  private readonly downloads = new Lanes(DOWNLOADS_PER_LANE);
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
      .then((reason) => (reason === undefined ? SUPERSEDED : reason));
  }

  /**
   * Puts a frame's blobs into the pod buffer. Returns null if all are there, or a promise while some are downloaded. The
   * caller must deliver the envelope at once, because the blobs have no owner until then.
   */
  receive(
    envelope: PodDataEnvelope,
    carried: readonly unknown[],
    source: ContentSource | undefined,
  ): Fault | null | Promise<Fault | null> {
    const refs = refsOf(envelope);
    const { pods } = this.contents;
    const budget = budgetOf(envelope);
    if (carried.length !== refs.length) return fault('content missing');
    if (refs.some(({ sizeBytes }) => sizeBytes > MAX_CHUNK_BYTES)) return fault('content too large');
    for (const [i, content] of refs.entries()) {
      const found = isBulk(content) && isGrant(carried[i]) ? null : checkInline(content, carried[i]);
      if (found !== null) return found;
    }
    const blobs = [...carried] as (Uint8Array | string)[];
    if (!blobs.some(isGrant))
      return refs.every((content, i) => pods.offer(budget, content, blobs[i] as Uint8Array)) ? null : NO_ROOM;
    if (totalBytesOf(refs.filter(isBulk)) > MAX_CARRIED_BYTES) return fault('content too large');
    if (source === undefined) return fault('nowhere to fetch content from');
    const download = async (): Promise<Fault | null> => {
      const found = await pods.withRoom(budget, totalBytesOf(refs), async () => {
        for (const [i, sent] of blobs.entries()) {
          const fetched =
            typeof sent === 'string' ? await this.carrier.download(source, refs[i]!, sent) : sent;
          if (!(fetched instanceof Uint8Array)) return fetched;
          blobs[i] = fetched;
        }
        refs.forEach((content, i) => pods.add(budget, content, blobs[i] as Uint8Array));
        return null;
      });
      return found === undefined ? NO_ROOM : found;
    };
    return this.downloads
      .run(...placeOf(source.id, podOf(this.pure, envelope), envelope), download)
      .then((found) => (found === undefined ? fault(SUPERSEDED) : found));
  }
}
