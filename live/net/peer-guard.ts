/** Limits the resources that unknown keys can use on the peer listener. Members, peered bridges and testers are exempt. */
import type { Server } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { isRelayed, provenIdOf } from './peer-tls.ts';
import type { PeerClass } from './standing.ts';

/** Limits on handshakes and on unknown keys' connections. When full, the busiest source loses its oldest socket. */
const MAX_HANDSHAKES = 256;
export const MAX_STRANGER_CONNECTIONS = 32;
/** Number of source addresses that are remembered. The oldest are evicted. */
const MAX_SOURCES = 4_096;
const SWEEP_MS = 1_000;

/** A token bucket. */
class Allowance {
  private readonly perSecond: number;
  private readonly burst: number;
  private left: number;
  private atMs = performance.now();

  constructor(perSecond: number, burst: number) {
    this.perSecond = perSecond;
    this.burst = this.left = burst;
  }

  take(amount = 1): boolean {
    const nowMs = performance.now();
    this.left = Math.min(this.burst, this.left + ((nowMs - this.atMs) / 1_000) * this.perSecond);
    this.atMs = nowMs;
    if (this.left < amount) return false;
    this.left -= amount;
    return true;
  }
}

/** The allowances that all unknown keys at one source address share. */
class Source {
  readonly handshakes = new Allowance(10, 100);
  readonly messages = new Allowance(50, 200);
  readonly bytes = new Allowance(256 * 1024, 4 * 1024 * 1024);
}

/** A bounded set of sockets that is shared fairly between source addresses. */
class Pool {
  private readonly sockets = new Map<Duplex, string>();
  private readonly limit: number;

  constructor(limit: number) {
    this.limit = limit;
  }

  /** Returns false if another socket was closed to make room. */
  add(socket: Duplex, source: string): boolean {
    this.sockets.set(socket, source);
    if (this.sockets.size <= this.limit) return true;
    const counts = new Map<string, number>();
    for (const one of this.sockets.values()) counts.set(one, (counts.get(one) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const [oldest] = [...this.sockets].find(([, one]) => counts.get(one) === most)!;
    this.sockets.delete(oldest.destroy());
    return false;
  }

  has(socket: Duplex): boolean {
    return this.sockets.has(socket);
  }

  delete(socket: Duplex): void {
    this.sockets.delete(socket);
  }
}

export class PeerGuard {
  private readonly standingOf: (id: string) => PeerClass;
  private readonly onRefused: (reason: string) => void;
  private readonly handshakes = new Pool(MAX_HANDSHAKES);
  private readonly strangers = new Pool(MAX_STRANGER_CONNECTIONS);
  /** The TCP sockets of unfinished handshakes, by remote endpoint. A TLS socket does not expose its TCP socket. */
  private readonly pending = new Map<string, Socket>();
  private readonly open = new Set<TLSSocket>();
  private readonly dialled = new Source();
  private readonly sources = new Map<string, Source>();
  /** The source from which each known node last connected. Handshakes from these are not rate-limited. */
  private readonly knownSources = new Map<string, string>();
  private readonly timer = setInterval(() => this.sweep(), SWEEP_MS).unref();

  constructor(server: Server, standingOf: (id: string) => PeerClass, onRefused: (reason: string) => void) {
    this.standingOf = standingOf;
    this.onRefused = onRefused;
    server.on('connection', (socket: Socket) => this.onConnection(socket));
    server.prependListener('secureConnection', (socket: TLSSocket) => this.onSecured(socket));
  }

  /** Rate-limits messages from unknown keys. `socket` is null for outbound connections, which share one allowance. */
  admitsMessage(socket: Socket | null): boolean {
    return (socket === null ? this.dialled : this.allowancesOf(socket)).messages.take();
  }

  /** Returns false if an HTTP request comes from an unknown key and exceeds the rate. */
  admitsRequest(socket: Socket): boolean {
    return (
      !this.strangers.has(socket) ||
      this.classify(socket as TLSSocket) !== 'stranger' ||
      this.admitsMessage(socket)
    );
  }

  /** Closes a WebSocket's connection if an unknown key sends too much, before a large frame is buffered. */
  limitBytes(socket: TLSSocket): void {
    socket.on('data', ({ length }: Buffer) => {
      if (!this.strangers.has(socket) || this.classify(socket) !== 'stranger') return;
      if (!this.allowancesOf(socket).bytes.take(length)) this.refuse(socket, 'stranger too fast');
    });
  }

  close(): void {
    clearInterval(this.timer);
    for (const socket of [...this.pending.values(), ...this.open]) socket.destroy();
  }

  private onConnection(socket: Socket): void {
    const source = sourceOf(socket);
    if (!this.allowancesOf(socket).handshakes.take() && ![...this.knownSources.values()].includes(source))
      return this.refuse(socket, 'too many handshakes');
    const endpoint = endpointOf(socket);
    this.pending.set(endpoint, socket);
    socket.once('close', () => {
      if (this.pending.get(endpoint) === socket) this.pending.delete(endpoint);
      this.handshakes.delete(socket);
    });
    if (!this.handshakes.add(socket, source)) this.onRefused('too many handshakes');
  }

  private onSecured(socket: TLSSocket): void {
    const tcp = this.pending.get(endpointOf(socket));
    if (tcp !== undefined) this.handshakes.delete(tcp);
    this.pending.delete(endpointOf(socket));
    if (provenIdOf(socket) === null) return this.refuse(socket, 'no node key');
    this.open.add(socket);
    socket.once('close', () => {
      this.open.delete(socket);
      this.strangers.delete(socket);
    });
    this.classify(socket);
  }

  /** Moves connections in and out of the strangers' pool as nodes are admitted and removed. */
  private sweep(): void {
    for (const socket of this.open) if (!socket.destroyed) this.classify(socket);
    for (const id of this.knownSources.keys())
      if (this.standingOf(id) === 'stranger') this.knownSources.delete(id);
  }

  private classify(socket: TLSSocket): PeerClass {
    const id = provenIdOf(socket)!;
    const standing = this.standingOf(id);
    if (isRelayed(socket) && standing !== 'member') this.refuse(socket, 'relay is no member');
    else if (standing !== 'stranger') {
      this.strangers.delete(socket);
      this.knownSources.set(id, sourceOf(socket));
    } else if (!this.strangers.has(socket) && !this.strangers.add(socket, sourceOf(socket)))
      this.onRefused('too many strangers');
    return standing;
  }

  private allowancesOf(socket: Socket): Source {
    const key = sourceOf(socket);
    let source = this.sources.get(key);
    if (source === undefined) {
      this.sources.set(key, (source = new Source()));
      if (this.sources.size > MAX_SOURCES) this.sources.delete(this.sources.keys().next().value!);
    }
    return source;
  }

  private refuse(socket: Socket, reason: string): void {
    socket.destroy();
    this.onRefused(reason);
  }
}

function endpointOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

/** Returns the IPv4 address, or the /64 prefix of an IPv6 address, because one host usually controls all of it. */
function sourceOf({ remoteAddress = '' }: Socket): string {
  if (remoteAddress.includes('.')) return remoteAddress;
  const [head = [], tail = []] = remoteAddress
    .split('::')
    .map((part) => (part === '' ? [] : part.split(':')));
  const zeros = Array<string>(Math.max(0, 8 - head.length - tail.length)).fill('0');
  return [...head, ...zeros, ...tail].slice(0, 4).join(':');
}
