/** A pilot with a paying member, her files and a backup of each host. It can be rolled back for each row. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { markNewKey } from '../../../live/client/kept/completeness.ts';
import { statusOf } from '../../../live/host/status.ts';
import { Snapshot } from '../damage/snapshot.ts';
import { approve, cli, eventually, Hosts, must, type Cluster, type Host, type Ran } from '../hosts.ts';
import { GATEWAY, type Layout } from './table.ts';

export const DIARY = 'by the river';
/** Status warns if a node offers more than the test machine has free. */
const STORAGE = ['--pod-storage', '100MB'];

export class Pilot {
  readonly hosts = new Hosts();
  /** Its `hosts` are those that run now. */
  cluster!: Cluster;
  private readonly layout: Layout;
  private readonly founders: Host[] = [];
  private readonly passphrase = join(this.hosts.root, 'passphrase.txt');
  private snapshots: Snapshot[] = [];
  /** The roles of every host so far, by its name. */
  private readonly roles: Map<string, string>;
  private unreplaced: Host[] = [];

  constructor(layout: Layout) {
    this.layout = layout;
    this.roles = new Map(Object.entries(layout.hosts));
  }

  /** A gateway, or any host if no gateway runs. */
  get front(): Host {
    const { hosts } = this.cluster;
    return hosts.find(({ name }) => this.roles.get(name) === GATEWAY) ?? hosts[0];
  }

  async build(): Promise<void> {
    const { hosts, founders, layout } = this;
    const { operators, isNew } = layout;
    for (const [name, roles] of Object.entries(layout.hosts))
      founders.push(await hosts.init(name, roles, ...STORAGE));
    this.cluster = await hosts.form('town', founders, { operators, threshold: Math.min(2, operators) });
    for (const key of this.cluster.keys) markNewKey(key);
    await this.enter('tariff', '--fixed', '3.50EUR', '--block', '0.004EUR');
    if (!isNew) await approve({ ...this.cluster, threshold: operators }, 'charter');
    for (const name of ['uma', 'vic'])
      await this.asOperator(this.cluster.keys[0], 'ledger', 'subscribe', this.idOf(name));
    await this.asOperator(this.cluster.keys[0], 'ledger', 'pay', this.idOf('uma'), '20EUR');
    const file = join(hosts.root, 'diary.txt');
    writeFileSync(file, DIARY);
    for (const pod of ['diary', 'draft']) {
      await this.asMember('uma', 'pod', 'create', pod, '--home', 'eu/fr');
      await this.asMember('uma', 'pod', 'write', pod, file);
    }
    if (!isNew) await this.asMember('uma', 'key', 'create', 'laptop', '--region', 'eu');
    await this.settle();
  }

  /** Backs up every host, and stops the pilot in the state that `rollBack` returns to. */
  async save(): Promise<void> {
    writeFileSync(this.passphrase, 'a passphrase for the town');
    for (const { folder } of this.founders)
      await must('node', 'backup', folder, `${folder}.backup`, ...this.backupOptions(folder));
    await this.kill();
    const keys = [...this.cluster.keys, this.hosts.key('uma'), this.hosts.key('vic')];
    this.snapshots = [...this.founders.map(({ folder }) => folder), ...keys].map((one) => new Snapshot(one));
  }

  async rollBack(): Promise<void> {
    await this.kill();
    for (const snapshot of this.snapshots) snapshot.rollBack();
    this.cluster.hosts = this.founders.map((host) => host.start());
    await this.settle();
  }

  async lose(names: readonly string[]): Promise<void> {
    const lost = this.founders.filter(({ name }) => names.includes(name));
    await Promise.all(lost.map((host) => host.stop('SIGKILL')));
    this.unreplaced = lost;
    for (const { folder } of lost) rmSync(folder, { recursive: true });
    this.cluster.hosts = this.founders.filter((host) => !lost.includes(host));
  }

  async restore(name: string): Promise<void> {
    const host = this.founders.find((one) => one.name === name)!;
    this.unreplaced = this.unreplaced.filter((one) => one !== host);
    await must('node', 'restore', `${host.folder}.backup`, host.folder, ...this.backupOptions(host.folder));
    this.cluster.hosts.push(host.start());
    await host.until(true);
  }

  /** Adds a node with the roles of a lost one. */
  async addNode(invitation: string): Promise<void> {
    const lost = this.unreplaced.shift();
    if (lost === undefined) throw new Error('status asks for more nodes than were lost');
    const name = `new-${this.roles.size}`;
    const roles = this.roles.get(lost.name)!;
    this.roles.set(name, roles);
    const host = await this.hosts.init(name, roles, ...STORAGE);
    await must('node', 'join', host.folder, invitation);
    await eventually('the advice to sign', async () =>
      (await cli('node', 'status', this.front.folder)).output.includes(`${name} awaits signatures`),
    );
    await approve(this.cluster, host.fingerprint, '--trust', 'verified');
    this.cluster.hosts.push(host.start());
    await host.until(true);
  }

  /** Makes a ledger entry, with a second signature if it needs one. */
  async enter(...words: string[]): Promise<void> {
    const [first, second] = this.cluster.keys;
    const draft = join(this.hosts.root, 'entry.json');
    rmSync(draft, { force: true });
    await this.asOperator(first, 'ledger', ...words, '--out', draft);
    if (existsSync(draft)) await this.asOperator(second, 'ledger', 'sign', draft);
  }

  asOperator(key: string, ...words: string[]): Promise<Ran> {
    return eventually(words.join(' '), () => must(...words, '--key', key, ...this.front.gateway));
  }

  asMember(name: string, ...words: string[]): Promise<Ran> {
    return eventually(name, () => must(...words, '--owner', this.hosts.key(name), ...this.front.gateway));
  }

  idOf(member: string): string {
    return readIdentity(this.hosts.key(member)).id;
  }

  /** Waits until every host has both pods and counts towards the majority. */
  private async settle(): Promise<void> {
    for (const { name, folder } of this.founders)
      await eventually(`${name} is healthy`, async () => {
        const { problems, pods } = await statusOf(folder);
        expect(problems, JSON.stringify(problems)).to.have.length(0);
        expect(pods?.held).to.equal(2);
      });
  }

  private backupOptions(folder: string): string[] {
    return ['--pod-keys', `${folder}.keys`, '--passphrase-file', this.passphrase];
  }

  private async kill(): Promise<void> {
    await Promise.all(this.cluster.hosts.map((host) => host.stop('SIGKILL')));
  }
}
