/** Port assignment. Ports stay the same across restarts, because clients and firewalls depend on them. */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { CONFIG_FILE, type LiveConfig } from '../node/config.ts';

export const HOST = '127.0.0.1';

/** Returns each node's port. 0 selects any free port. */
export async function findPorts(folders: readonly string[], basePort?: number): Promise<number[]> {
  if (basePort !== undefined) return folders.map((_, i) => basePort + i);
  const known = folders.map(readPort);
  return Promise.all(
    known.map(async (port, i) => (known.indexOf(port) === i && (await isFree(port)) ? port : 0)),
  );
}

/** Returns the port that a node last used, or 0 if its configuration is missing or invalid. */
function readPort(folder: string): number {
  try {
    const { port } = JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')) as LiveConfig;
    return Number.isInteger(port) && port > 0 && port < 65_536 ? port : 0;
  } catch {
    return 0;
  }
}

function isFree(port: number): Promise<boolean> {
  if (port === 0) return Promise.resolve(false);
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, HOST, () => server.close(() => resolve(true)));
  });
}
