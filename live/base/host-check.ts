import type { IncomingMessage } from 'node:http';

export function isLoopback(address: string | undefined): boolean {
  return address !== undefined && /^(::1$|(::ffff:)?127\.)/.test(address);
}

/**
 * Guards against DNS rebinding: a local client's Host header must be an IP address, `localhost` or a known name.
 * Otherwise any website could point its name at this machine and send same-origin requests from a local browser.
 */
export function isHostAllowed(
  { headers: { host }, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  known: readonly string[],
): boolean {
  // Remote clients may use any name for this machine. Browsers always send a Host header.
  if (!isLoopback(socket.remoteAddress) || host === undefined || host === '') return true;
  if (!URL.canParse(`http://${host}`)) return false;
  const { hostname } = new URL(`http://${host}`);
  const isAddress = hostname.startsWith('[') || /^\d+(\.\d+){3}$/.test(hostname);
  const isLocal = hostname === 'localhost' || hostname.endsWith('.localhost');
  return isAddress || isLocal || known.some((name) => name.toLowerCase() === hostname);
}
