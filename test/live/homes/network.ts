/**
 * A server and four homes, each machine and router in its own network namespace. The machine's own network does not
 * change. A router has NAT without hairpinning, silently drops packets of unknown connections, and queues up to 500 ms.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Network } from '../../real/pilot/network.ts';

export const SERVER_ADDRESS = '192.0.2.1';
export const UPLINK_MBIT = 5;
export const DOWNLINK_MBIT = 50;
/** Between a home and the server. Between two homes, it is twice as long. */
export const ROUND_TRIP_MS = 100;

const DELAY_LINE = fileURLToPath(new URL('delay-line.py', import.meta.url));
const HOMES = [1, 2, 3, 4];
const HOME_OF: Record<string, number> = { Attic: 1, Ann: 1, Cellar: 2, Desktop: 2, Uma: 3, Vic: 4 };
const MACHINES = ['Server', ...Object.keys(HOME_OF)];
export const PLACES = Object.fromEntries(MACHINES.map((machine, place) => [machine, place]));

const ROUTER_RULES = `
table ip router {
  chain ports { type nat hook prerouting priority dstnat; }
  chain outbound { type nat hook postrouting priority srcnat; oifname "wan" masquerade random; }
  chain input { type filter hook input priority filter; policy drop; }
  chain forward {
    type filter hook forward priority filter; policy drop;
    ct state established,related accept
    ct state new iifname "lan" accept
    ct status dnat accept
  }
}`;

export const isInstalled = (program: string): boolean =>
  spawnSync(program, ['--version']).error === undefined;

export function canBuildHomes(): boolean {
  return (
    ['ip', 'tc', 'nft', 'conntrack', 'python3'].every(isInstalled) &&
    existsSync('/dev/net/tun') &&
    spawnSync('unshare', ['--net', 'true']).status === 0
  );
}

const namespaceOf = (name: string): string => `watershed-${process.pid}-${name}`;
const inside = (name: string): string[] => ['netns', 'exec', namespaceOf(name)];
const routerOf = (machine: string): string => `router${HOME_OF[machine]}`;
const localAddressOf = (machine: string): string => `192.168.1.${10 + PLACES[machine]}`;

function run(name: string, ...lines: string[]): string {
  return execFileSync('ip', [...inside(name), 'sh', '-ec', lines.join('\n')], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

function shape(device: string, mbit: number): string {
  return `tc qdisc replace dev ${device} root tbf rate ${mbit}mbit burst ${mbit}kb latency 500ms`;
}

export class HomeNetwork implements Network {
  readonly fallback = null;
  readonly capture = ['-i', 'eth0'];
  private readonly namespaces: string[] = [];

  async open(): Promise<void> {
    this.addNamespace('internet');
    const devices = HOMES.flatMap((home) => [`home${home}`, `wan${home}`]);
    const words = [...inside('internet'), 'python3', DELAY_LINE, `${ROUND_TRIP_MS / 2}`, ...devices];
    const delayLine = spawn('ip', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(delayLine.stdout, 'readable');
    this.addSwitch('internet', '192.0.2.254');
    this.addMachine('Server', SERVER_ADDRESS, 'internet', '192.0.2.254');
    for (const home of HOMES) this.addRouter(home);
    for (const machine of Object.keys(HOME_OF))
      this.addMachine(machine, localAddressOf(machine), routerOf(machine), '192.168.1.1');
  }

  at(place: number, words: string[]): string[] {
    return ['ip', ...inside(MACHINES[place]), ...words];
  }

  localise(text: string): string {
    return text;
  }

  forwardPort(machine: string, port: number): void {
    const rule = `iifname wan tcp dport ${port} dnat to ${localAddressOf(machine)}`;
    run(routerOf(machine), `nft add rule ip router ports ${rule}`);
  }

  removeForwardedPorts(machine: string): void {
    run(routerOf(machine), 'nft flush chain ip router ports');
  }

  /** Makes a machine's router forget all connections, without telling either end. */
  dropNatEntries(machine: string): void {
    run(routerOf(machine), 'conntrack --flush');
  }

  setDownlink(machine: string, mbit: number): void {
    run('internet', shape(`home${HOME_OF[machine]}`, mbit));
  }

  /** Returns a machine's traffic so far, with packet headers. */
  countBytes(machine: string): { sent: number; received: number } {
    const [{ stats64 }] = JSON.parse(run(machine, 'ip -json -statistics link show eth0'));
    return { sent: stats64.tx.bytes, received: stats64.rx.bytes };
  }

  /** Also ends the processes that remain in the namespaces: the delay line and WireGuard's daemons. */
  close(): void {
    for (const name of this.namespaces.splice(0))
      spawnSync('sh', ['-c', `ip netns pids ${name} | xargs -r kill -9; ip netns delete ${name}`]);
  }

  private addNamespace(name: string): void {
    execFileSync('ip', ['netns', 'add', namespaceOf(name)]);
    this.namespaces.push(namespaceOf(name));
    run(name, 'ip link set lo up');
  }

  private addSwitch(router: string, address: string): void {
    run(
      router,
      'ip link add lan up type bridge',
      `ip address add ${address}/24 dev lan`,
      'sysctl net.ipv4.ip_forward=1',
    );
  }

  private addRouter(home: number): void {
    const router = `router${home}`;
    const address = `198.51.100.${home}`;
    this.addNamespace(router);
    this.addSwitch(router, '192.168.1.1');
    run(
      'internet',
      `ip link set wan${home} netns ${namespaceOf(router)} name wan`,
      `ip link set home${home} up txqueuelen 5000`,
      `ip route add ${address} dev home${home}`,
      shape(`home${home}`, DOWNLINK_MBIT),
    );
    run(
      router,
      'ip link set wan up',
      `ip address add ${address} dev wan`,
      'ip route add default dev wan',
      shape('wan', UPLINK_MBIT),
      `echo '${ROUTER_RULES}' | nft --file -`,
      // Otherwise Linux adopts a forgotten connection at its next packet.
      'sysctl net.netfilter.nf_conntrack_tcp_loose=0',
    );
  }

  private addMachine(machine: string, address: string, router: string, gateway: string): void {
    this.addNamespace(machine);
    run(
      router,
      `ip link add ${machine} type veth peer name eth0 netns ${namespaceOf(machine)}`,
      `ip link set ${machine} master lan up`,
    );
    run(
      machine,
      'ip link set eth0 up',
      `ip address add ${address}/24 dev eth0`,
      // Most systems use CUBIC, which fills a router's queue. BBR would hide that.
      `ip route add default via ${gateway} congctl cubic`,
    );
  }
}
