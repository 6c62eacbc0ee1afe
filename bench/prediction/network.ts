/**
 * Hosts in network namespaces, joined by a bridge in a namespace of its own. Each host's link passes through
 * wirefilter, which delays packets in user space, because not every kernel has netem.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../test/live/hosts.ts';

/** Returns the address of a host. Hosts are numbered from 1. */
export function addressOf(host: number): string {
  return `198.51.100.${host}`;
}

/** Returns the words that run a command on a host. Host 0 is the bridge. */
export function runOn(network: string, host: number): string[] {
  return ['ip', 'netns', 'exec', `${network}-${host}`];
}

/** Returns the reason why this machine cannot build the network, or null. */
export function findObstacle(): string | null {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return 'network namespaces need root on Linux';
  const isMissing = ['ip', 'vde_switch', 'wirefilter'].some(
    (name) => spawnSync('which', [name]).status !== 0,
  );
  return isMissing ? 'install iproute2, vde-switch and vde-wirefilter' : null;
}

export class DelayedNetwork {
  readonly name = `watershed-delay-${process.pid}`;
  private readonly folder = mkdtempSync(join(tmpdir(), 'delay-'));
  private readonly namespaces: string[] = [];
  private readonly children: ChildProcess[] = [];

  /** @param delayMs the one-way delay between any two hosts */
  async open(hosts: number, delayMs: number): Promise<void> {
    for (let host = 0; host <= hosts; host++) {
      execFileSync('ip', ['netns', 'add', `${this.name}-${host}`]);
      this.namespaces.push(`${this.name}-${host}`);
    }
    this.ip(0, 'link add switch up type bridge');
    for (let host = 1; host <= hosts; host++) await this.connect(host, delayMs / 2);
  }

  async close(): Promise<void> {
    const running = this.children.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map((child) => once(child, 'exit')));
    for (const name of this.namespaces) spawnSync('ip', ['netns', 'delete', name]);
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** The path is: eth0, the host's own bridge, the inner tap, wirefilter, the outer tap, the switch. */
  private async connect(host: number, delayMs: number): Promise<void> {
    const inner = `inner${host}`;
    const outer = `outer${host}`;
    const socket = join(this.folder, `${host}`);
    this.ip(0, `link add own${host} up type bridge`);
    this.ip(0, `link add port${host} type veth peer name eth0 netns ${this.name}-${host}`);
    for (const tap of [inner, outer]) this.ip(0, `tuntap add ${tap} mode tap`);
    for (const device of [`port${host}`, inner]) this.ip(0, `link set ${device} master own${host} up`);
    this.ip(0, `link set ${outer} master switch up`);
    this.ip(host, `address add ${addressOf(host)}/24 dev eth0`);
    for (const device of ['lo', 'eth0']) this.ip(host, `link set ${device} up`);
    this.start('vde_switch', '--hub', '--tap', inner, '--sock', socket);
    await eventually('vde_switch has started', () => existsSync(join(socket, 'ctl')));
    this.start('wirefilter', '-v', `${socket}:tap://${outer}`, '-d', `${delayMs}`);
  }

  /** Both programs exit when their standard input closes, so they do not outlive this process. */
  private start(...words: string[]): void {
    const [program, ...args] = [...runOn(this.name, 0), ...words];
    this.children.push(spawn(program!, args, { stdio: ['pipe', 'ignore', 'ignore'] }));
  }

  private ip(host: number, line: string): void {
    execFileSync('ip', ['-n', `${this.name}-${host}`, ...line.split(' ')]);
  }
}
