import type { IncomingMessage } from 'node:http';

/** Whether a connection was made on this machine. */
export function isOfThisMachine(address: string | undefined): boolean {
  return address !== undefined && /^(::1$|(::ffff:)?127\.)/.test(address);
}

/**
 * Whether the host that a request names may be this one: an address, `localhost`, or a name that is known here. Any other site can let its name
 * lead to this machine (DNS rebinding), and its pages, open in a browser here, then ask as if they were of the same site.
 */
export function isHostAllowed(
  { headers: { host }, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  known: readonly string[],
): boolean {
  // Other machines may know this one by any name. Programs may leave it out, browsers do not.
  if (!isOfThisMachine(socket.remoteAddress) || host === undefined || host === '') return true;
  if (!URL.canParse(`http://${host}`)) return false;
  const { hostname } = new URL(`http://${host}`);
  const isAddress = hostname.startsWith('[') || /^\d+(\.\d+){3}$/.test(hostname);
  const isLocal = hostname === 'localhost' || hostname.endsWith('.localhost');
  return isAddress || isLocal || known.some((name) => name.toLowerCase() === hostname);
}
