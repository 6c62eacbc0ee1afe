/** Clusters on loopback in which each node may run a different release. They are set up through the command line only. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '../../live/index.ts';
import { freePort } from '../support/free-port.ts';
import { eventually } from '../live/hosts.ts';
import type { Daemon, Release, Shell } from './release.ts';

export const READY = '"msg":"ready"';

export interface PilotNode {
  readonly name: string;
  readonly url: string;
  release: Release;
  daemon?: Daemon;
}

/** One key, in the folder `operator`, runs every cluster. The user's key is in `user`. */
export class Pilot implements Shell {
  readonly cwd = mkdtempSync(join(tmpdir(), 'releases-'));
  private readonly nodes: PilotNode[] = [];
  private readonly ports = new Set<number>();

  /** `options` are further options of `node init`. */
  async init(release: Release, name: string, options: string): Promise<PilotNode> {
    const users = options.includes('gateway') ? await this.freeAddress() : 'none';
    const ports = `--address ${await this.freeAddress()} --users ${users} --metrics none`;
    await release.must(`node init ${name} --name ${name} ${ports} ${options}`, this);
    const node = { name, url: `https://${users}`, release };
    this.nodes.push(node);
    return node;
  }

  /** `options` are further options of `cluster found`. */
  async found(node: PilotNode, cluster: string, options = ''): Promise<void> {
    await node.release.must('cluster key operator', this);
    await node.release.must(
      `cluster found ${node.name} --name ${cluster} --region eu --key operator ${options}`,
      this,
    );
    await this.start(node);
  }

  async admit(node: PilotNode, member: PilotNode): Promise<void> {
    const { out: invitation } = await member.release.must(`cluster invite ${member.name}`, this);
    const { output } = await node.release.must(`node join ${node.name} "${invitation.trim()}"`, this);
    const sign = `cluster sign --approve ${/fingerprint is ([\w-]+)/.exec(output)![1]} --trust verified`;
    await eventually('the admission', () => node.release.must(sign, this.at(member)));
    await this.start(node);
  }

  /** Sets a tariff of 3 EUR a month and 0.001 EUR a token, and opens the user's account. */
  async openAccount(release: Release, gateway: PilotNode): Promise<void> {
    const { out: id } = await release.must('pod key', this.at(gateway));
    await release.must('ledger tariff --fixed 3EUR --block 1EUR', this.at(gateway));
    await release.must(`ledger subscribe ${id} --prepaid 0`, this.at(gateway));
  }

  async start(node: PilotNode): Promise<void> {
    node.daemon = node.release.start(`node start ${node.name}`, this);
    await node.daemon.waitFor(READY);
  }

  /** Returns a shell in which commands reach this gateway. */
  at({ name, url }: PilotNode): Shell {
    const keys = { WATERSHED_KEY: 'operator', WATERSHED_OWNER: 'user' };
    return {
      cwd: this.cwd,
      env: { ...keys, WATERSHED_GATEWAY: url, WATERSHED_CA: `${name}/users-cert.pem` },
    };
  }

  async connect(release: Release, ...gateways: PilotNode[]): Promise<Client> {
    return (await release.library()).connect({
      gateway: gateways.map(({ url }) => url),
      key: join(this.cwd, 'user'),
      ca: gateways.map((node) => this.certificateOf(node)).join('\n'),
    });
  }

  certificateOf({ name }: PilotNode): string {
    return readFileSync(join(this.cwd, name, 'users-cert.pem'), 'utf8');
  }

  /** Prints each node's latest warnings and errors, to explain a failure. */
  printProblems(): void {
    for (const { name, release, daemon } of this.nodes) {
      const problems =
        daemon?.log.split('\n').filter((line) => !/"level":(30|"info")|self-signed|^$/.test(line)) ?? [];
      for (const line of problems.slice(-5)) console.log(`${name} (${release.version}): ${line}`);
    }
  }

  async close(): Promise<void> {
    for (const { daemon } of this.nodes) await daemon?.stop('SIGKILL');
    rmSync(this.cwd, { recursive: true, force: true });
  }

  private async freeAddress(): Promise<string> {
    const port = await freePort();
    if (this.ports.has(port)) return this.freeAddress();
    this.ports.add(port);
    return `127.0.0.1:${port}`;
  }
}

/** A pod policy that allows replicas anywhere in the EU. */
export const IN_THE_EU = {
  allowedRegions: ['eu'],
  requiredRegion: null,
  crossBorderAllowed: true,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};
