/**
 * Sends envelopes between live nodes over socket.io. link.ts manages outgoing connections, and frame-blobs.ts
 * moves contents. Mutual TLS (peer-tls.ts) proves the sender, so a frame holds only the envelope and its
 * contents. Invalid frames are rejected and counted by reason, and never throw.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { Server, type Socket } from 'socket.io';
import { decodeEnvelope, MAX_ENVELOPE_BYTES } from '../../core/node/codec.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { pauseLimitUs } from '../../core/schema/request-spec.ts';
import type { ContentError } from './content-errors.ts';
import type { ContentTransfer } from './content-transfer.ts';
import { FrameBlobs } from './frame-blobs.ts';
import { readBareFrame, bareFrame, type OutgoingFrame } from '../base/frames.ts';
import { findSiteError, type Site } from '../../formats/host-check.ts';
import { PeerTableFull, signHello, type Identity } from '../base/identity.ts';
import { hrefOf, isStalled, Link, LINK_NONCE, MAX_FRAME_BYTES, unsentBytesOf, urlOf } from './link.ts';
import { OWN_GREETING, readGreeting, type PeerGreeting } from './greeting.ts';
import { Instances } from './instances.ts';
import { PeerGuard } from './peer-guard.ts';
import { peerIdOf } from './peer-tls.ts';
import { acknowledgeBytes } from './link-watch.ts';
import type { TransportOptions } from './transport-options.ts';
import { isWelcome, maySend, type PeerClass } from './standing.ts';
import { Tunnel } from './tunnel.ts';
import { KINDS } from '../../core/node/protocol.ts';

/** Number of inbound connections remembered for replying to peers without an address. The oldest are evicted. */
const MAX_INBOUND = 1_024;
/** Maximum known addresses per peer. */
const MAX_ADDRESSES = 4;
/** Maximum identity challenges per connection. */
const MAX_HELLOS = 4;
const MAX_CHALLENGE_BYTES = 64;
/** The interval at which an outbound-only node looks for members to connect to. */
const LINK_MS = 250;
/** How long a newly admitted or peered node may read the decision log while it still counts as a stranger. */
const WELCOME_MS = 60_000;
const NOWHERE: readonly string[] = [];
/** The peer port accepts any Host header, because its callers pin the node's key. */
export const PEER_SITE: Site = { names: null };

/** Envelopes sent to one node, and how many of them were dropped. */
export interface SentCount {
  sent: number;
  dropped: number;
}

/** A frame whose sender has been verified. */
interface AuthenticFrame {
  readonly from: string;
  readonly bytes: Uint8Array;
  readonly contents: readonly unknown[];
}

interface InboundConnection {
  readonly socket: Socket;
  /** False for a one-off dial. */
  readonly acceptsReplies: boolean;
  tunnel?: Tunnel;
}

export class Transport {
  /** Counts of rejected inbound frames, by reason. */
  readonly refused = new Map<string, number>();
  /** Counts of dropped outbound envelopes, by reason. */
  readonly unsent = new Map<string, number>();
  readonly sentTo = new Map<string, SentCount>();
  received = 0;
  readonly carrier: ContentTransfer;
  /** The latest greeting of each peer, by id. */
  readonly greetings = new Map<string, PeerGreeting>();
  readonly identity: Identity;
  readonly guard: PeerGuard;
  readonly instances: Instances;
  private readonly blobs: FrameBlobs;
  private isClosed = false;
  private readonly linkTimer: NodeJS.Timeout;
  /** The time of the last welcome (see standing.ts), by node id. */
  private readonly welcomedMs = new Map<string, number>();
  private readonly options: TransportOptions;
  private readonly server: Server;
  private readonly links = new Map<string, Link>();
  /** Candidate URLs by node id. The first is the last one verified, or else the first one learned. */
  private readonly routes = new Map<string, readonly string[]>();
  /** The latest inbound connection of each peer that has no advertised address. */
  private readonly returns = new Map<string, InboundConnection>();

  constructor(options: TransportOptions) {
    this.options = options;
    this.blobs = new FrameBlobs(options, this);
    this.carrier = this.blobs.carrier;
    const { tls, http, address } = options;
    this.server = new Server(http, {
      serveClient: false,
      allowRequest: (request, decide) => {
        const error = findSiteError(request, PEER_SITE);
        decide(error, error === null);
      },
      transports: ['websocket'],
      maxHttpBufferSize: MAX_FRAME_BYTES,
      perMessageDeflate: false,
      // A connection must outlast a pause of either end (R5.3-5). `LinkWatch` detects a dropped one sooner.
      pingTimeout: pauseLimitUs(DEFAULT_PARAMETERS) / 1_000,
    });
    this.identity = options.identity;
    this.instances = new Instances(address);
    this.guard = new PeerGuard(http, tls.standingOf, (reason) => this.count(reason));
    this.server.engine.on('connection', ({ request }: { request: IncomingMessage }) =>
      this.guard.limitBytes(request.socket as TLSSocket),
    );
    this.server.use((socket, next) => next(this.checkGreeting(socket)));
    this.server.use((socket, next) => void this.checkInstance(socket).then(next));
    this.server.on('connection', (socket) => this.accept(socket));
    this.linkTimer = setInterval(
      () => this.tendLinks(),
      address === NO_ADDRESS ? LINK_MS : WELCOME_MS,
    ).unref();
  }

  standingOf(id: string): PeerClass {
    return this.options.tls.standingOf(id);
  }

  /** Opens a stream in the connection of a peer that this node cannot dial. Returns null if there is none. */
  tunnelTo(id: string): Duplex | null {
    const back = this.inboundFrom(id);
    return back === null ? null : (back.tunnel ??= new Tunnel(back.socket)).open();
  }

  unsentBytesTo(id: string): number {
    const back = this.inboundFrom(id);
    return back === null ? (this.links.get(id)?.unsentBytes ?? 0) : unsentBytesOf(back.socket.conn);
  }

  reportReceiving(id: string, tokens: readonly string[]): void {
    const back = this.inboundFrom(id);
    if (back === null) this.links.get(id)?.signal('receiving', tokens);
    else if (!isStalled(back.socket.conn)) back.socket.emit('receiving', tokens);
  }

  /** Adds a candidate address for a node, without connecting yet. Throws if the address is invalid. */
  route(id: string, address: string, isProven = false): void {
    if (id === this.options.identity.id) return;
    const { href } = urlOf(address);
    const route = this.routes.get(id) ?? NOWHERE;
    if (!isProven && route.includes(href)) return;
    const others = route.filter((one) => one !== href);
    const known = isProven ? [href, ...others] : [...others, href];
    // Keep the first address, and evict the oldest of the others.
    if (known.length > MAX_ADDRESSES) known.splice(1, 1);
    this.routes.set(id, known);
  }

  /** Sends an envelope, or drops it and counts why. */
  send(envelope: Envelope, bytes: Uint8Array): void {
    const to = this.options.ids.idOf(envelope.to);
    if (isWelcome(envelope)) this.welcomedMs.set(to, performance.now());
    const reason = this.trySend(envelope, bytes, to);
    this.countOf(to).sent++;
    if (reason instanceof Promise) void reason.then((late) => late !== null && this.countLost(to, late));
    else if (reason !== null) this.countLost(to, reason);
  }

  async close(): Promise<void> {
    this.isClosed = true;
    clearInterval(this.linkTimer);
    this.carrier.downloads.close();
    this.guard.close();
    for (const link of this.links.values()) link.close();
    await this.server.close();
  }

  /** Returns the error with which an inbound connection is refused, if any. */
  private checkGreeting({ handshake, request }: Socket): Error | undefined {
    const id = peerIdOf(request.socket);
    if (id === null) return new Error('this port accepts only nodes');
    const greeting = readGreeting(handshake.auth['greeting']);
    if (this.standingOf(id) !== 'stranger' || this.options.isNode?.(id)) this.greetings.set(id, greeting);
    if (greeting.fault === null) return undefined;
    this.count('other protocol');
    return Object.assign(new Error(greeting.fault), { data: OWN_GREETING });
  }

  private async checkInstance(socket: Socket): Promise<Error | undefined> {
    const id = peerIdOf(socket.request.socket)!;
    const conflict = this.standingOf(id) === 'stranger' ? null : await this.instances.check(id, socket);
    if (conflict === null) return undefined;
    this.count('key in use');
    return Object.assign(new Error('another process uses this key'), { data: { ...OWN_GREETING, conflict } });
  }

  private accept(socket: Socket): void {
    let hellos = 0;
    const back = { socket, acceptsReplies: Boolean(socket.handshake.auth['nonce']) };
    const from = peerIdOf(socket.request.socket)!;
    this.instances.accept(from, socket);
    socket.conn.on('close', (_reason, cause) => isOversize(cause) && this.count('frame too large'));
    socket.on('bare', (...frame: unknown[]) => this.receiveBare(from, frame, back));
    socket.on('receiving', (tokens: unknown) => this.blobs.onReceiving(tokens));
    if (back.acceptsReplies)
      acknowledgeBytes(socket.request.socket, () => isStalled(socket.conn) || socket.emit('heard'));
    // Remember the connection now, because an outbound-only member must be reachable even if it sends nothing.
    if (back.acceptsReplies && this.announcedBy(from) === null) this.rememberInbound(from, back);
    socket.once('disconnect', () => this.returns.get(from) === back && this.returns.delete(from));
    socket.emit('nonce', LINK_NONCE, null, OWN_GREETING);
    socket.on('hello', (challenge: unknown, respond: unknown) => {
      if (hellos++ < MAX_HELLOS) this.proveSelf(challenge, respond);
    });
  }

  /** Closes unused links to non-members. An outbound-only node also keeps a link to every member with an address. */
  private tendLinks(): void {
    for (const [id, link] of this.links) {
      if (performance.now() < link.usedMs + WELCOME_MS || this.standingOf(id) !== 'stranger') continue;
      link.close();
      this.links.delete(id);
    }
    if (this.options.address !== NO_ADDRESS) return;
    for (const id of this.options.tls.members()) {
      const address = this.announcedBy(id);
      if (address !== null) this.linkTo(id, [address]).keepAlive();
    }
  }

  private trySend(envelope: Envelope, bytes: Uint8Array, to: string): string | null | Promise<string | null> {
    if (bytes.length > MAX_ENVELOPE_BYTES) return 'too large';
    return this.blobs.send(envelope, to, (contents) => this.emit(to, { bytes, contents }));
  }

  private emit(to: string, frame: OutgoingFrame): string | null {
    if (this.isClosed) return 'not running';
    const addresses = this.addressesOf(to);
    const back = this.inboundFrom(to);
    if (back === null) return addresses.length === 0 ? 'no address' : this.linkTo(to, addresses).send(frame);
    if (isStalled(back.socket.conn)) return 'peer too slow';
    back.socket.emit('bare', ...bareFrame(frame));
    return null;
  }

  /** Returns the peer's inbound connection, unless the peer has an advertised address or a working outbound link. */
  private inboundFrom(id: string): InboundConnection | null {
    const back = this.returns.get(id);
    if (back?.socket.connected !== true || this.announcedBy(id) !== null) return null;
    return this.links.get(id)?.isSpeaking === true ? null : back;
  }

  /** Returns a cluster member's address. Its connection takes precedence, because gossip ignores a restored node at first. */
  private announcedBy(id: string): string | null {
    const listed = this.options.addressOf(id);
    return listed === '' ? null : hrefOf(this.instances.addressOf(id) ?? listed);
  }

  /** An advertised address takes precedence over candidate addresses. */
  private addressesOf(id: string): readonly string[] {
    const announced = this.announcedBy(id);
    return announced === null ? (this.routes.get(id) ?? NOWHERE) : [announced];
  }

  private linkTo(id: string, addresses: readonly string[]): Link {
    let link = this.links.get(id);
    // Reconnect when the peer advertises a new address, because the old connection may take long to fail.
    if (link !== undefined && !addresses.includes(link.address)) {
      link.close();
      link = undefined;
    }
    if (link === undefined) {
      link = new Link(id, this.identity, this.instances.own, () => this.addressesOf(id), {
        onConflict: (conflict) => this.instances.note(this.identity.id, conflict),
        onGreeted: (greeting) => void this.greetings.set(id, greeting),
        onStream: (stream) =>
          this.standingOf(id) === (this.options.address === NO_ADDRESS ? 'member' : 'bridge') &&
          this.options.http.emit('connection', stream),
        onFrame: (frame) => this.receiveBare(id, frame, null),
        onReceiving: (tokens) => this.blobs.onReceiving(tokens),
        onMet: (address) => this.route(id, address, true),
        onLost: (reason) => this.countLost(id, reason),
        onUnreached: () => this.options.onUnreached?.(id),
      });
      this.links.set(id, link);
    }
    return link;
  }

  /** Responds to an identity challenge. */
  private proveSelf(challenge: unknown, respond: unknown): void {
    if (!(challenge instanceof Uint8Array) || challenge.length > MAX_CHALLENGE_BYTES) return;
    if (typeof respond !== 'function') return;
    const { identity, address } = this.options;
    const prove = respond as (publicKey: string, address: string, signature: Uint8Array) => void;
    prove(identity.publicKey, address, signHello(identity, challenge, address));
  }

  private countOf(to: string): SentCount {
    let count = this.sentTo.get(to);
    if (count === undefined) this.sentTo.set(to, (count = { sent: 0, dropped: 0 }));
    return count;
  }

  private countLost(to: string, reason: string): void {
    this.countOf(to).dropped++;
    increment(this.unsent, reason);
  }

  private receiveBare(from: string, frame: unknown[], back: InboundConnection | null): void {
    if (
      this.standingOf(from) === 'stranger' &&
      !this.guard.admitsMessage(back?.socket.request.socket ?? null)
    )
      return this.count('stranger too fast');
    const read = readBareFrame(frame);
    if (read === null) return this.count('malformed frame');
    let reason: string | null | undefined;
    try {
      reason = this.tryReceive({ from, ...read }, back);
    } catch (error) {
      if (!(error instanceof PeerTableFull)) throw error;
      reason = 'too many peers';
    }
    if (reason !== undefined) this.count(reason);
  }

  private count(reason: string | null): void {
    if (reason === null) this.received++;
    else increment(this.refused, reason);
  }

  /** Returns null if the envelope was delivered, the reason if it was rejected, or undefined while blobs download. */
  private tryReceive(frame: AuthenticFrame, back: InboundConnection | null): string | null | undefined {
    const { from, bytes, contents } = frame;
    const { ids, identity } = this.options;
    const [address] = this.addressesOf(from);
    const standing = this.standingOf(from);
    const envelope = new Envelope();
    const refusal = decodeEnvelope(bytes, standing === 'stranger' ? ids.forStrangers : ids, envelope);
    if (refusal !== null) return refusal;
    if (envelope.from < 0 || ids.idOf(envelope.from) !== from) return 'wrong sender';
    if (envelope.to < 0 || ids.idOf(envelope.to) !== identity.id) return 'wrong receiver';
    if (envelope.origin < 0) return 'wrong origin';
    if (KINDS[envelope.kind]!.type === 'DEVICE') return 'device envelope';
    if (!maySend(standing, envelope.kind, this.isWelcomed(from))) return 'not a member';
    if (back?.acceptsReplies === true && this.announcedBy(from) === null) this.rememberInbound(from, back);
    const error = this.blobs.receive(envelope, contents, from, address);
    if (!(error instanceof Promise)) return this.finish(envelope, bytes, error);
    // The envelope is counted when the download ends.
    void error.then((late) => this.count(this.finish(envelope, bytes, late)));
    return undefined;
  }

  /** Delivers an envelope unless its blobs failed to arrive. Returns null, or the reason for rejecting it. */
  private finish(envelope: Envelope, bytes: Uint8Array, error: ContentError | null): string | null {
    if (error === null) return this.options.deliver(envelope, bytes);
    if (error.isLie) this.options.onFalse?.(envelope);
    return error.reason;
  }

  private isWelcomed(id: string): boolean {
    return performance.now() < (this.welcomedMs.get(id) ?? -Infinity) + WELCOME_MS;
  }

  private rememberInbound(from: string, back: InboundConnection): void {
    this.returns.delete(from);
    this.returns.set(from, back);
    if (this.returns.size > MAX_INBOUND) this.returns.delete(this.returns.keys().next().value!);
  }
}

/** Returns true if a connection was closed because a frame exceeded the size limit. */
function isOversize(cause: unknown): boolean {
  return cause instanceof Error && /max payload size/i.test(cause.message);
}

function increment(counts: Map<string, number>, reason: string): void {
  counts.set(reason, (counts.get(reason) ?? 0) + 1);
}
