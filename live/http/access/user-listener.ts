/**
 * The user port: the listener for people and operators. It serves the node's routes behind the guard. Under
 * `watershed live` it is anonymous.
 */
import { once } from 'node:events';
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer, Server as HttpsServer } from 'node:https';
import { BlockList, createServer, isIPv6, type AddressInfo, type Socket } from 'node:net';
import { hostname } from 'node:os';
import type { Logger } from 'pino';
import { isLoopback, type Site } from '../../../formats/host-check.ts';
import type { LiveConfig } from '../../node/config.ts';
import { closeIfIdle, type LiveNode } from '../../node/live-node.ts';
import { usersSchema, type UsersConfig } from '../../node/users-config.ts';
import { expiryOfCertificate, type CertificateExpiry } from './certificate-expiry.ts';
import { covers, isPlain, loadCertificate, type UserCertificate } from './user-certificate.ts';
import { MAX_BODY_MS, requireProgress, requireReading } from './slow-bodies.ts';
import { formatGatewayInvitation } from '../../base/gateway-invitation.ts';
import { hashCertificate } from '../../base/http-client.ts';

/** How often the certificate files are read again, so that a renewal needs no signal. */
const RELOAD_MS = 60_000;
const MAX_CONNECTIONS = 4_096;
const HANDSHAKE_MS = 10_000;
/** A proxy must close an idle connection first, or its next request may be lost. This allows it two minutes. */
const KEEP_ALIVE_MS = 130_000;

const listeners = new WeakMap<IncomingMessage, UserListener>();
const ownerRequests = new WeakSet<IncomingMessage>();

/** Returns the user port if the request arrived on it. */
export function userPortOf(request: IncomingMessage): UserListener | undefined {
  return listeners.get(request);
}

/** Returns true if a request needs no key: it arrived on an anonymous user port, or from the owner of the node's folder. */
export function isAnonymousRequest(request: IncomingMessage): boolean {
  return userPortOf(request)?.isAnonymous === true || ownerRequests.has(request);
}

/** Returns the regions that may process an inference request that names none. */
export function defaultRegionsOf(live: LiveNode, request: IncomingMessage): readonly string[] {
  return userPortOf(request)?.config.defaultRegions ?? [live.driver.node.config.manifest.region];
}

/** Rejects as `UserListener.open` does if the port is unavailable, but needs no open node. */
export async function checkUserPort({ users, launch }: LiveConfig): Promise<void> {
  if (users === undefined) return;
  const config = usersSchema.parse(users);
  const probe = createServer((socket) => socket.destroy());
  try {
    await once(probe.listen(config.port, config.host), 'listening');
  } catch (error) {
    throw listenFailure(config, (error as NodeJS.ErrnoException).code, launch !== undefined);
  }
  await once(probe.close(), 'close');
}

function listenFailure({ host, port }: UsersConfig, code: string | undefined, isAnonymous: boolean): Error {
  const remedy = isAnonymous ? 'free that port' : 'change users.host or users.port in node.yaml';
  return new Error(`cannot listen for users on ${host}:${port} (${code}); ${remedy}`);
}

export interface ServedCertificate {
  readonly expiry: CertificateExpiry;
  /** Why the latest attempt to read the files again failed, or null. */
  readonly reloadFailure: string | null;
}

export class UserListener {
  /** Null if the port serves plain HTTP. */
  certificate: UserCertificate | null;
  config: UsersConfig;
  private readonly live: LiveNode;
  private readonly log: Logger;
  private readonly server: Server;
  /** The connections that have carried a request. With TLS, these wrap `sockets`, and hold the unsent bytes. */
  private readonly served = new Set<Socket>();
  private readonly sockets = new Set<Socket>();
  private readonly timer: NodeJS.Timeout;
  private reloadFailure: string | null = null;

  /** Rejects if the section is invalid, the certificate is unusable or the port is in use. */
  static async open(live: LiveNode, section: unknown, log: Logger): Promise<UserListener> {
    const config = usersSchema.parse(section);
    const certificate = isPlain(config) ? null : loadCertificate(live.folder, config, log);
    const listener = new UserListener(live, config, certificate, log);
    await new Promise<void>((resolve, reject) => {
      listener.server.on('error', ({ code, message }: NodeJS.ErrnoException) => {
        if (listener.server.listening) return log.error({ reason: message }, 'the user port failed');
        listener.close();
        reject(listenFailure(config, code, listener.isAnonymous));
      });
      listener.server.listen(config.port, config.host, resolve);
    });
    log.info({ url: listener.url, certificate: certificate?.file }, 'listening for users');
    if (config.plainHttp === true && !isLoopback(config.host))
      log.warn('users.plainHttp is set: prompts, pods and API keys cross the network unencrypted');
    if (listener.addressWarning !== null) log.warn(listener.addressWarning);
    return listener;
  }

  private constructor(live: LiveNode, config: UsersConfig, certificate: UserCertificate | null, log: Logger) {
    this.live = live;
    this.config = config;
    this.certificate = certificate;
    this.log = log;
    const serve: RequestListener = (request, response) => {
      listeners.set(request, this);
      const { socket } = request;
      if (!this.served.has(socket)) this.served.add(socket.once('close', () => this.served.delete(socket)));
      requireProgress(request, response);
      requireReading(request, response);
      live.handler(request, response);
    };
    this.server =
      certificate === null
        ? createHttpServer(serve)
        : createHttpsServer({ ...certificate.pem, handshakeTimeout: HANDSHAKE_MS }, serve);
    // The anonymous port serves only local clients, without a proxy.
    if (!this.isAnonymous) this.server.keepAliveTimeout = KEEP_ALIVE_MS;
    this.server.requestTimeout = MAX_BODY_MS;
    this.server.on('timeout', closeIfIdle);
    this.server.maxConnections = MAX_CONNECTIONS;
    this.server.on('connection', (socket: Socket) => {
      if (!this.accepts(socket.remoteAddress ?? '')) return void socket.destroy();
      this.sockets.add(socket.once('close', () => this.sockets.delete(socket)));
    });
    this.timer = setInterval(() => {
      try {
        this.apply(this.config);
      } catch (error) {
        log.error({ reason: (error as Error).message }, 'the user port keeps its previous certificate');
      }
    }, RELOAD_MS).unref();
  }

  /** True if requests need no key. This is a property of the port, and never depends on the caller's address. */
  get isAnonymous(): boolean {
    return this.live.config.launch !== undefined;
  }

  /** Serves a request from the admin socket with this port's settings. Only the folder's owner can send one, so it needs no key. */
  serveOwner(request: IncomingMessage, response: ServerResponse): void {
    listeners.set(request, this);
    ownerRequests.add(request);
    this.live.handler(request, response);
  }

  /** True while a response waits for its client to read. A large one may not have been written in full yet. */
  get isFlushing(): boolean {
    return [...this.served].some(({ writableLength }) => writableLength > 0);
  }

  get site(): Site {
    if (this.isAnonymous) return { names: [hostname()] };
    const { hostnames, origins = [], proxy } = this.config;
    return {
      names: [...hostnames, ...origins.map((origin) => new URL(origin).hostname)],
      origins,
      isProxied: proxy !== undefined,
      setting: 'users.hostnames',
    };
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  /** The first of the host names for which the certificate is valid, or else the first. */
  private get name(): string {
    const { certificate } = this;
    const { hostnames, host } = this.config;
    const covered = hostnames.find((name) => certificate === null || covers(certificate, name));
    return covered ?? hostnames[0] ?? (host === '0.0.0.0' || host === '::' ? 'localhost' : host);
  }

  /** Null unless clients would reject the certificate at the address in `invitation`. A proxy has its own certificate. */
  get nameMismatch(): { readonly message: string; readonly remedy: string } | null {
    const { certificate, name } = this;
    if (certificate === null || this.config.proxy !== undefined || covers(certificate, name)) return null;
    const names = certificate.x509.subjectAltName?.replace(/DNS:|IP Address:/g, '') ?? 'no host names';
    return {
      message: `The certificate of the user port is not valid for ${name}, so clients reject ${this.url}. It lists ${names}.`,
      remedy: `Add a listed name that leads to this machine to users.hostnames in node.yaml, or use a certificate for ${name}. Then restart the node.`,
    };
  }

  /** Null if the port serves plain HTTP. */
  get servedCertificate(): ServedCertificate | null {
    const { certificate, config, reloadFailure } = this;
    return certificate && { expiry: expiryOfCertificate(certificate, config), reloadFailure };
  }

  /** The text to print beside `invitation`, if any. */
  get addressWarning(): string | null {
    const { nameMismatch } = this;
    return nameMismatch && `${nameMismatch.message} ${nameMismatch.remedy}`;
  }

  /** The address of the port itself, which differs from that of a proxy in front of it. */
  get url(): string {
    const { name } = this;
    return `${this.certificate === null ? 'http' : 'https'}://${isIPv6(name) ? `[${name}]` : name}:${this.port}`;
  }

  /** The value for a client's --gateway. It pins only a generated certificate, because others are renewed too often. */
  get invitation(): string {
    const { certificateFile, proxy, origins, hostnames } = this.config;
    if (proxy !== undefined)
      return origins?.[0] ?? (hostnames.length === 0 ? this.url : `https://${new URL(this.url).hostname}`);
    if (this.certificate === null || certificateFile !== undefined) return this.url;
    return formatGatewayInvitation(this.url, hashCertificate(this.certificate.pem.cert));
  }

  /** Applies new host names, proxies and certificates, keeping connections open. If it throws, nothing has changed. */
  reload({ users }: Pick<LiveConfig, 'users'>): void {
    const config = users === undefined ? null : usersSchema.parse(users);
    const { host, port } = this.config;
    if (config?.host !== host || config.port !== port || isPlain(config) !== isPlain(this.config))
      throw new Error('restart the node to close or move the user port, or to switch between HTTP and HTTPS');
    this.apply(config);
  }

  close(): void {
    clearInterval(this.timer);
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private apply(config: UsersConfig): void {
    try {
      if (this.server instanceof HttpsServer) this.reloadCertificate(this.server, config);
    } catch (error) {
      this.reloadFailure = (error as Error).message;
      throw error;
    }
    this.reloadFailure = null;
    this.config = config;
  }

  private reloadCertificate(server: HttpsServer, config: UsersConfig): void {
    const certificate = loadCertificate(this.live.folder, config, this.log);
    if (certificate.pem.cert !== this.certificate?.pem.cert) {
      server.setSecureContext(certificate.pem);
      this.log.info({ certificate: certificate.file }, 'loaded a new certificate for the user port');
    }
    this.certificate = certificate;
  }

  private accepts(address: string): boolean {
    const { proxy } = this.config;
    if (proxy === undefined) return true;
    const familyOf = (ip: string): 'ipv4' | 'ipv6' => (isIPv6(ip) ? 'ipv6' : 'ipv4');
    const proxies = new BlockList();
    for (const [ip = '', prefix] of proxy.map((subnet) => subnet.split('/')))
      proxies.addSubnet(ip, Number(prefix ?? (isIPv6(ip) ? 128 : 32)), familyOf(ip));
    return proxies.check(address, familyOf(address));
  }
}
