/** Outgoing connections to other nodes: persistent links for frames, and one-off dials that identify a peer. */
import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import type { Duplex } from 'node:stream';
import { io, type Socket } from 'socket.io-client';
import { MAX_ENVELOPE_BYTES } from '../../core/node/codec.ts';
import { MAX_CARRIED_BYTES } from '../../core/pods/access/contents.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { idOfPublicKey, type Identity, type LiveIds } from '../base/identity.ts';
import { OWN_GREETING, readGreeting, type PeerGreeting } from './greeting.ts';
import type { Instance } from './instances.ts';
import { LinkWatch } from './link-watch.ts';
import { PeerAgent, withHttps } from './peer-tls.ts';
import { Tunnel } from './tunnel.ts';
import { bareFrame, type OutgoingFrame } from '../base/frames.ts';

export const MAX_FRAME_BYTES = MAX_ENVELOPE_BYTES + MAX_CARRIED_BYTES;
/** Limits on the messages per peer that wait for a connection. The oldest are dropped first. */
const MAX_QUEUED = 256;
const MAX_QUEUED_MS = 5_000;
/** Limits on a connection's send buffer, beyond which frames are dropped. */
const MAX_UNSENT = 1_024;
const MAX_UNSENT_BYTES = 16 * 1024 * 1024;
/** Initial and maximum reconnect backoff. */
const PAUSE_MS = 100;
const MAX_PAUSE_MS = 2_000;
const DIAL_TIMEOUT_MS = 3_000;
/** Further time for a peer that has proved its key. A new handshake would only add to the load that delays it. */
const GREETING_TIMEOUT_MS = 15_000;
/** An outbound-only node sends at least this often, because only a sender notices a dropped connection. */
const KEEP_ALIVE_MS = 1_500;
const CHALLENGE_BYTES = 32;
/** Marks a link, as opposed to a one-off dial. TLS prevents replay, so its value is never used. */
export const LINK_NONCE = Buffer.alloc(32);
/** Maximum number of DNS records to try for one name. */
const MAX_RECORDS = 8;

interface QueuedFrame {
  readonly frame: OutgoingFrame;
  readonly sinceMs: number;
}

export interface LinkEvents {
  /** Called with the peer's greeting, whether or not it has this node's protocol number. */
  onGreeted(greeting: PeerGreeting): void;
  /** Called when the peer reports another process with this node's key. */
  onConflict(conflict: unknown): void;
  /** Called for a frame from the peer, which uses this connection if it has no address for us. */
  onFrame(frame: unknown[]): void;
  /** Called when the peer reports that its downloads with these tokens make progress. */
  onReceiving(tokens: unknown): void;
  /** Called when the peer opens a stream in the connection. Returns false to refuse it. */
  onStream(stream: Duplex): boolean;
  /** Called when the peer has authenticated at this address. */
  onMet(address: string): void;
  /** Called when a queued message is dropped. */
  onLost(reason: string): void;
  /** Called when all the peer's addresses refuse connections, if a message was sent since the last call. */
  onUnreached(): void;
}

/** A lazy, reconnecting connection to one peer. It tries each known address, and sends only after authentication. */
export class Link {
  /** The address of the current connection or attempt. */
  address = '';
  /** The time of the last `send` or keep-alive. */
  usedMs = performance.now();
  /** True once the peer has proved its key and sent a compatible greeting. */
  isSpeaking = false;
  private readonly peer: string;
  private readonly identity: Identity;
  private readonly instance: Instance;
  private readonly addresses: () => readonly string[];
  private readonly events: LinkEvents;
  private socket: Socket | null = null;
  private tunnel: Tunnel | null = null;
  private watch: LinkWatch | null = null;
  private queue: QueuedFrame[] = [];
  private timer: NodeJS.Timeout | undefined;
  /** Failed attempts since the last successful connection. */
  private failures = 0;
  /** Consecutive attempts that ended with "connection refused" rather than a timeout. */
  private refusals = 0;
  private attemptedMs = 0;
  /** The address to try after the backoff. */
  private next = '';
  /** True if a message was sent since `onUnreached` was last called. */
  private isAwaited = false;

  /** @param addresses returns the peer's currently known addresses, at least one */
  constructor(
    peer: string,
    identity: Identity,
    instance: Instance,
    addresses: () => readonly string[],
    events: LinkEvents,
  ) {
    this.peer = peer;
    this.identity = identity;
    this.instance = instance;
    this.addresses = addresses;
    this.events = events;
    this.open(addresses()[0]!);
  }

  /** The bytes that wait for the connection, or in its send buffer. */
  get unsentBytes(): number {
    if (this.isSpeaking) return unsentBytesOf(this.socket!.io.engine);
    const blobs = this.queue.flatMap(({ frame }) => [frame.bytes, ...frame.contents]);
    return blobs.reduce((sum, blob) => sum + (blob?.length ?? 0), 0);
  }

  /** Returns null if the message was sent or queued, or else the reason. */
  send(frame: OutgoingFrame): string | null {
    this.isAwaited = true;
    this.usedMs = performance.now();
    if (this.isSpeaking) return this.emit(frame);
    this.queue.push({ frame, sinceMs: performance.now() });
    while (this.queue.length > MAX_QUEUED || (this.queue.length > 1 && this.unsentBytes > MAX_FRAME_BYTES)) {
      this.queue.shift();
      this.events.onLost('peer out of reach');
    }
    // After a refused connection, cut the backoff short: a refusal is cheap, and the peer may be back.
    const isPausing = this.socket === null;
    if (isPausing && this.refusals > 0) this.openAfter(this.attemptedMs + PAUSE_MS - performance.now());
    return null;
  }

  /** Sends an event other than a frame, if the connection is open. */
  signal(event: 'alive' | 'receiving', ...details: unknown[]): void {
    if (!this.isSpeaking || isStalled(this.socket!.io.engine)) return;
    this.socket!.emit(event, ...details);
    this.watch?.noteSent();
  }

  keepAlive(): void {
    if (this.watch === null || performance.now() < this.usedMs + KEEP_ALIVE_MS) return;
    this.usedMs = performance.now();
    this.signal('alive');
  }

  close(): void {
    clearTimeout(this.timer);
    this.watch?.stopWaiting();
    this.watch = null;
    const { socket } = this;
    this.isSpeaking = false;
    this.socket = null;
    this.tunnel?.close();
    socket?.removeAllListeners();
    socket?.disconnect();
  }

  private open(address: string): void {
    this.address = address;
    this.attemptedMs = performance.now();
    const agent = new PeerAgent(this.identity, this.peer);
    const socket = connect(address, agent, this.instance);
    this.socket = socket;
    socket.once('connect_error', (error) => {
      const greeting = greetingIn(error);
      if (greeting !== null) this.events.onGreeted(greeting);
      this.events.onConflict((error as { data?: { conflict?: unknown } }).data?.conflict);
      this.openNext(isRefusal(error));
    });
    socket.once('disconnect', () => this.openNext());
    socket.once('nonce', (_nonce: unknown, _key: unknown, greeting: unknown) =>
      this.greet(readGreeting(greeting), agent),
    );
    socket.on('conflict', (conflict: unknown, confirm: unknown) => {
      this.events.onConflict(conflict);
      if (typeof confirm === 'function') confirm();
    });
    socket.on('bare', (...frame: unknown[]) => this.events.onFrame(frame));
    socket.on('receiving', (tokens: unknown) => this.events.onReceiving(tokens));
    this.tunnel = new Tunnel(socket, (stream) => this.events.onStream(stream));
    this.timer = setTimeout(() => {
      if (agent.foundId === this.peer) this.timer = setTimeout(() => this.openNext(), GREETING_TIMEOUT_MS);
      else this.openNext();
    }, DIAL_TIMEOUT_MS);
  }

  /** Schedules a reconnect, first to the address that last worked. */
  private openNext(isRefused = false): void {
    const wasMet = this.isSpeaking;
    this.close();
    this.failures = wasMet ? 0 : this.failures + 1;
    const addresses = this.addresses();
    const place = addresses.indexOf(this.address);
    this.next = addresses[wasMet ? place : (place + 1) % addresses.length] ?? addresses[0] ?? this.address;
    const rounds = Math.floor(this.failures / Math.max(1, addresses.length));
    const delayMs = Math.min(MAX_PAUSE_MS, PAUSE_MS * 2 ** rounds);
    this.openAfter(delayMs * (0.5 + Math.random()));
    this.refusals = isRefused ? this.refusals + 1 : 0;
    if (!this.isAwaited || this.refusals === 0 || this.refusals < addresses.length) return;
    this.isAwaited = false;
    this.events.onUnreached();
  }

  private openAfter(delayMs: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.open(this.next), Math.max(0, delayMs));
  }

  /** The agent has already compared the peer's key. */
  private greet(greeting: PeerGreeting, agent: PeerAgent): void {
    this.events.onGreeted(greeting);
    if (greeting.fault !== null) return this.openNext();
    clearTimeout(this.timer);
    this.failures = 0;
    this.isSpeaking = true;
    const connection = agent.latestSocket!;
    const probe = (): Promise<boolean> => agent.probe(withHttps(urlOf(this.address)));
    this.watch = new LinkWatch(connection, probe, () => connection.destroy());
    this.events.onMet(this.address);
    this.flushQueue();
  }

  private flushQueue(): void {
    const waiting = this.queue;
    this.queue = [];
    for (const { frame, sinceMs } of waiting) {
      const isOld = performance.now() - sinceMs > MAX_QUEUED_MS;
      const reason = isOld ? 'peer out of reach' : this.emit(frame);
      if (reason !== null) this.events.onLost(reason);
    }
  }

  private emit(frame: OutgoingFrame): string | null {
    const socket = this.socket!;
    if (isStalled(socket.io.engine)) return 'peer too slow';
    socket.emit('bare', ...bareFrame(frame));
    this.watch?.noteSent();
    return null;
  }
}

/** The send buffer of an engine.io socket. Its types hide the WebSocket, which is `ws` on a client and `socket` on a server. */
interface Engine {
  readonly writeBuffer: readonly { readonly data?: string | Uint8Array }[];
  readonly transport: Readonly<Partial<Record<'ws' | 'socket', { readonly bufferedAmount?: number } | null>>>;
}

/** Counts the packets that engine.io has queued, and the bytes that it has handed to the WebSocket. */
export function unsentBytesOf(engine: object): number {
  const { writeBuffer, transport } = engine as Engine;
  const handedOver = (transport.ws ?? transport.socket)?.bufferedAmount ?? 0;
  return writeBuffer.reduce((sum, { data }) => sum + (data?.length ?? 0), handedOver);
}

/** Returns true if the send buffer is full. */
export function isStalled(engine: object): boolean {
  return (engine as Engine).writeBuffer.length >= MAX_UNSENT || unsentBytesOf(engine) >= MAX_UNSENT_BYTES;
}

/** The node found at an address. `url` names the specific machine if the address resolves to several. */
export type DialResult =
  | { readonly id: string; readonly url: string; readonly detail: '' }
  | { readonly id: string | null; readonly url: null; readonly detail: string };

/**
 * Challenges the node at an address to prove its identity. If `id` is given, the node must have that id and claim the
 * address as its own, which exposes a relay. A host name's addresses are tried in turn.
 */
export async function dial(
  address: string,
  id: string | null,
  ids: LiveIds,
  identity: Identity,
): Promise<DialResult> {
  let urls: string[];
  try {
    urls = id === null ? await resolveAddress(address) : [urlOf(address).href];
  } catch (error) {
    return { id: null, url: null, detail: `${address}: ${(error as Error).message}` };
  }
  let failed: DialResult = { id: null, url: null, detail: `no response from ${address}` };
  for (const url of urls) {
    const found = await dialUrl(url, address, id, ids, new PeerAgent(identity, id));
    if (found.url !== null) return found;
    failed = found;
  }
  return failed;
}

/** Parses `host:port` or an HTTP(S) URL. Throws on anything else. */
export function urlOf(address: string): URL {
  const url = new URL(address.includes('://') ? address : `http://${address}`);
  if (url.protocol !== 'http:' && url.protocol !== 'https:') throw new Error('http or https is expected');
  return url;
}

/** Like `urlOf`, for untrusted addresses. Returns null if the address is invalid or `none`. */
export function hrefOf(address: string): string | null {
  if (address === NO_ADDRESS) return null;
  try {
    const { host, href } = urlOf(address);
    return host === '' ? null : href;
  } catch {
    return null;
  }
}

/** Resolves a host name to one URL per DNS record. */
async function resolveAddress(address: string): Promise<string[]> {
  const url = urlOf(address);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const records = await lookup(host, { all: true });
  return records.slice(0, MAX_RECORDS).map(({ address: found, family }) => {
    const one = new URL(url);
    // HTTPS keeps the host name, because the certificate is issued for it.
    if (one.protocol === 'http:') one.hostname = family === 6 ? `[${found}]` : found;
    return one.href;
  });
}

function dialUrl(
  url: string,
  address: string,
  wanted: string | null,
  ids: LiveIds,
  agent: PeerAgent,
): Promise<DialResult> {
  const socket = connect(url, agent);
  const fail = (detail: string, id: string | null = null): DialResult => ({ id, url: null, detail });
  let timer: NodeJS.Timeout;
  return new Promise<DialResult>((resolve) => {
    timer = setTimeout(() => resolve(fail(`no response from ${address}`)), DIAL_TIMEOUT_MS);
    socket.once('connect_error', (error) => {
      const found = agent.foundId;
      if (found !== null && found !== (wanted ?? found))
        resolve(fail(`another node answers at ${address}`, found));
      else resolve(fail(`${address}: ${greetingIn(error)?.fault ?? 'cannot connect'}`));
    });
    socket.once('connect', () => {
      challengePeer(socket, ids, (id, own) => {
        if (id === null || id !== agent.foundId)
          resolve(fail(`the server at ${address} did not prove its identity`));
        else if (wanted !== null && id !== wanted) resolve(fail(`another node answers at ${address}`, id));
        else if (wanted !== null && own !== address) resolve(fail(`${address} is not its address`, id));
        else resolve({ id, url, detail: '' });
      });
    });
    socket.once('disconnect', () => resolve(fail(`the connection to ${address} broke`)));
  }).finally(() => {
    clearTimeout(timer);
    socket.disconnect();
  });
}

/** Sends a challenge, and calls `respond` with the peer's id (null if unproven) and the address that it claims. */
function challengePeer(
  socket: Socket,
  ids: LiveIds,
  respond: (id: string | null, own: string) => void,
): void {
  const challenge = randomBytes(CHALLENGE_BYTES);
  socket.emit('hello', challenge, (publicKey: unknown, own: unknown, signature: unknown) => {
    if (
      typeof publicKey !== 'string' ||
      typeof own !== 'string' ||
      !(signature instanceof Uint8Array) ||
      !ids.verifyHello(publicKey, challenge, own, signature)
    )
      respond(null, '');
    else respond(idOfPublicKey(publicKey), own);
  });
}

function isRefusal(error: Error): boolean {
  const { description } = error as { description?: { error?: NodeJS.ErrnoException } };
  return description?.error?.code === 'ECONNREFUSED';
}

/** Returns the greeting of a server that refused the connection because of its protocol number, or null. */
function greetingIn(error: Error): PeerGreeting | null {
  const { data } = error as { data?: unknown };
  return data === undefined ? null : readGreeting(data);
}

/** Connects once. The caller handles reconnection. A one-off dial has no `instance`. */
function connect(address: string, agent: PeerAgent, instance?: Instance): Socket {
  // socket.io passes this option to `ws`, but does not declare it.
  const wsOptions = { maxPayload: MAX_FRAME_BYTES };
  return io(withHttps(urlOf(address)).href, {
    auth: {
      nonce: instance === undefined ? '' : LINK_NONCE.toString('hex'),
      greeting: OWN_GREETING,
      instance,
    },
    // socket.io's types describe browsers, which have no agents.
    agent: agent as never,
    transports: ['websocket'],
    reconnection: false,
    forceNew: true,
    perMessageDeflate: false as never,
    ...wsOptions,
  });
}
