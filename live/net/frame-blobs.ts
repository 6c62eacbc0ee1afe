/** Chooses how each envelope's blobs travel, and reports the progress of their download to the cores at both ends (R5.2-5). */
import type { Duplex } from 'node:stream';
import { createEnvelope, type Envelope } from '../../core/kernel/envelope.ts';
import { reportTransfer, TRANSFER_REPORT_US } from '../../core/base/transfer-reports.ts';
import { Encoder } from '../../core/node/codec.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { WORKING } from '../../core/schema/kinds.ts';
import type { FrameContent } from '../base/frames.ts';
import type { ContentError } from './content-errors.ts';
import type { ContentSource } from './content-fetch.ts';
import { isGrant } from './content-grants.ts';
import {
  carriesPrompt,
  ContentTransfer,
  testerInlineBytes,
  inlineBytesOf,
  refsOf,
} from './content-transfer.ts';
import { carriesPodData } from './pod-data.ts';
import { PodTransfer } from './pod-transfer.ts';
import type { TransportOptions } from './transport-options.ts';

/** A stream in a tunnel needs no address, but its HTTP request needs a URL. */
const TUNNEL_URL = 'https://outbound.invalid';

/** The transport's connections, by peer id. */
interface Connections {
  send(envelope: Envelope, bytes: Uint8Array): void;
  /** Tells a peer that the blobs with these tokens are arriving. */
  reportReceiving(id: string, tokens: readonly string[]): void;
  tunnelTo(id: string): Duplex | null;
  unsentBytesTo(id: string): number;
}

export class FrameBlobs {
  readonly carrier: ContentTransfer;
  private readonly pods: PodTransfer;
  private readonly options: TransportOptions;
  private readonly connections: Connections;

  constructor(options: TransportOptions, connections: Connections) {
    this.options = options;
    this.connections = connections;
    this.carrier = new ContentTransfer(options.contents);
    this.pods = new PodTransfer(options.contents, this.carrier, options.ids);
  }

  /** Passes the envelope's blobs or their tokens to `emitFrame`. Returns null, or the reason for dropping the envelope. */
  send(
    envelope: Envelope,
    to: string,
    emitFrame: (blobs: FrameContent[]) => string | null,
  ): string | null | Promise<string | null> {
    const refs = refsOf(envelope);
    if (refs.length === 0) return emitFrame([]);
    const { address, contents, tls } = this.options;
    const standing = tls.standingOf(to);
    // A conformance tester has no disk, and serves no downloads of pods.
    const areNodes = contents.podStore !== null && (standing === 'member' || standing === 'bridge');
    const report = reportTransfer(envelope, false);
    const emit = (blobs: FrameContent[]): string | null => {
      this.carrier.grants.watch(blobs.find(isGrant), report);
      return emitFrame(blobs);
    };
    if (carriesPodData(envelope)) {
      const unsentBytes = (): number => this.connections.unsentBytesTo(to);
      return this.pods.send(envelope, { id: to, canDownload: areNodes, unsentBytes, emit });
    }
    const testerBytes = address === NO_ADDRESS ? Infinity : testerInlineBytes(envelope.kind);
    const packed = this.carrier.pack(refs, areNodes ? inlineBytesOf(refs) : testerBytes);
    return typeof packed === 'string' ? packed : emit(packed);
  }

  /** Stores a frame's blobs. Returns null if all are present, or a promise while some are downloaded. */
  receive(
    envelope: Envelope,
    carried: readonly unknown[],
    from: string,
    address: string | undefined,
  ): ContentError | null | Promise<ContentError | null> {
    const tokens = carried.filter(isGrant);
    const source = tokens.length === 0 ? undefined : this.sourceOf(from, address);
    const result = carriesPodData(envelope)
      ? this.pods.receive(envelope, carried, source)
      : this.carrier.unpack(envelope, carried, source);
    if (!(result instanceof Promise)) return result;
    const report = reportTransfer(envelope, true);
    const timer = setInterval(() => {
      if (carriesPrompt(envelope.kind)) this.keepCallerWaiting(envelope);
      if (!this.carrier.downloads.isMoving(from)) return;
      this.options.onTransferring?.(report);
      this.connections.reportReceiving(from, tokens);
    }, TRANSFER_REPORT_US / 1_000).unref();
    return result.finally(() => clearInterval(timer));
  }

  /** Handles a receiver's report. A sender cannot see progress itself, because the network buffers megabytes. */
  onReceiving(tokens: unknown): void {
    for (const token of new Set(Array.isArray(tokens) ? tokens.filter(isGrant) : [])) {
      const grant = this.carrier.grants.renew(token);
      if (grant === null) continue;
      // Reading a blob postpones its expiry.
      this.options.contents.getFromMemory(grant.content);
      if (grant.report !== undefined) this.options.onTransferring?.(grant.report);
    }
  }

  private sourceOf(id: string, address: string | undefined): ContentSource | undefined {
    const { addressOf, identity, tls } = this.options;
    const isOutboundOnly = (): boolean => addressOf(id) === NO_ADDRESS;
    // A firewall may let only one of two bridges connect.
    const acceptsTunnels = (): boolean => tls.standingOf(id) === 'bridge';
    if (address === undefined && !isOutboundOnly() && !acceptsTunnels()) return undefined;
    const openStream = (): Duplex | null | undefined => {
      if (isOutboundOnly()) return this.connections.tunnelTo(id);
      return acceptsTunnels() ? (this.connections.tunnelTo(id) ?? undefined) : undefined;
    };
    return { id, address: address ?? TUNNEL_URL, identity, openStream };
  }

  /** Sends a request's keep-alive. The core does not know the request yet. */
  private keepCallerWaiting(request: Envelope): void {
    const { from, to } = request;
    const working = createEnvelope({ ...request, from: to, to: from }, WORKING, { by: to, ahead: 0 });
    this.connections.send(working, new Encoder(this.options.ids).envelope(working));
  }
}
