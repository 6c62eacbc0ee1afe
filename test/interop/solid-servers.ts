/** Community Solid Servers on this machine, in memory: https://github.com/CommunitySolidServer/CommunitySolidServer */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { AccessLanguage } from '../../live/portability/solid-access.ts';
import { freePort } from '../support/free-port.ts';

const SERVER = fileURLToPath(
  new URL('./node_modules/@solid/community-server/bin/server.js', import.meta.url),
);
const START_MS = 90_000;

/** The server is not a dependency. Install it with `npm ci --prefix test/interop`. */
export const isInstalled = existsSync(SERVER);

/** A server that trusts the WebID in the `Authorization` header, so that a test can act as any user. */
export class SolidServer {
  readonly url: string;
  private readonly child: ChildProcess;

  private constructor(url: string, child: ChildProcess) {
    this.url = url;
    this.child = child;
  }

  static async start(language: AccessLanguage): Promise<SolidServer> {
    const port = await freePort();
    const url = `http://localhost:${port}/`;
    const config = fileURLToPath(new URL(`./solid-${language}.json`, import.meta.url));
    const child = spawn(
      process.execPath,
      [SERVER, '--config', config, '--port', String(port), '--baseUrl', url, '--loggingLevel', 'warn'],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    let output = '';
    for (const stream of [child.stdout!, child.stderr!])
      stream.on('data', (text: Buffer) => (output += text.toString()));
    const byMs = Date.now() + START_MS;
    for (;;) {
      if (child.exitCode !== null) throw new Error(`the Solid server exited: ${output}`);
      const answer = await fetch(url).catch(() => null);
      if (answer?.ok) return new SolidServer(url, child);
      if (Date.now() > byMs) throw new Error(`the Solid server does not answer: ${output}`);
      await new Promise((resolve) => setTimeout(resolve, 250));
    }
  }

  async stop(): Promise<void> {
    const ended = once(this.child, 'exit');
    this.child.kill();
    await ended;
  }
}

/** Returns the headers that authenticate a request as this WebID. */
export function as(webId: string | null): Record<string, string> {
  return webId === null ? {} : { authorization: `WebID ${webId}` };
}
