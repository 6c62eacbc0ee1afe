/**
 * Queues the downloads of all large blobs. A download does not end with the call that started it: an envelope that refers to
 * the same blobs joins it, so a repeated call continues where the last one stopped (R5.2-5).
 */
import type { Ref } from '../../core/kernel/shape.ts';
import { contentError, NO_ROOM, OTHER_CONTENT, SUPERSEDED, type ContentError } from './content-errors.ts';
import { fetchContent, type ContentSource } from './content-fetch.ts';
import { Lanes } from './lanes.ts';
import { PeerAgent } from './peer-tls.ts';

const DOWNLOADS_PER_LANE = 6;
const MAX_WAITING_PER_PEER = 1_024;
/** A peer's downloads, running or queued, count as moving for this long after it has sent a byte of any of them. */
const MOVING_MS = 2_000;
/** A queued download is dropped once both its latest envelope and the peer's latest byte are this old. */
const ABANDONED_MS = 10_000;
/** A call that has waited this long may have ended. Its blobs are then kept for `LINGER_MS`, for its repetition. */
const SHORTEST_CALL_MS = 8_000;
const LINGER_MS = 5_000;

/** The blobs that one envelope waits for. */
export interface Wanted {
  readonly source: ContentSource;
  /** See lanes.ts. */
  readonly place: readonly [lane: string, key: string];
  /** The blobs' pod, or ''. Pods never share a download. */
  readonly pod: string;
  readonly blobs: readonly { readonly content: Ref; readonly token: string }[];
  /** Runs the download while memory is reserved for it. Resolves to undefined if there is none. */
  withRoom(download: () => Promise<Outcome>): Promise<Outcome | undefined>;
  /** Returns a blob's verified bytes if this node has them already. */
  readLocally?(content: Ref): Promise<Uint8Array | undefined>;
  onBytes?(count: number): void;
  /** True if a user repeats the call after its deadline. */
  readonly isRepeatable?: boolean;
}

/** The verified bytes of each blob. */
type Outcome = Uint8Array[] | ContentError;

interface Download {
  /** The latest envelope has the freshest tokens. */
  latest: Wanted;
  latestMs: number;
  readonly waiters: Map<string, (outcome: Outcome) => void>;
}

interface PeerDownloads {
  /** Idle connections close after two seconds. */
  readonly agent: PeerAgent;
  lastByteMs: number;
  waiting: number;
}

export class Downloads {
  /** Includes incomplete downloads. */
  fetchedBytes = 0;
  private readonly lanes = new Lanes(DOWNLOADS_PER_LANE, Infinity);
  private readonly open = new Map<string, Download>();
  private readonly lingering = new Map<string, Uint8Array[]>();
  private readonly peers = new Map<string, PeerDownloads>();
  private readonly ended = new AbortController();

  /** Never rejects. Of several waiting envelopes with one key, only the latest gets the bytes. */
  async fetch(wanted: Wanted): Promise<Outcome> {
    const { source, place, pod, blobs } = wanted;
    const name = JSON.stringify([
      place[0],
      pod,
      blobs.map(({ content }) => [content.hash, content.sizeBytes]),
    ]);
    const peer = this.peerOf(source);
    if (this.lingering.has(name)) return this.lingering.get(name)!;
    if (peer.waiting >= MAX_WAITING_PER_PEER) return contentError('too much content is being fetched');
    peer.waiting++;
    const outcome = await new Promise<Outcome>((resolve) => {
      const download: Download = this.open.get(name) ?? { latest: wanted, latestMs: 0, waiters: new Map() };
      download.latest = wanted;
      download.latestMs = performance.now();
      download.waiters.get(place[1])?.(SUPERSEDED);
      download.waiters.set(place[1], resolve);
      if (!this.open.has(name)) void this.run(name, download, peer);
    });
    peer.waiting--;
    return outcome;
  }

  isMoving(id: string): boolean {
    return performance.now() < (this.peers.get(id)?.lastByteMs ?? -Infinity) + MOVING_MS;
  }

  /** Aborts all downloads. */
  close(): void {
    this.ended.abort();
    for (const { agent } of this.peers.values()) agent.destroy();
  }

  private peerOf({ id, identity, openStream }: ContentSource): PeerDownloads {
    if (!this.peers.has(id)) {
      const agent = new PeerAgent(identity, id, false, openStream, true);
      this.peers.set(id, { agent, lastByteMs: -Infinity, waiting: 0 });
    }
    return this.peers.get(id)!;
  }

  private async run(name: string, download: Download, peer: PeerDownloads): Promise<void> {
    this.open.set(name, download);
    const inTurn = async (): Promise<Outcome> => {
      if (performance.now() > Math.max(download.latestMs, peer.lastByteMs) + ABANDONED_MS) return SUPERSEDED;
      return (await download.latest.withRoom(() => this.fetchAll(download, peer))) ?? NO_ROOM;
    };
    const outcome = (await this.lanes.run(...download.latest.place, inTurn)) ?? SUPERSEDED;
    this.open.delete(name);
    const isLate = performance.now() > download.latestMs + SHORTEST_CALL_MS;
    if (isLate && download.latest.isRepeatable === true && Array.isArray(outcome)) this.linger(name, outcome);
    for (const resolve of download.waiters.values()) resolve(outcome);
  }

  private linger(name: string, blobs: Uint8Array[]): void {
    this.lingering.set(name, blobs);
    if (this.lingering.size > DOWNLOADS_PER_LANE) this.lingering.delete(this.lingering.keys().next().value!);
    setTimeout(() => this.lingering.delete(name), LINGER_MS).unref();
  }

  private async fetchAll(download: Download, peer: PeerDownloads): Promise<Outcome> {
    const blobs: Uint8Array[] = [];
    const onBytes = (count: number): void => {
      this.fetchedBytes += count;
      download.latest.onBytes?.(count);
      peer.lastByteMs = performance.now();
    };
    for (const [i, { content }] of download.latest.blobs.entries()) {
      const fetched =
        (await download.latest.readLocally?.(content)) ??
        (await fetchContent(content, {
          agent: peer.agent,
          address: download.latest.source.address,
          findToken: () => download.latest.blobs[i]!.token,
          onBytes,
          ended: this.ended.signal,
        }));
      if (fetched === 'false') return OTHER_CONTENT;
      if (fetched === 'lost' || this.ended.signal.aborted) return contentError('content did not come');
      blobs.push(fetched);
    }
    return blobs;
  }
}
