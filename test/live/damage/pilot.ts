/** A cluster with a history of files, payments and revocations, which can be rolled back for each row of the table. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { keepersOf } from '../../../core/economy/usage/state.ts';
import { LiveIds, readIdentity } from '../../../live/base/identity.ts';
import { AccountClient } from '../../../live/client/account-client.ts';
import { connect, type Client } from '../../../live/client/client.ts';
import { GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { formatGrant, openShared } from '../../../live/client/pod-grants.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { stopVerdictOf } from '../../../live/host/stop-verdict.ts';
import { AT_HOME } from '../../support/pods.ts';
import { cli, eventually, Hosts, must, type Host, type Ran } from '../hosts.ts';
import { TINY_EMBED } from '../inference/tiny-models.ts';
import { readFiles, ScriptedHub } from '../models/scripted-hub.ts';
import { embedWithKey } from '../support/embedding.ts';
import { writeModel } from '../support/model-cluster.ts';
import { reportOf } from '../support/pod-cluster.ts';
import { Snapshot } from './snapshot.ts';

export const WAIT_MS = 40_000;
const ROLES = 'gateway,index,bridge,pod-host';
const MODEL = 'town/built-in';
const SOURCES = { [MODEL]: 'built-in', 'town/published': 'published', 'town/hub': 'hf:town/hub' };
const DAY_US = 86_400e6;
/** Pods 1 to 5 are kept, and the odd ones are encrypted. */
const SHARED_POD = 1;
const REVOKED_POD = 2;
const DELETED_POD = 7;

/** Something that the cluster has acknowledged. `grant` and `API key` stand for the ones that were not revoked. */
export type Asset = `pod ${number}` | 'payments' | 'receipts' | 'grant' | 'API key' | `model ${string}`;
export type Revoked = 'revoked grant' | 'revoked API key' | 'deleted pod';
/** Resolves to true if the thing works. */
type Probe = () => Promise<boolean>;

export class Pilot {
  readonly hosts = new Hosts();
  readonly nodes: Host[] = [];
  readonly backups = join(this.hosts.root, 'backups');
  readonly assets = new Map<Asset, Probe>();
  readonly revoked = new Map<Revoked, Probe>();
  private snapshots: Snapshot[] = [];
  private hub: ScriptedHub | null = null;
  private readonly secret = join(this.hosts.root, 'passphrase.txt');

  /** The node whose files are damaged. Members use it as their gateway. */
  get victim(): Host {
    return this.nodes[0];
  }

  /** Both archives have all assets. The deletion comes between them, and the revocations after them. */
  async build(size: number): Promise<void> {
    await this.form(size);
    const ann = await connect({
      gateway: this.victim.url,
      key: this.hosts.key('ann'),
      ca: readFileSync(this.victim.ca),
    });
    const withdrawGrant = await this.addPods(ann);
    const revokeKey = await this.addKeys(ann);
    await this.addAccount(ann);
    mkdirSync(this.backups);
    writeFileSync(this.secret, 'a passphrase for the town');
    await this.backUp('older.backup');
    await ann.pods.remove(DELETED_POD, 20_000);
    await this.backUp('newest.backup');
    await withdrawGrant();
    await revokeKey();
    await this.settle();
    await this.kill();
    this.snapshots = [...this.nodes.map(({ folder }) => folder), this.backups].map(
      (one) => new Snapshot(one),
    );
  }

  async rollBack(): Promise<void> {
    await this.kill();
    for (const snapshot of this.snapshots) snapshot.rollBack();
    for (const node of this.nodes) node.log = '';
  }

  /** Runs `watershed node` with the backups' passphrase. */
  run(...words: string[]): Promise<Ran> {
    return cli('node', ...words, '--passphrase-file', this.secret);
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop('SIGKILL')));
  }

  async close(): Promise<void> {
    this.hub?.close();
    await this.hosts.close();
  }

  /** Waits until every host has everything. */
  async settle(): Promise<void> {
    for (const node of this.nodes.length > 1 ? this.nodes : [])
      await eventually(
        `${node.name} is safe to stop`,
        async () => {
          const { reasons } = stopVerdictOf(await reportOf(node))!;
          if (reasons.length > 0) throw new Error(reasons.map(({ message }) => message).join(' '));
        },
        WAIT_MS,
      );
  }

  private async form(size: number): Promise<void> {
    const { hosts, nodes } = this;
    this.hub = await ScriptedHub.open();
    this.hub.repositories.set('town/hub', { files: readFiles(TINY_EMBED) });
    const models = Object.entries(SOURCES).map(([name, source]) => `${name}=${source}`);
    nodes.push(await hosts.init('paris', `${ROLES},compute`, '--model', ...models));
    this.victim.launcher = [
      'env',
      '-i',
      'ORT_DISABLE_TELEMETRY=1',
      `HF_ENDPOINT=${this.hub.url}`,
      `HF_HOME=${join(hosts.root, 'hub')}`,
    ];
    for (const name of ['lyon', 'nantes'].slice(0, size - 1)) nodes.push(await hosts.init(name, ROLES));
    while (!this.storesUsageOf(hosts.key('ann'))) rmSync(hosts.key('ann'), { recursive: true });
    await hosts.form('town', nodes, { set: ['podScrub=2s'] });
    const charter = join(hosts.root, 'charter.json');
    const model = join(hosts.root, 'model.onnx');
    writeModel(model, 1e4);
    await this.asOperator('ledger', 'tariff', '--fixed', '3.50EUR', '--block', '1EUR');
    for (const name of ['ann', 'ben'])
      await this.asOperator('ledger', 'subscribe', readIdentity(hosts.key(name)).id);
    await this.asOperator('charter', charter, '--validator', 'paris');
    await this.asOperator('charter', charter, '--sign');
    await this.asOperator('model', 'publish', model, '--name', 'town/published', '--regions', 'eu');
    await eventually('a pull', () => must('model', 'pull', 'town/published', '--node', this.victim.folder));
  }

  /** Only two gateways store an account's usage records, and the victim must be one of them. */
  private storesUsageOf(key: string): boolean {
    const ids = new LiveIds([]);
    const gateways = this.nodes.map(({ id }) => ids.peerOf(id));
    const keepers = keepersOf({ node: { pure: ids } as never }, gateways, ids.peerOf(readIdentity(key).id));
    return keepers.includes(gateways[0]);
  }

  private async addPods({ pods }: Client): Promise<() => Promise<unknown>> {
    const clientOf = (name: string) =>
      new PodOwner(readIdentity(this.hosts.key(name)), [this.victim.url], { patienceMs: 1_000 });
    for (const number of [1, 2, 3, 4, 5, DELETED_POD]) {
      const bytes = randomBytes(60_000);
      const policy = pods.signPolicy(number, 1, 'eu/fr', {
        ...AT_HOME,
        encryptionRequired: number % 2 === 1,
      });
      await eventually('an upload', () => pods.upload(policy, bytes), WAIT_MS);
      const read = unlessRefused(async () => {
        const { versions } = await clientOf('ann').read(number);
        if (versions.some((version) => !bytes.equals(version.bytes))) throw new WrongData(`pod ${number}`);
        return versions.length > 0;
      });
      if (number === DELETED_POD) this.revoked.set('deleted pod', read);
      else this.assets.set(`pod ${number}`, read);
      const consent = pods.consentTo(number, clientOf('ben').id, 'reading', Date.now() * 1_000 + DAY_US);
      const grant = formatGrant(pods, policy, consent);
      const share = unlessRefused(async () => (await openShared(clientOf('ben'), grant)).versions.length > 0);
      if (number === SHARED_POD) this.assets.set('grant', share);
      if (number === REVOKED_POD) this.revoked.set('revoked grant', share);
    }
    return () => pods.withdraw(REVOKED_POD);
  }

  private async addKeys({ apiKeys }: Client): Promise<() => Promise<unknown>> {
    const limits = {
      regions: ['eu'],
      minTrust: 1,
      quotaTokens: null,
      requestsPerMinute: 6_000,
      lifetimeUs: DAY_US,
    };
    const kept = await apiKeys.create({ label: 'laptop', ...limits });
    const stolen = await apiKeys.create({ label: 'stolen', ...limits });
    const probeOf =
      (token: string): Probe =>
      async () =>
        (await embedWithKey(this.victim, token, MODEL)) === 200;
    this.assets.set('API key', probeOf(kept.token));
    this.revoked.set('revoked API key', probeOf(stolen.token));
    return () => apiKeys.revoke(stolen.grant);
  }

  private async addAccount(ann: Client): Promise<void> {
    for (const model of Object.keys(SOURCES))
      this.assets.set(
        `model ${model}`,
        unlessRefused(async () => {
          const answer = await ann.ask({ model, text: 'the river', regions: ['eu'], deadlineMs: 1_000 });
          return answer.model === model;
        }),
      );
    // A probe that never succeeds could not detect an undone revocation.
    for (const [name, probe] of [...this.assets, ...this.revoked]) await eventually(name, probe, WAIT_MS);
    for (const amount of ['10EUR', '20EUR']) await this.asOperator('ledger', 'pay', ann.id, amount);
    await this.settle();
    const account = new AccountClient(ann.pods.identity, [this.victim.url]);
    for (const field of ['payments', 'receipts'] as const) {
      const list = async () => (await account.read('/v1/receipts'))[field] as unknown[];
      await eventually(field, async () => (await list()).length >= 2);
      const before = await list();
      this.assets.set(
        field,
        unlessRefused(async () => {
          const now = await list();
          return before.every((one) => now.some((other) => isDeepStrictEqual(one, other)));
        }),
      );
    }
  }

  private async backUp(name: string): Promise<void> {
    await this.settle();
    const { code, output } = await this.run(
      'backup',
      this.victim.folder,
      join(this.backups, name),
      '--pod-keys',
      join(this.backups, 'paris.keys'),
    );
    if (code !== 0) throw new Error(output);
  }

  private asOperator(...words: string[]): Promise<Ran> {
    const options = [...this.victim.gateway, '--key', this.hosts.key('town-1')];
    return eventually(words.join(' '), () => must(...words, ...options), WAIT_MS);
  }
}

class WrongData extends Error {
  override readonly name = 'WrongData';
}

function unlessRefused(probe: Probe): Probe {
  return () =>
    probe().catch((error: unknown) => {
      if (error instanceof GatewayRefused) return false;
      throw error;
    });
}
