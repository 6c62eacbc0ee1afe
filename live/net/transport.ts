/**
 * Sends envelopes between live nodes over socket.io. link.ts manages outgoing connections, and content-transfer.ts
 * moves contents. A frame holds the sender's key, a sequence number, the envelope, a signature (see frames.ts) and the
 * contents. Small frames carry an HMAC instead (see session.ts). Invalid frames are rejected and counted by reason, and
 * never throw.
 */
import type { Server as HttpServer } from 'node:http';
import { Server, type Socket } from 'socket.io';
import { decodeEnvelope, MAX_ENVELOPE_BYTES } from '../../core/node/codec.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import { STORE, typeOfKind } from '../../core/schema/kinds.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { visitRefs, type Ref } from '../../core/kernel/shape.ts';
import { ContentTransfer, type Fault } from './content-transfer.ts';
import { MAX_POD_BYTES, type Contents } from '../devices/contents.ts';
import {
  FrameReceiver,
  joinContents,
  readNonce,
  FrameSender,
  splitContents,
  type FrameArguments,
  type FramePosition,
  type OutgoingFrame,
} from '../base/frames.ts';
import { findSiteFault, type Site } from '../base/host-check.ts';
import {
  idOfPublicKey,
  PeerTableFull,
  signFrame,
  signHello,
  type Identity,
  type LiveIds,
} from '../base/identity.ts';
import { hrefOf, isStalled, Link, urlOf } from './link.ts';
import { createExchange, Session } from './session.ts';

const MAX_FRAME_BYTES = MAX_ENVELOPE_BYTES + MAX_POD_BYTES;
/** Number of inbound connections remembered for replying to peers without an address. The oldest are evicted. */
const MAX_INBOUND = 1_024;
/** Maximum known addresses per peer. */
const MAX_ADDRESSES = 4;
/** Maximum identity challenges per connection. */
const MAX_HELLOS = 4;
const MAX_CHALLENGE_BYTES = 64;
const NOWHERE: readonly string[] = [];

/** Envelopes sent to one node, and how many of them were dropped. */
export interface SentCount {
  sent: number;
  dropped: number;
}

export interface TransportOptions {
  readonly http: HttpServer;
  /** The names that a WebSocket request may use. By default only addresses and `localhost`. */
  readonly site?: Site;
  readonly identity: Identity;
  readonly ids: LiveIds;
  readonly contents: Contents;
  /** This node's advertised address. */
  readonly address: string;
  /** Returns a cluster member's address from the membership table, or ''. */
  readonly addressOf: (id: string) => string;
  /** Delivers a verified envelope whose contents are stored. Returns null, or the reason for rejecting it. */
  readonly deliver: (envelope: Envelope, bytes: Uint8Array) => string | null;
  /** Called when an envelope is dropped because its contents do not match their hashes. */
  readonly onFalse?: (envelope: Envelope) => void;
  /** Called when a message's destination refuses connections. */
  readonly onUnreached?: (id: string) => void;
}

/** An inbound connection. `speaker` is null if the peer does not accept replies on it. */
interface InboundConnection {
  readonly socket: Socket;
  readonly speaker: FrameSender | null;
}

/** A frame whose sender has been verified. */
interface AuthenticFrame {
  readonly from: string;
  readonly n: number;
  readonly bytes: Uint8Array;
  readonly contents: readonly unknown[];
}

export class Transport {
  /** Counts of rejected inbound frames, by reason. */
  readonly refused = new Map<string, number>();
  /** Counts of dropped outbound envelopes, by reason. */
  readonly unsent = new Map<string, number>();
  /** By node id. */
  readonly sentTo = new Map<string, SentCount>();
  received = 0;
  readonly carrier: ContentTransfer;
  private readonly options: TransportOptions;
  private readonly server: Server;
  private readonly exchange = createExchange();
  private readonly links = new Map<string, Link>();
  /** Candidate URLs by node id. The first is the last one verified, or else the first one learned. */
  private readonly routes = new Map<string, readonly string[]>();
  /** The latest inbound connection of each peer that has no advertised address. */
  private readonly returns = new Map<string, InboundConnection>();

  constructor(options: TransportOptions) {
    this.options = options;
    this.carrier = new ContentTransfer(options.contents);
    this.server = new Server(options.http, {
      serveClient: false,
      allowRequest: (request, decide) => {
        const fault = findSiteFault(request, options.site ?? { names: [] });
        decide(fault, fault === null);
      },
      transports: ['websocket'],
      maxHttpBufferSize: MAX_FRAME_BYTES,
      perMessageDeflate: false,
    });
    this.server.on('connection', (socket) => {
      let hellos = 0;
      const hearer = new FrameReceiver();
      const nonce = readNonce(socket.handshake.auth['nonce']);
      const back = { socket, speaker: nonce === null ? null : new FrameSender(nonce) };
      let session: Session | null = null;
      socket.once('session', (...opening: unknown[]) => {
        session = Session.accept(options.ids, this.exchange, hearer.nonce, opening);
      });
      socket.on('frame', (...frame: unknown[]) =>
        this.receive(readSessionFrame(frame, session), hearer, back),
      );
      socket.on('envelope', (...frame: unknown[]) =>
        this.receive(this.readSignedFrame(frame, hearer), hearer, back),
      );
      socket.emit('nonce', hearer.nonce, this.exchange.getPublicKey());
      socket.conn.on('close', (_reason, cause) => {
        if (isOversize(cause)) increment(this.refused, 'frame too large');
      });
      socket.on('hello', (challenge: unknown, respond: unknown) => {
        if (hellos++ < MAX_HELLOS) this.proveSelf(challenge, respond);
      });
    });
  }

  /** Adds a candidate address for a node, without connecting yet. Throws if the address is invalid. */
  route(id: string, address: string, isProven = false): void {
    if (id === this.options.identity.id) return;
    const { href } = urlOf(address);
    const told = this.routes.get(id) ?? NOWHERE;
    if (!isProven && told.includes(href)) return;
    const others = told.filter((one) => one !== href);
    const known = isProven ? [href, ...others] : [...others, href];
    // Keep the first address, and evict the oldest of the others.
    if (known.length > MAX_ADDRESSES) known.splice(1, 1);
    this.routes.set(id, known);
  }

  /** Sends an envelope, or drops it and counts why. */
  send(envelope: Envelope, bytes: Uint8Array): void {
    const to = this.options.ids.idOf(envelope.to);
    const reason = this.trySend(envelope, bytes, to);
    const count = this.countOf(to);
    count.sent++;
    if (reason === null) return;
    count.dropped++;
    increment(this.unsent, reason);
  }

  async close(): Promise<void> {
    this.carrier.close();
    for (const link of this.links.values()) link.close();
    await this.server.close();
  }

  private trySend(envelope: Envelope, bytes: Uint8Array, to: string): string | null {
    if (bytes.length > MAX_ENVELOPE_BYTES) return 'too large';
    const addresses = this.addressesOf(to);
    const back = this.inboundFrom(to);
    if (addresses.length === 0 && back === null) return 'no address';
    const contents = this.carrier.pack(envelope.kind, refsOf(envelope));
    if (typeof contents === 'string') return contents;
    const parcel = { bytes, contents };
    if (back === null) return this.linkTo(to, addresses).send(parcel);
    const { socket, speaker } = back;
    if (isStalled(socket.conn)) return 'peer too slow';
    socket.emit('envelope', ...this.seal(parcel, speaker!.nextPlace()));
    return null;
  }

  private seal({ bytes, contents }: OutgoingFrame, place: FramePosition): FrameArguments {
    const { identity } = this.options;
    const signature = signFrame(identity, place, bytes);
    return [identity.publicKey, place.n, bytes, signature, ...joinContents(contents)];
  }

  /** Returns the peer's inbound connection, unless the peer has an advertised address or a working outbound link. */
  private inboundFrom(id: string): InboundConnection | null {
    const back = this.returns.get(id);
    if (back?.socket.connected !== true || this.announcedBy(id) !== null) return null;
    return this.links.get(id)?.isSpeaking === true ? null : back;
  }

  /** Returns a cluster member's advertised address. */
  private announcedBy(id: string): string | null {
    return hrefOf(this.options.addressOf(id));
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
      link = new Link(id, this.options.ids, () => this.addressesOf(id), {
        seal: (parcel, place) => this.seal(parcel, place),
        openSession: (nonce, offered) => Session.open(this.options.identity, nonce, offered),
        onMet: (address) => this.route(id, address, true),
        onLost: (reason) => this.countLost(id, reason),
        onUnreached: () => this.options.onUnreached?.(id),
        onFrame: (frame, hearer) => this.receive(this.readSignedFrame(frame, hearer), hearer, null),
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

  /** Returns the reason if the frame is refused. */
  private readSignedFrame(frame: unknown[], hearer: FrameReceiver): AuthenticFrame | string {
    const [publicKey, n, bytes, signature, marks, run] = frame;
    const contents = splitContents(marks, run);
    if (
      typeof publicKey !== 'string' ||
      !isSequenceNumber(n) ||
      !(bytes instanceof Uint8Array) ||
      !(signature instanceof Uint8Array) ||
      contents === null
    )
      return 'malformed frame';
    if (!this.options.ids.verifyFrame(publicKey, hearer.placeOf(n), bytes, signature)) return 'bad signature';
    return { from: idOfPublicKey(publicKey), n, bytes, contents };
  }

  private receive(
    frame: AuthenticFrame | string,
    hearer: FrameReceiver,
    back: InboundConnection | null,
  ): void {
    if (typeof frame === 'string') return this.count(frame);
    let reason: string | null | undefined;
    try {
      reason = this.tryReceive(frame, hearer, back);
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

  /** Returns null if the envelope was delivered, the reason if it was rejected, or undefined while contents download. */
  private tryReceive(
    frame: AuthenticFrame,
    hearer: FrameReceiver,
    back: InboundConnection | null,
  ): string | null | undefined {
    const { from, n, bytes, contents } = frame;
    const { ids, identity } = this.options;
    if (!hearer.admits(n)) return 'said before';
    const [address] = this.addressesOf(from);
    const isKnown = ids.knows(from) || address !== undefined;
    const envelope = new Envelope();
    const refusal = decodeEnvelope(bytes, isKnown ? ids : ids.forStrangers, envelope);
    if (refusal !== null) return refusal;
    if (envelope.from < 0 || ids.idOf(envelope.from) !== from) return 'wrong sender';
    if (envelope.to < 0 || ids.idOf(envelope.to) !== identity.id) return 'wrong receiver';
    if (envelope.origin < 0) return 'wrong origin';
    if (typeOfKind(envelope.kind) === typeOfKind(STORE)) return 'device envelope';
    if (back !== null && back.speaker !== null && this.announcedBy(from) === null)
      this.rememberInbound(from, back);
    const fault = this.carrier.unpack(envelope.kind, refsOf(envelope), contents, from, address);
    if (!(fault instanceof Promise)) return this.finish(envelope, bytes, fault);
    // The envelope is counted when the download ends.
    void fault.then((late) => this.count(this.finish(envelope, bytes, late)));
    return undefined;
  }

  /** Delivers an envelope unless its contents failed. Returns null, or the reason for rejecting it. */
  private finish(envelope: Envelope, bytes: Uint8Array, fault: Fault | null): string | null {
    if (fault === null) return this.options.deliver(envelope, bytes);
    if (fault.isLie) this.options.onFalse?.(envelope);
    return fault.reason;
  }

  private rememberInbound(from: string, back: InboundConnection): void {
    this.returns.delete(from);
    this.returns.set(from, back);
    if (this.returns.size > MAX_INBOUND) this.returns.delete(this.returns.keys().next().value!);
  }
}

/** Returns the reason if the frame is refused. */
function readSessionFrame(frame: unknown[], session: Session | null): AuthenticFrame | string {
  const [n, encoded, mac, marks, run] = frame;
  if (
    !isSequenceNumber(n) ||
    typeof encoded !== 'string' ||
    typeof mac !== 'string' ||
    typeof run !== 'string'
  )
    return 'malformed frame';
  // Contents are stored, so they must not keep a slice of Node's shared buffer pool alive.
  const contents = splitContents(marks, new Uint8Array(Buffer.from(run, 'base64')));
  if (contents === null) return 'malformed frame';
  const bytes = Buffer.from(encoded, 'base64');
  if (!session?.verify(n, bytes, Buffer.from(mac, 'base64'))) return 'bad signature';
  return { from: session.from, n, bytes, contents };
}

/** Returns the distinct contents that an envelope refers to. */
function refsOf(envelope: Envelope): Ref[] {
  const entry = KINDS[envelope.kind]!;
  const found = new Map<string, Ref>();
  if (entry.hasRefs) visitRefs(entry.body, envelope.body, (content) => found.set(content.hash, content));
  return [...found.values()];
}

function isSequenceNumber(n: unknown): n is number {
  return Number.isSafeInteger(n) && (n as number) > 0;
}

/** Returns true if a connection was closed because a frame exceeded the size limit. */
function isOversize(cause: unknown): boolean {
  return cause instanceof Error && /max payload size/i.test(cause.message);
}

function increment(counts: Map<string, number>, reason: string): void {
  counts.set(reason, (counts.get(reason) ?? 0) + 1);
}
