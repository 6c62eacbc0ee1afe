/** Traces the system calls of a live federation in a network namespace that has only a loopback interface. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';

const SCRIPT = fileURLToPath(new URL('chat-once.ts', import.meta.url));
const ISOLATED = [
  '--map-root-user',
  '--net',
  'sh',
  '-c',
  'ip link set lo up && exec "$@"',
  '-',
  'strace',
  '-f',
  '--seccomp-bpf',
];

describe('a live federation', () => {
  it('contacts only its own nodes, and writes no telemetry files', async function () {
    if (spawnSync('unshare', [...ISOLATED, '-e', 'trace=connect', 'true']).status !== 0) this.skip();
    this.timeout(180_000);
    const folder = makeFolder();
    try {
      const home = join(folder, 'home');
      const trace = join(folder, 'trace');
      mkdirSync(home);
      const traced = ['-e', 'trace=connect,sendto,sendmsg,sendmmsg', '-o', trace];
      const command = [process.execPath, '--import', 'tsx/esm', SCRIPT, join(folder, 'live')];
      // The environment is bare, so that only the product can have turned telemetry off.
      const env = { PATH: process.env['PATH'], HOME: home };
      const { stdout } = await promisify(execFile)('unshare', [...ISOLATED, ...traced, ...command], { env });
      const own = (JSON.parse(stdout) as string[]).map((url) => new URL(url).host);
      const calls = readFileSync(trace, 'utf8').matchAll(
        /sa_family=AF_INET6?, sin6?_port=htons\((\d+)\)[^"]*"([^"]+)"/g,
      );
      expect([...new Set([...calls].map(([, port, address]) => `${address}:${port}`))]).to.have.members(own);
      expect(readdirSync(home, { recursive: true })).to.deep.equal([]);
    } finally {
      removeFolder(folder);
    }
  });
});
