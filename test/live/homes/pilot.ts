/** The cluster of docs/guides/home-networks.md, built by running that page's commands. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { sectionOf, type Step } from '../../real/pilot/guide.ts';
import { Machines, ROOT, type Job } from '../../real/pilot/machines.ts';
import { eventually } from '../hosts.ts';
import type { Chat } from './chats.ts';
import { CHAT_MODEL } from './files.ts';
import { HomeNetwork, PLACES, SERVER_ADDRESS } from './network.ts';

const PAGE = readFileSync(new URL('../../../docs/guides/home-networks.md', import.meta.url), 'utf8');
export const HOSTS = ['Server', 'Attic', 'Cellar', 'Desktop'];
export const PATIENCE_MS = 180_000;
export const NO_HAIRPIN = /town\/(cellar|desktop) and town\/(cellar|desktop) cannot reach each other/;

export const stepsOf = (heading: string): Step[] => sectionOf(heading, PAGE).steps;

export class HomePilot {
  readonly network = new HomeNetwork();
  readonly machines = new Machines(this.network, PLACES);
  /** The running node of each host. */
  readonly nodes = new Map<string, Job>();
  /** The lines that people pass on, under the guide's names for them. */
  private readonly variables: Record<string, string> = {};

  /** Follows the guide until the cluster answers. Uma and Vic then have accounts and API keys. */
  async start(): Promise<void> {
    const { machines, network, variables } = this;
    await network.open();
    cpSync(CHAT_MODEL, machines.path('Desktop', 'chat-model'), { recursive: true });
    await this.follow('Start the server');
    for (const host of ['Attic', 'Cellar']) network.forwardPort(host, 7400);
    await this.follow('Forward a port');
    await this.follow('Join without a port');
    await this.follow('Admit the nodes and a member');
    await machines.run('Vic', 'export WATERSHED_GATEWAY="$GATEWAY" WATERSHED_OWNER=./my-key', variables);
    await this.run({ machine: 'Vic', line: 'watershed pod key' });
    await this.run({ machine: 'Ann', line: 'watershed ledger subscribe "$VIC"' });
    await this.waitUntilHealthy();
    for (const member of ['Uma', 'Vic']) {
      await machines.run(member, 'watershed cluster certificate > server.pem');
      const { out } = await machines.run(member, 'watershed key create laptop --rate 1000');
      await machines.run(member, `export OPENAI_API_KEY=${out.trim()} NODE_EXTRA_CA_CERTS=~/server.pem`);
    }
  }

  async follow(heading: string): Promise<void> {
    for (const step of stepsOf(heading)) await this.run(step);
  }

  async run({ machine, line }: Step): Promise<void> {
    const { machines, variables } = this;
    if (!line.startsWith('watershed node start')) {
      const { out } = await machines.run(machine, line, variables);
      if (/^watershed (cluster|pod) key/.test(line)) variables[machine.toUpperCase()] = out.trim();
      return;
    }
    const node = machines.start(machine, line, variables);
    this.nodes.set(machine, node);
    const printed = (pattern: RegExp) =>
      eventually(
        line,
        () => node.output.match(pattern) ?? Promise.reject(new Error(node.output)),
        PATIENCE_MS,
      );
    await printed(/"msg"/);
    variables[machine.toUpperCase()] ??= (await printed(/fingerprint is ([\w-]+)/))[1];
    if (!line.includes('--found')) return;
    variables['GATEWAY'] = (await printed(/watershed-gateway:\S+/))[0];
    for (const [i, invitation] of (await printed(/watershed-join:\S+/g)).entries())
      variables[`LINE_${i + 1}`] = invitation;
  }

  folderOf(host: string): string {
    return this.machines.path(host, host.toLowerCase());
  }

  /** Waits until a chat works, and the status has no problem except the one that Bo's router causes. */
  async waitUntilHealthy(): Promise<void> {
    const [status, ask] = stepsOf('Check the cluster');
    const check = async (): Promise<void> => {
      const job = this.machines.start(status.machine, status.line);
      const code = await job.ended;
      const isExpected =
        code === 1 && job.out.match(/^warning: .*/gm)?.every((line) => NO_HAIRPIN.test(line));
      if (code !== 0 && !isExpected) throw new Error(job.output);
      await this.run(ask);
    };
    await eventually('a healthy cluster', check, PATIENCE_MS);
  }

  /** Stops a host's node, runs the lines with its folder as `$DIR`, and waits for the cluster. */
  async restart(host: string, lines: readonly string[]): Promise<void> {
    await this.nodes.get(host)!.stop('SIGTERM');
    this.variables['DIR'] = this.folderOf(host);
    for (const line of lines) await this.run({ machine: host, line });
    await this.waitUntilHealthy();
  }

  async moveToWireGuard(): Promise<void> {
    const { machines, variables } = this;
    const [createKey, startTunnel, ...moveNode] = stepsOf('Use a WireGuard hub').map(({ line }) => line);
    const [hub, home] = [...PAGE.matchAll(/^```ini\n([^]*?)^```$/gm)].map(([, text]) => text);
    const addressOf = (host: string) => `10.74.0.${HOSTS.indexOf(host) + 1}`;
    // The hosts share a file system, so each command gets private mounts for WireGuard's settings and sockets.
    const mounts = 'mount -n --bind wireguard /etc/wireguard; mount -n --bind wireguard /run';
    const runAsRoot = (host: string, LINE: string) =>
      machines.run(host, `unshare --mount bash -ec "${mounts}; $LINE"`, { LINE });
    for (const host of HOSTS) {
      mkdirSync(machines.path(host, 'wireguard'), { mode: 0o700 });
      variables[`${host.toUpperCase()}_KEY`] = (await runAsRoot(host, createKey)).out.trim();
    }
    for (const host of HOSTS) {
      variables['ADDRESS'] = addressOf(host);
      const settings = (host === 'Server' ? hub : home).replace(
        /\$(\w+)/g,
        (_, name: string) => variables[name],
      );
      writeFileSync(machines.path(host, 'wireguard/wg0.conf'), settings);
      await runAsRoot(host, startTunnel);
    }
    for (const host of HOSTS) {
      variables['ADDRESS'] = addressOf(host);
      await this.restart(host, moveNode);
    }
    for (const host of ['Attic', 'Cellar']) this.network.removeForwardedPorts(host);
  }

  /** Starts a TypeScript file of the checkout on a machine, and waits for its first output. */
  async startProgram(machine: string, words: string): Promise<Job> {
    const job = this.machines.start(machine, `cd "$ROOT" && exec node --import tsx/esm ${words}`, { ROOT });
    await eventually(words, () => job.output !== '', PATIENCE_MS);
    return job;
  }

  /** Returns the chats that the members started from their homes during `work`. */
  async chatDuring(members: readonly string[], work: () => Promise<unknown>): Promise<Chat[]> {
    const words = `test/live/homes/chat-process.ts https://${SERVER_ADDRESS}:7443`;
    const jobs = await Promise.all(members.map((member) => this.startProgram(member, words)));
    await work().finally(() => Promise.all(jobs.map((job) => job.stop('SIGTERM'))));
    return jobs.flatMap(({ out }) => JSON.parse(out) as Chat[]);
  }
}
