/** Port assignment. Ports stay the same across restarts, because clients and signed cluster records name them. */
import { randomInt } from 'node:crypto';
import { probePort } from '../host/probes.ts';
import type { StoredNode } from './stored-node.ts';

export const HOST = '127.0.0.1';
/** A new port is unused until its node starts, so it lies below the ports that systems give to other sockets. */
const FIRST_PORT = 11_000;
const PORT_COUNT = 21_000;

export type Ports = Pick<StoredNode, 'userPort' | 'peerPort'>;

/** Returns each node's previous ports if they are free, and otherwise new ones. `basePort` fixes the user ports. */
export async function findPorts(previous: readonly Ports[], basePort?: number): Promise<Ports[]> {
  const fixed = basePort === undefined ? [] : previous.map((_, i) => basePort + i);
  const given = new Set(fixed);
  const reserved = new Set(previous.flatMap(({ userPort, peerPort }) => [userPort, peerPort]));
  const claim = async (port: number): Promise<boolean> => {
    if (!Number.isInteger(port) || port < 1 || port > 65_535 || given.has(port)) return false;
    given.add(port);
    return (await probePort({ host: HOST, port })) === null;
  };
  const offset = randomInt(PORT_COUNT);
  const find = async (wanted: number): Promise<number> => {
    if (await claim(wanted)) return wanted;
    for (let i = 0; i < PORT_COUNT; i++) {
      const port = FIRST_PORT + ((offset + i) % PORT_COUNT);
      if (!reserved.has(port) && (await claim(port))) return port;
    }
    throw new Error(`no port on ${HOST} can be opened; check that this process may listen there`);
  };
  const ports: Ports[] = [];
  for (const [i, { userPort, peerPort }] of previous.entries())
    ports.push({ userPort: fixed[i] ?? (await find(userPort)), peerPort: await find(peerPort) });
  return ports;
}
