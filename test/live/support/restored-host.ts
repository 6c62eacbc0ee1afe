/** A sole host that is backed up, lost and restored, with its operators and members. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readIdentity } from '../../../live/base/identity.ts';
import { readFrom } from '../../../live/client/caller.ts';
import { cli, eventually, must, type Host, type Hosts, type Ran } from '../hosts.ts';

export class RestoredHost {
  readonly host: Host;
  /** The operators' key folders. */
  readonly keys: readonly string[];
  private readonly root: string;

  constructor(root: string, host: Host, keys: readonly string[]) {
    this.root = root;
    this.host = host;
    this.keys = keys;
  }

  /** Every operator runs one command, which fills its key folder. */
  static async found(
    hosts: Hosts,
    name: string,
    operators: number,
    threshold = 1,
    prepare = (_host: Host): void => undefined,
  ): Promise<RestoredHost> {
    const host = await hosts.init(name, 'gateway,index,pod-host');
    prepare(host);
    const { keys } = await hosts.form(name, [host], { operators, threshold });
    const pilot = new RestoredHost(hosts.root, host, keys);
    for (const key of keys) await eventually('the ledger', () => pilot.operate(key, 'ledger', 'accounts'));
    return pilot;
  }

  operate(key: string, ...words: string[]): Promise<Ran> {
    return must(...words, '--key', key, ...this.host.gateway);
  }

  /** Runs `watershed pod`, which may fail. */
  tryPod(owner: string, ...words: string[]): Promise<Ran> {
    return cli('pod', ...words, '--owner', owner, ...this.host.gateway);
  }

  pod(owner: string, ...words: string[]): Promise<Ran> {
    return must('pod', ...words, '--owner', owner, ...this.host.gateway);
  }

  /** Opens an account for a key folder, and returns its id. */
  async subscribe(folder: string): Promise<string> {
    const { id } = readIdentity(folder);
    await this.operate(this.keys[0]!, 'ledger', 'subscribe', id);
    return id;
  }

  /** Returns a copy of a key folder, as on a second device. */
  copy(folder: string, name: string): string {
    cpSync(folder, join(this.root, name), { recursive: true });
    return join(this.root, name);
  }

  async backUp(): Promise<void> {
    mkdirSync(join(this.archive, '..'), { recursive: true });
    writeFileSync(join(this.root, 'passphrase'), 'a passphrase for the town\n');
    await must('node', 'backup', this.host.folder, this.archive, '--force', ...this.passphrase);
  }

  async restore(): Promise<void> {
    await this.host.stop('SIGKILL');
    rmSync(this.host.folder, { recursive: true });
    await must('node', 'restore', this.archive, this.host.folder, ...this.passphrase);
    this.host.start();
  }

  /** Resolves once the restored cluster has closed. */
  async loseAndRestore(): Promise<void> {
    await this.restore();
    await eventually('the closure', async () => (await this.readState()) === 'closed');
  }

  async readState(): Promise<string | undefined> {
    this.host.trust();
    const { rollback } = await readFrom(this.host.url, '/v1/node');
    return (rollback as { state: string } | null)?.state;
  }

  async untilOpen(): Promise<void> {
    await eventually('the opening', async () => (await this.readState()) === 'open');
  }

  private get archive(): string {
    return join(this.root, `backups-${this.host.name}`, 'node.backup');
  }

  private get passphrase(): string[] {
    return ['--passphrase-file', join(this.root, 'passphrase')];
  }
}
