/** Checks of a request's origin, which HTTP routes and WebSockets share. */
import type { IncomingMessage } from 'node:http';

type Arrival = Pick<IncomingMessage, 'headers' | 'socket'>;

/** The names under which a listener is reached. */
export interface Site {
  /** Null accepts any Host header. That is safe on the peer port, to which browsers cannot connect. */
  readonly names: readonly string[] | null;
  /** True behind a declared reverse proxy, which may rewrite the Host header. */
  readonly isProxied?: boolean;
  /** Public origins of the listener, for a proxy that does not pass on the browser's host and port. */
  readonly origins?: readonly string[];
  /** The setting that lists the names, for error messages. */
  readonly setting?: string;
}

const FORWARDING_HEADER = /^(forwarded|via|x-real-ip|x-forwarded-.*)$/;

export function isLoopback(address: string | undefined): boolean {
  return address !== undefined && /^(::1$|(::ffff:)?127\.)/.test(address);
}

/** Returns true if the request comes from this machine and has no proxy forwarding header. */
export function isDirectlyLocal({ headers, socket }: Arrival): boolean {
  return (
    isLoopback(socket.remoteAddress) && !Object.keys(headers).some((name) => FORWARDING_HEADER.test(name))
  );
}

/** Like the Host check of `findSiteError`, but clients on other machines may use any name. */
export function isHostAllowed({ headers: { host }, socket }: Arrival, known: readonly string[]): boolean {
  return !isLoopback(socket.remoteAddress) || isOwnHost(host, known);
}

/** Returns the reason for refusing a cross-site or DNS-rebinding request from a browser, or null. */
export function findSiteError(
  { headers: { origin, host } }: Pick<Arrival, 'headers'>,
  { names, isProxied = false, origins = [], setting }: Site,
): string | null {
  if (origin !== undefined && !origins.includes(origin)) {
    const from = URL.canParse(origin) ? new URL(origin) : null;
    const isPublicName = isProxied && from?.protocol === 'https:' && names?.includes(from.host) === true;
    if (from === null || (from.host !== host && !isPublicName))
      return isProxied && from !== null
        ? `cross-origin requests are not allowed; if ${from.origin} is this node's proxy, add it to users.origins`
        : 'cross-origin requests are not allowed, except to /openai and /anthropic from users.allowedOrigins';
  }
  if (names === null || isOwnHost(host, names)) return null;
  const remedy = setting === undefined ? '' : `, or add the name to ${setting}`;
  return `the Host header ${String(host)} is not allowed; use the address of the node${remedy}`;
}

/** Guards against DNS rebinding: the Host header must be an IP address, `localhost` or a known name. */
function isOwnHost(host: string | undefined, known: readonly string[]): boolean {
  // Browsers always send a Host header.
  if (host === undefined || host === '') return true;
  if (!URL.canParse(`http://${host}`)) return false;
  const { hostname } = new URL(`http://${host}`);
  const isAddress = hostname.startsWith('[') || /^\d+(\.\d+){3}$/.test(hostname);
  const isLocal = hostname === 'localhost' || hostname.endsWith('.localhost');
  return isAddress || isLocal || known.some((name) => name.toLowerCase() === hostname);
}
