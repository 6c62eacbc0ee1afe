/**
 * The network of the pilot test: three hosts, each in a network namespace, on one bridge. The bridge is in a fourth
 * namespace, where the operators and users work, so the machine's own network does not change. Without permission to
 * create namespaces, the hosts get three loopback addresses.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';

/** The first three parts of the addresses in the guide. */
const GUIDE_NET = '192.0.2';
const HOSTS = [1, 2, 3];

export interface Network {
  /** Why there are no namespaces, or null if there are. */
  readonly fallback: string | null;
  /** The options with which tcpdump, run at place 0, sees the pilot's traffic and nothing else. */
  readonly capture: string[];
  /** Returns the command line that runs `words` on host 1 to 3, or at place 0, the people's computers. */
  at(place: number, words: string[]): string[];
  /** Replaces the guide's addresses. */
  localise(text: string): string;
  close(): void;
}

export function openNetwork(): Network {
  const nameOf = (place: number) => `watershed-${process.pid}-${place}`;
  const created: string[] = [];
  const close = () => created.splice(0).forEach((name) => spawnSync('ip', ['netns', 'delete', name]));
  const ip = (line: string) => execFileSync('ip', line.split(' '), { stdio: 'pipe' });
  const address = (place: number, device: string) => {
    ip(`-n ${nameOf(place)} address add ${GUIDE_NET}.${place || 100}/24 dev ${device}`);
    for (const name of ['lo', device]) ip(`-n ${nameOf(place)} link set ${name} up`);
  };
  try {
    for (const name of [0, ...HOSTS].map(nameOf)) {
      ip(`netns add ${name}`);
      created.push(name);
    }
    ip(`-n ${nameOf(0)} link add switch type bridge`);
    address(0, 'switch');
    for (const host of HOSTS) {
      ip(`-n ${nameOf(0)} link add port${host} type veth peer name eth0 netns ${nameOf(host)}`);
      ip(`-n ${nameOf(0)} link set port${host} master switch up`);
      address(host, 'eth0');
    }
  } catch (error) {
    close();
    return openLoopback((error as Error).message.trim());
  }
  return {
    fallback: null,
    capture: ['-i', 'switch'],
    at: (place, words) => ['ip', 'netns', 'exec', nameOf(place), ...words],
    localise: (text) => text,
    close,
  };
}

function openLoopback(fallback: string): Network {
  const net = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  return {
    fallback,
    capture: ['-i', 'lo', `net ${net}.0/24`],
    at: (_, words) => words,
    localise: (text) => text.replaceAll(GUIDE_NET, net).replaceAll('127.0.0.1', `${net}.3`),
    close: () => undefined,
  };
}
