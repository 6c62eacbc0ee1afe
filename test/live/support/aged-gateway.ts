/** A one-node cluster whose folder has a year of billing history in stored format 3, as Watershed 0.2.0 wrote it. */
import { hash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { billsOf } from '../../../core/economy/billing/bill.ts';
import { monthOf, startOfMonth } from '../../../core/economy/billing/calendar.ts';
import {
  ledgerDocumentShape,
  useShape,
  type LedgerDocument,
  type UsageRecord,
} from '../../../core/economy/ledger/documents.ts';
import { nameOf, nameOfDocument } from '../../../core/economy/ledger/names.ts';
import { collectRecords } from '../../../core/economy/ledger/records.ts';
import { writeDocument } from '../../../core/kernel/document-codec.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { LiveIds, readIdentity, signHash, type Identity } from '../../../live/base/identity.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { blocksOf, documentOf, subscriptionOf, tariffOf } from '../../core/economy/fixtures.ts';
import { DEFAULT_PERIODS, type Host, type Hosts } from '../hosts.ts';

const MODEL = 'test/embed-v1';

interface Plan {
  /** Half of the records are in the current month, and the rest in the twelve months before it. */
  readonly records: number;
  readonly accounts: number;
  /** Signing is slow, so only this many accounts get valid signatures. A node does not verify its own disk. */
  readonly signedAccounts: number;
}

export class AgedGateway {
  readonly host: Host;
  readonly users: Identity[];
  private readonly plan: Plan;
  private readonly operator: Identity;
  private readonly key: Identity;
  private readonly ids = new LiveIds([]);
  private readonly documents: LedgerDocument[] = [];
  private readonly nowUs = Date.now() * 1_000;
  private readonly month = monthOf(DEFAULT_PARAMETERS, this.nowUs);

  /** The node is stopped on return. The key folder of account `i` is `hosts.key('user-i')`. */
  static async create(hosts: Hosts, name: string, plan: Plan): Promise<AgedGateway> {
    const host = await hosts.init(name, 'gateway,index,compute', '--model', `${MODEL}=built-in`);
    const { keys } = await hosts.form(name, [host], { set: DEFAULT_PERIODS });
    host.trust();
    const gateway = new AgedGateway(hosts, host, readIdentity(keys[0]!), plan);
    const { genesis } = await gateway.read<{ genesis: string }>('/v1/ledger');
    await host.stop();
    gateway.writeHistory(genesis);
    return gateway;
  }

  private constructor(hosts: Hosts, host: Host, operator: Identity, plan: Plan) {
    [this.host, this.operator, this.plan, this.key] = [host, operator, plan, readIdentity(host.folder)];
    this.users = Array.from({ length: plan.accounts }, (_, i) => readIdentity(hosts.key(`user-${i}`)));
  }

  path(name: string): string {
    return join(this.host.folder, name);
  }

  /** Identifies the contents of the files that Watershed 0.2.0 needs. */
  hashOldFiles(): string {
    return ['records.log', 'boot-count.json']
      .map((name) => hash('sha1', readFileSync(this.path(name))))
      .join();
  }

  /** Starts the node, and waits until it is ready. */
  async start(): Promise<void> {
    const url = `http://127.0.0.1:${this.host.start().ports.metrics}/readyz`;
    await this.waitFor(() =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  }

  /** Starts the node, and kills it once the migration has written a tenth of the log's size. */
  async killMidway(): Promise<void> {
    const draft = this.path('usage.mdb.new');
    const { size } = statSync(this.path('records.log'));
    this.host.start();
    await this.waitFor(() => existsSync(draft) && statSync(draft).size > size / 10);
    await this.host.stop('SIGKILL');
  }

  /** Starts the node with a file size limit that the migration reaches, and returns its exit code. */
  async fillDiskMidway(): Promise<number | null> {
    const blocks = Math.floor(statSync(this.path('records.log')).size / 4_096);
    this.host.launcher = ['sh', '-c', `ulimit -f ${blocks}; exec "$@"`, 'sh'];
    const [code] = (await once(this.host.start().process!, 'close')) as [number | null];
    this.host.launcher = [];
    return code;
  }

  /** Sends a billed request. */
  async ask(account: number): Promise<void> {
    const body = Buffer.from(JSON.stringify({ model: MODEL, text: 'the river' }));
    const call = { method: 'POST', path: '/v1/ask', body, key: randomUUID(), patienceMs: 30_000 } as const;
    const answer = await new GatewayCalls(this.users[account]!, [this.host.url]).ask({
      ...call,
      isRefusalCached: true,
    });
    if (!Buffer.from(answer).includes('"receipt"')) throw new Error('the answer has no receipt');
  }

  /** Reads a route as the operator. */
  async read<T>(path: string): Promise<T> {
    const calls = new GatewayCalls(this.operator, [this.host.url]);
    return JSON.parse(
      Buffer.from(await calls.ask({ method: 'GET', path, patienceMs: 60_000, waitMs: 60_000 })).toString(),
    ) as T;
  }

  /** Compares each monthly bill of the running node with one that is computed from the history, record by record. */
  async compareBills(): Promise<{ equalBills: number; wrongBills: number }> {
    type Ledger = { bills: { about: string; entries: { micros: number }[] }[] };
    const reported = new Map(
      (await this.read<Ledger>('/v1/ledger')).bills.map((one) => [one.about, one.entries[0]!.micros]),
    );
    const counts = { equalBills: 0, wrongBills: 0 };
    this.users.forEach(({ id }, account) => {
      const uses: UsageRecord[] = [];
      for (let i = account; i < this.plan.records; i += this.plan.accounts) uses.push(this.useAt(i));
      const records = collectRecords(this.ids, this.documents, uses);
      for (const { month, micros } of billsOf(records, DEFAULT_PARAMETERS, this.ids.peerOf(id), this.nowUs)!)
        counts[reported.get(`bill ${id} ${month}`) === micros ? 'equalBills' : 'wrongBills']++;
    });
    return counts;
  }

  private async waitFor(isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (const child = this.host.process!; !(await isDone()); await sleep(20))
      if ((child.exitCode ?? child.signalCode) !== null)
        throw new Error(`the node stopped: ${this.host.log.slice(-1_000)}`);
  }

  private useAt(i: number): UsageRecord {
    const { ids, plan, key, month, nowUs } = this;
    const marksUs = [
      startOfMonth(DEFAULT_PARAMETERS, month - 12),
      startOfMonth(DEFAULT_PARAMETERS, month),
      nowUs,
    ];
    const position = (2 * i) / plan.records;
    const [fromUs, untilUs] = marksUs.slice(Math.floor(position)) as [number, number];
    const id = hash('sha256', String(i));
    return {
      id,
      subscriber: ids.peerOf(this.users[i % plan.accounts]!.id),
      wallUs: fromUs + Math.floor((position % 1) * (untilUs - fromUs)),
      contextTokens: 1 + (i % 997),
      generatedTokens: i % 89,
      cluster: this.host.name,
      gateway: ids.peerOf(key.id),
      signature: `${id.padEnd(88, id)}.${key.publicKey}`,
      mibHours: null,
    };
  }

  private writeHistory(genesis: string): void {
    const { ids, plan, operator, documents } = this;
    const path = this.path('records.log');
    const log = new RecordLog(path, ids);
    const writeOf = <T>(feature: string, key: string, shape: Shape<T>, value: T): DiskWrite[] => [
      {
        key: `${feature}/${key}`,
        record: recordOf({ feature: { feature, document: writeDocument(ids, shape, value) } }),
      },
    ];
    const signed = <T>(terms: T, name: string): T => ({
      ...terms,
      signatures: [{ operator: ids.peerOf(operator.id), signature: signHash(operator, name) }],
    });
    const common = { genesis, fromWallUs: startOfMonth(DEFAULT_PARAMETERS, this.month - 12) };
    const tariff = tariffOf({ ...common, blocks: blocksOf([100_000, 1_234], [0, 4_321]) });
    documents.push(documentOf({ tariff: signed(tariff, nameOf(ids, 'tariff', tariff)) }));
    for (const { id } of this.users) {
      const terms = subscriptionOf(ids.peerOf(id), { ...common, prepaidTokens: 5_000 });
      documents.push(documentOf({ subscription: signed(terms, nameOf(ids, 'subscription', terms)) }));
    }
    const lines = documents.map((one) =>
      log.lineOf(writeOf('ledger', nameOfDocument(ids, one), ledgerDocumentShape, one)),
    );
    for (let i = 0; i < plan.records; i++) {
      let use = this.useAt(i);
      if (i % plan.accounts < plan.signedAccounts)
        use = { ...use, signature: signHash(this.key, nameOf(ids, 'use', use)) };
      if (i % 1_000 === 0) {
        // A real log also has superseded and deleted records.
        lines.push(log.lineOf(writeOf('usage', use.id, useShape, { ...use, contextTokens: 9_999 })));
        lines.push(log.lineOf(writeOf('usage', `gone-${i}`, useShape, { ...use, id: `gone-${i}` })));
        lines.push(log.lineOf([{ key: `usage/gone-${i}`, record: null }]));
        appendFileSync(path, lines.splice(0).join(''));
      }
      lines.push(log.lineOf(writeOf('usage', use.id, useShape, use)));
    }
    appendFileSync(path, lines.join(''));
    writeFileSync(path, 'watershed records 3', { flag: 'r+' });
    const boots = JSON.parse(readFileSync(this.path('boot-count.json'), 'utf8')) as object;
    writeFileSync(this.path('boot-count.json'), JSON.stringify({ ...boots, format: 3, version: '0.2.0' }));
  }
}
