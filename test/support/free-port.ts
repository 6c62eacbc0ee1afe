import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { probePort } from '../../live/host/probes.ts';

const HOST = '127.0.0.1';
/** These lie below the ports that the system and `watershed live` assign, and below a node's default ports. */
const FIRST_PORT = 2_100;
const PORT_COUNT = 3_900;
/** `fetch` and browsers refuse to connect to these. */
const BLOCKED = [3659, 4045, 4190, 5060, 5061];

let cursor = process.pid;

/** Returns a free loopback port. No other test gets it while this process runs, even if nothing listens on it. */
export async function freePort(): Promise<number> {
  for (let tried = 0; tried < PORT_COUNT; tried++) {
    const port = FIRST_PORT + (cursor++ % PORT_COUNT);
    if (BLOCKED.includes(port) || !(await reserve(port))) continue;
    if ((await probePort({ host: HOST, port })) === null) return port;
  }
  throw new Error(`all ${PORT_COUNT} ports from ${FIRST_PORT} are in use; stop other test runs`);
}

/** Binds the UDP port of the same number, as a lock that the system releases when this process ends. */
async function reserve(port: number): Promise<boolean> {
  const lock = createSocket('udp4').unref();
  const bound = once(lock, 'listening');
  lock.bind(port, HOST);
  try {
    await bound;
    return true;
  } catch (error) {
    lock.close();
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}
