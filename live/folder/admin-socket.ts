/** The admin socket: HTTP over an owner-only Unix socket in the node's folder, or over a named pipe on Windows. */
import { randomBytes } from 'node:crypto';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync, existsSync } from 'node:fs';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { join, relative, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import { sendRequest } from '../base/http-client.ts';
import { CallError, unanswered } from '../base/call-outcome.ts';
import {
  OWN_PROTOCOL_HEADER,
  PROTOCOL_HEADER,
  findNodeMismatch,
  findCallerMismatch,
  UPGRADE_REQUIRED,
} from '../base/protocol.ts';
import { PROTOCOL } from '../../core/node/version.ts';

export const ADMIN_SOCKET = 'admin.sock';
/** The longest socket path that Linux, macOS and the BSDs all accept. Node silently truncates longer ones. */
const MAX_PATH_BYTES = 103;
const CALL_MS = 30_000;
const IS_WINDOWS = process.platform === 'win32';

/** A command to a node failed. The message names the cause and the remedy. */
export class AdminError extends CallError {
  override readonly name: string = 'AdminError';
}

/** The node runs, but with another protocol number than this program. */
export class OtherProtocol extends AdminError {}

export class NodeNotRunning extends AdminError {
  override readonly name = 'NodeNotRunning';

  constructor(folder: string) {
    super(`no node is running in ${folder}; start it with: watershed node start ${folder}`, {
      retryable: existsSync(folder),
    });
  }
}

/** Serves `handler` on the folder's admin socket, and returns a function that closes it. The caller must hold the folder's lock. */
export async function listenAdmin(folder: string, handler: RequestListener): Promise<() => void> {
  const file = join(folder, ADMIN_SOCKET);
  rmSync(file, { force: true });
  if (IS_WINDOWS) writeFileSync(file, `\\\\.\\pipe\\watershed-${randomBytes(16).toString('hex')}`);
  const { path, release } = locateAdmin(folder);
  const server = createServer((request, response) => {
    response.setHeader(PROTOCOL_HEADER, PROTOCOL);
    const error = findCallerMismatch(request.headers[PROTOCOL_HEADER]);
    if (error === null) handler(request, response);
    else response.writeHead(UPGRADE_REQUIRED).end(JSON.stringify({ error }));
  });
  // `listen` creates the socket synchronously, so there is no moment at which others could open it.
  const mask = process.umask(0o077);
  try {
    server.listen(path);
  } finally {
    process.umask(mask);
  }
  await once(server, 'listening').catch((error: unknown) => {
    release();
    throw error;
  });
  return () => {
    server.close();
    server.closeAllConnections();
    release();
    rmSync(file, { force: true });
  };
}

/** Sends a JSON request to the node in a folder and returns its JSON reply. Throws NodeNotRunning or another AdminError. */
export async function callAdmin<T>(
  folder: string,
  method: 'GET' | 'POST',
  route: string,
  body?: unknown,
  waitMs = CALL_MS,
): Promise<T> {
  const signal = AbortSignal.timeout(waitMs);
  try {
    const response = await sendAdmin(folder, { method, path: route, signal, body: JSON.stringify(body) });
    const reply = await json(response);
    if (response.statusCode! >= 400) throw new AdminError((reply as { error: string }).error);
    return reply as T;
  } catch (error) {
    if (error instanceof AdminError) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ECONNREFUSED') throw new NodeNotRunning(folder);
    if (code === 'EACCES')
      throw new AdminError(`${folder} belongs to another user; run this command as the node's user`);
    const cause = signal.aborted ? `did not reply within ${waitMs / 1_000} s` : `did not reply (${message})`;
    throw new AdminError(`the node in ${folder} ${cause}; check its log`, unanswered(method));
  }
}

/** Returns the body of a GET as a stream, which the caller must consume or destroy. Returns null if no node serves the route. */
export async function streamAdmin(
  folder: string,
  route: string,
  stop?: AbortSignal,
): Promise<IncomingMessage | null> {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), CALL_MS);
  const signal = AbortSignal.any([late.signal, ...(stop ? [stop] : [])]);
  const response = await sendAdmin(folder, { method: 'GET', path: route, signal })
    .catch((error: unknown) => {
      if (error instanceof OtherProtocol) throw error;
      return null;
    })
    .finally(() => clearTimeout(timer));
  if (response?.statusCode === 200) return response;
  response?.destroy();
  return null;
}

async function sendAdmin(
  folder: string,
  options: Parameters<typeof sendRequest>[1],
): Promise<IncomingMessage> {
  const { path: socketPath, release } = locateAdmin(folder);
  const headers = { 'content-type': 'application/json', ...OWN_PROTOCOL_HEADER };
  const request = { ...options, socketPath, headers, agent: false };
  const response = await sendRequest(new URL('http://localhost'), request).finally(release);
  const mismatch = findNodeMismatch(response.headers[PROTOCOL_HEADER]);
  if (mismatch === null) return response;
  response.destroy();
  throw new OtherProtocol(`${folder}: ${mismatch}`);
}

/** Returns a name of the socket that is short enough for the system. It is valid until `release` is called. */
export function locateAdmin(folder: string): { path: string; release: () => void } {
  const file = resolve(folder, ADMIN_SOCKET);
  const release = (): void => undefined;
  if (IS_WINDOWS) return { path: readFileSync(file, 'utf8'), release };
  if (Buffer.byteLength(file) <= MAX_PATH_BYTES) return { path: file, release };
  if (process.platform === 'linux') {
    const handle = openSync(folder, 'r');
    return { path: `/proc/self/fd/${handle}/${ADMIN_SOCKET}`, release: () => closeSync(handle) };
  }
  const path = `./${relative('.', file)}`;
  if (Buffer.byteLength(path) <= MAX_PATH_BYTES) return { path, release };
  throw new AdminError(`the path of ${folder} is too long for a socket; run the command inside that folder`);
}
