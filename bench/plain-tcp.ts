/**
 * The baseline of home-network.ts. `serve HOST BYTES` runs the server. `upload HOST BYTES` and `download HOST BYTES` move
 * the bytes over one connection, and print the seconds until the last has arrived.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

const UPLOAD_PORT = 5201;
const DOWNLOAD_PORT = 5202;
const [mode, host, bytes] = process.argv.slice(2);
const data = Buffer.alloc(Number(bytes));

if (mode === 'serve') {
  await once(createServer((socket) => socket.resume()).listen(UPLOAD_PORT, host), 'listening');
  await once(createServer((socket) => socket.end(data)).listen(DOWNLOAD_PORT, host), 'listening');
  console.error('listening');
} else {
  console.error('connecting');
  const startMs = performance.now();
  const socket = mode === 'upload' ? connect(UPLOAD_PORT, host).end(data) : connect(DOWNLOAD_PORT, host);
  await once(socket.resume(), 'end');
  console.log((performance.now() - startMs) / 1_000);
}
