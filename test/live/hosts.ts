import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { createProgram } from '../../cli/main.ts';
import { trustCertificates } from '../../live/base/http-client.ts';
import { openIdentity, readIdentity } from '../../live/base/identity.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { callAdmin } from '../../live/folder/admin-socket.ts';
import { freePort } from '../support/free-port.ts';

const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));
/** Shorter periods, so that a test need not wait for sessions, offers and warm-up. */
const QUICK = ['heartbeat=300ms', 'session=300ms', 'offers=500ms'];
/** Give this as `set` to run with the default periods. */
export const DEFAULT_PERIODS = ['heartbeat=1s', 'session=1s', 'offers=5s'];

export interface Ran {
  code: number;
  /** Standard output. */
  out: string;
  /** Both streams, with the lines joined by spaces. */
  output: string;
}

/** Runs the command line in this process, which costs no start-up. Await each call before the next. */
export async function cli(...words: string[]): Promise<Ran> {
  const { log, error } = console;
  const ran = { code: 0, out: '', output: '' };
  console.error = (text = '') => void (ran.output += `${text.trim()} `);
  console.log = (text = '') => {
    ran.out += `${text}\n`;
    console.error(text);
  };
  try {
    await createProgram().parseAsync(['node', 'watershed', ...words]);
    return { ...ran, code: Number(process.exitCode ?? 0) };
  } finally {
    Object.assign(console, { log, error });
    process.exitCode = 0;
  }
}

/** Like `cli`, but throws unless the command succeeds. */
export async function must(...words: string[]): Promise<Ran> {
  const ran = await cli(...words);
  if (ran.code !== 0)
    throw new Error(`watershed ${words.slice(0, 2).join(' ')} exited ${ran.code}: ${ran.output}`);
  return ran;
}

/** Repeats `check` until it neither throws nor returns false. */
export async function eventually<T>(
  what: string,
  check: () => T | Promise<T>,
  withinMs = 40_000,
): Promise<T> {
  for (const endMs = Date.now() + withinMs; ; await sleep(300)) {
    try {
      const result = await check();
      if (result === false) throw new Error('it is still false');
      return result;
    } catch (error) {
      if (Date.now() > endMs) throw new Error(`${what}: ${(error as Error).message}`, { cause: error });
    }
  }
}

/** A `node init` folder on loopback, and its `node start` process. */
export class Host {
  name = '';
  folder = '';
  ports = { peers: 0, users: 0, metrics: 0 };
  /** Everything that the node's processes have printed. */
  log = '';
  process: ChildProcess | null = null;
  /** A command that runs the node, e.g. in a network namespace. */
  launcher: string[] = [];
  /** The path of the `watershed` command. */
  program = CLI;

  get id(): string {
    return readIdentity(this.folder).id;
  }

  get fingerprint(): string {
    return fingerprintOf(this.id);
  }

  get url(): string {
    return `https://127.0.0.1:${this.ports.users}`;
  }

  /** The certificate of the user port. */
  get ca(): string {
    return join(this.folder, 'users-cert.pem');
  }

  /** The options with which a command reaches this gateway. */
  get gateway(): string[] {
    return ['--gateway', this.url, '--ca', this.ca];
  }

  /** Makes `clientFetch` in this process trust the user port. */
  trust(): void {
    trustCertificates(readFileSync(this.ca, 'utf8'), this.url);
  }

  start(...options: string[]): this {
    const [program, ...words] = [
      ...this.launcher,
      process.execPath,
      this.program,
      'node',
      'start',
      this.folder,
      ...options,
    ];
    const child = spawn(program!, words, { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data: Buffer) => (this.log += data.toString()));
    this.process = child;
    return this;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = this.process;
    this.process = null;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }

  /** Waits until the node has booted, and is a member or is not. */
  async until(isMember: boolean, withinMs?: number): Promise<void> {
    await eventually(
      `${this.name} is ${isMember ? 'a' : 'no'} member`,
      async () => {
        const state = await callAdmin<{ isMember: boolean }>(this.folder, 'GET', '/v1/cluster/membership');
        if (state.isMember !== isMember) throw new Error(this.log.slice(-2_000));
      },
      withinMs,
    );
  }
}

export interface Cluster {
  name: string;
  hosts: Host[];
  /** The operators' key folders. The first `threshold` of them sign. */
  keys: string[];
  threshold: number;
}

/** Nodes and operator keys in one temporary folder. Call `close` in `after`. */
export class Hosts {
  readonly root = mkdtempSync(join(tmpdir(), 'hosts-'));
  private readonly all: Host[] = [];

  key(name: string): string {
    const folder = join(this.root, `key-${name}`);
    openIdentity(folder);
    return folder;
  }

  /** Runs `node init`. `more` are further options, which override the region `eu/fr` and the loopback address. */
  async init(name: string, roles: string, ...more: string[]): Promise<Host> {
    const ports = { peers: await freePort(), users: await freePort(), metrics: await freePort() };
    const host = Object.assign(new Host(), { name, ports, folder: join(this.root, name) });
    const users = roles.includes('gateway') ? `127.0.0.1:${ports.users}` : 'none';
    await must(
      'node',
      'init',
      host.folder,
      '--name',
      name,
      '--roles',
      roles,
      '--region',
      'eu/fr',
      '--address',
      `127.0.0.1:${ports.peers}`,
      '--users',
      users,
      '--metrics',
      `127.0.0.1:${ports.metrics}`,
      ...more,
    );
    this.all.push(host);
    return host;
  }

  /** Founds a cluster on the first host, starts all hosts, and admits them as `verified`. `set` are protocol parameters. */
  async form(
    name: string,
    hosts: Host[],
    { operators = 1, threshold = 1, set = [] as string[] } = {},
  ): Promise<Cluster> {
    const keys = Array.from({ length: operators }, (_, i) => this.key(`${name}-${i + 1}`));
    const [first, ...others] = hosts as [Host, ...Host[]];
    const cluster = { name, hosts: [first], keys, threshold };
    await must(
      'cluster',
      'found',
      first.folder,
      '--name',
      name,
      '--threshold',
      `${threshold}`,
      '--operators',
      ...keys,
      ...[...QUICK, ...set].flatMap((pair) => ['--set', pair]),
    );
    await approve(cluster, first.fingerprint, '--trust', 'verified');
    for (const host of hosts) if (host.process === null) host.start();
    await first.until(true);
    for (const host of others) await admit(cluster, host);
    return cluster;
  }

  /** The latest warnings and errors of every node, to explain a failure. */
  problems(): string {
    const isProblem = (line: string): boolean => !/"level":(30|"info")|self-signed|^$/.test(line);
    return this.all.flatMap(({ log }) => log.split('\n').filter(isProblem).slice(-8)).join('\n');
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((host) => host.stop('SIGKILL')));
    rmSync(this.root, { recursive: true, force: true });
  }
}

/** Has enough operators sign an item, through the first host's folder. It waits for the item to appear. */
export async function approve(
  { hosts, keys, threshold }: Cluster,
  code: string,
  ...more: string[]
): Promise<void> {
  for (const key of keys.slice(0, threshold))
    await eventually(`signing ${code}`, () =>
      must('cluster', 'sign', '--folder', hosts[0]!.folder, '--key', key, '--approve', code, ...more),
    );
}

/** Invites a host, starts it if necessary, admits it, and waits until it is a member. */
export async function admit(cluster: Cluster, host: Host, trust = 'verified'): Promise<void> {
  const { out: line } = await must('cluster', 'invite', cluster.hosts[0]!.folder);
  await must('node', 'join', host.folder, line);
  await approve(cluster, host.fingerprint, '--trust', trust);
  if (host.process === null) host.start();
  await host.until(true);
  cluster.hosts.push(host);
}

/** Peers two clusters whose first hosts are bridges. `terms` are options of `cluster peer`, as `from` sees them. */
export async function peer(from: Cluster, to: Cluster, ...terms: string[]): Promise<void> {
  const { out: line } = await must('cluster', 'peer', '--invite', '--folder', to.hosts[0]!.folder);
  const { out } = await must(
    'cluster',
    'peer',
    line,
    '--folder',
    from.hosts[0]!.folder,
    '--key',
    from.keys[0]!,
    ...terms,
  );
  const code = /^Signed (\S+)\./m.exec(out)![1]!;
  await approve({ ...from, keys: from.keys.slice(1), threshold: from.threshold - 1 }, code);
  await approve(to, code);
  await eventually('the peering is in force', async () =>
    (await must('cluster', 'peer', '--folder', from.hosts[0]!.folder)).out.includes(`${to.name}: in force`),
  );
}
