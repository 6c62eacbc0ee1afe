import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

/** Supported servers. Valkey is a fork of Redis. */
const NAMES = ['valkey', 'redis'];

const PASSWORD = 'open#sesame';

/** A private Redis server on a free loopback port. */
export class RedisServer {
  readonly port: number;
  private readonly cli: string;
  private readonly process: ChildProcess;
  private readonly folder: string;

  private constructor(name: string, port: number, options: readonly string[]) {
    this.port = port;
    this.cli = `${name}-cli`;
    this.folder = mkdtempSync(join(tmpdir(), 'watershed-redis-'));
    const words = ['--port', port, '--bind', '127.0.0.1', '--dir', this.folder, '--save', ''].map(String);
    this.process = spawn(`${name}-server`, [...words, '--requirepass', PASSWORD, ...options], {
      stdio: 'ignore',
    });
  }

  /** Starts a server, or returns null if none is installed. */
  static async start(...options: string[]): Promise<RedisServer | null> {
    const name = NAMES.find((one) => spawnSync(`${one}-server`, ['--version']).status === 0);
    if (name === undefined) return null;
    const finder = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => finder.once('listening', resolve));
    const { port } = finder.address() as AddressInfo;
    await new Promise((resolve) => finder.close(resolve));
    const server = new RedisServer(name, port, options);
    while (spawnSync(server.cli, ['-p', `${port}`, 'ping']).status !== 0) await delay(20);
    return server;
  }

  get url(): string {
    return `redis://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${this.port}`;
  }

  private get words(): string[] {
    return ['-p', `${this.port}`, '--no-auth-warning', '-a', PASSWORD];
  }

  /** Runs a command and returns the lines of the reply. */
  ask(...command: readonly string[]): string[] {
    return execFileSync(this.cli, [...this.words, ...command])
      .toString()
      .split('\n')
      .filter(Boolean);
  }

  /** Appends bytes to a list. */
  push(key: string, bytes: Buffer): void {
    execFileSync(this.cli, [...this.words, '-x', 'rpush', key], { input: bytes });
  }

  /** Starts a client that sends one command and stays connected until it is killed. */
  hold(...command: readonly string[]): ChildProcess {
    const client = spawn(this.cli, this.words, { stdio: ['pipe', 'ignore', 'ignore'] });
    client.stdin!.write(`${command.join(' ')}\n`);
    return client;
  }

  async stop(): Promise<void> {
    const ended = new Promise((resolve) => this.process.once('exit', resolve));
    this.process.kill();
    await ended;
    rmSync(this.folder, { recursive: true, force: true });
  }
}
