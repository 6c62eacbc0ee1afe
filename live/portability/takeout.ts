/** A takeout is a copy of everything that a cluster holds about one member. A part that fails does not stop the others. */
import { piecesOf, sourceOf } from '../base/byte-source.ts';
import type { AccountClient } from '../client/account-client.ts';
import type { BatchOptions } from '../client/file-batch.ts';
import { findDownloadGaps, listLibrary, temporaryGap, type Gap } from '../client/pod-library.ts';
import { PodLog } from '../client/pod-log.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import { PodRecords } from '../client/pod-records.ts';
import { PodTakeout, type TakeoutTarget } from './takeout-pods.ts';

export const REPORT_FILE = 'takeout.json';

const CONTENTS = `files/         Your files
versions/      Concurrent versions, and those that a legal hold keeps
pods.json      Each file's policy, consents and record of readers
account.json   Your balance and the prices
ledger.json    Ledger entries about you, such as payments and your name
usage/         Your receipts and bills
api-keys.json  Your API keys, without their secrets
agents.json    Your agents and their results
chats.json     Your chats, if you saved this copy on the member page

Parts that you have never used may be absent. Amounts named "micros" are in
millionths of the currency, and times named "wallUs" in microseconds since 1970.
A name that a disk may reject has a tag, as in "Who pays_~1a2b3c4d.txt".
pods.json has each original name beside "savedAs".
This copy is not encrypted. It does not contain your private key.`;

export interface TakeoutSource {
  readonly client: AccountClient;
  readonly owner: PodOwner;
  /** The owner's folder, which has the pods' names and the collected access receipts. */
  readonly folder: string;
  /** Reads one agent's results, which only Node can decrypt. */
  readonly readAgent: (agent: string) => Promise<unknown>;
  readonly readChats?: () => Promise<unknown>;
}

export interface TakeoutReport {
  readonly account: string;
  readonly madeAt: string;
  readonly isComplete: boolean;
  readonly files: number;
  /** Pods for which no host has contents, e.g. after an unfinished upload. */
  readonly emptyPods: number;
  readonly missing: readonly { readonly part: string; readonly reason: string }[];
  /** Files in the folder of a complete takeout that are not part of it, e.g. those deleted since an earlier attempt. */
  readonly leftOver: readonly string[];
}

export function gapsToJson(gaps: readonly Gap[]): TakeoutReport['missing'] {
  return gaps.map(({ path, error }) => ({ part: path, reason: error.message }));
}

export class Takeout {
  gaps: Gap[] = [];
  private readonly source: TakeoutSource;
  private readonly target: TakeoutTarget;
  private readonly options: BatchOptions;
  private readonly pods: PodTakeout;

  constructor(source: TakeoutSource, target: TakeoutTarget, options: BatchOptions) {
    this.source = source;
    this.target = target;
    this.options = options;
    this.pods = new PodTakeout(source.owner, new PodLog(source.folder, source.owner), target);
  }

  async saveAll(): Promise<TakeoutReport> {
    const { client, readChats } = this.source;
    if (readChats !== undefined)
      await this.attempt('chats', async () => this.saveJson('chats.json', await readChats()));
    const ledger = await this.attempt('ledger entries', () => this.saveLedger());
    // Operators and the users of `watershed live` can have pods without an account.
    if (ledger?.length !== 0) {
      await this.attempt('account', () => this.saveAnswer('account.json', client.readAccount('/v1/account')));
      await this.attempt('receipts and bills', () => this.saveUsage());
    }
    await this.attempt('API keys', () => this.saveAnswer('api-keys.json', client.read('/v1/keys')));
    await this.attempt('agents', () => this.saveAgents());
    await this.attempt('files', () => this.savePods());
    return this.saveReport(this.gaps);
  }

  async saveReport(gaps: readonly Gap[]): Promise<TakeoutReport> {
    const { owner } = this.source;
    const { entries } = this.pods;
    const report: TakeoutReport = {
      account: owner.id,
      madeAt: new Date(owner.nowMs()).toISOString(),
      isComplete: gaps.length === 0,
      files: entries.filter(({ versions }) => versions.length > 0).length,
      emptyPods: entries.filter(({ state }) => state === 'empty').length,
      missing: gapsToJson(gaps),
      leftOver: gaps.length === 0 ? this.pods.findLeftOver() : [],
    };
    const lines = [
      `Your data in Watershed, ${report.madeAt}`,
      `Account ${report.account}`,
      '',
      report.isComplete ? 'This copy is complete.' : 'This copy is INCOMPLETE:',
      ...report.missing.map(({ part, reason }) => `- ${part}: ${reason}`),
      ...report.leftOver.map((path) => `- ${path} is left over, and is not part of this copy`),
      '',
      CONTENTS,
    ];
    await this.saveJson(REPORT_FILE, report);
    await this.saveText('README.txt', lines.join('\n'));
    return report;
  }

  private async attempt<T>(part: string, act: () => Promise<T>): Promise<T | undefined> {
    try {
      this.options.signal?.throwIfAborted();
      // Each further part would wait for the same gateways again.
      const outage = this.gaps.find(({ error }) => (error as { code?: string }).code === 'UNREACHABLE');
      if (outage !== undefined) throw outage.error;
      return await act();
    } catch (error) {
      this.gaps.push({ path: part, error: error as Error });
      return undefined;
    }
  }

  private async saveLedger(): Promise<unknown[]> {
    const answer = await this.saveAnswer('ledger.json', this.source.client.read('/v1/account/entries'));
    return answer['entries'] as unknown[];
  }

  private async saveUsage(): Promise<void> {
    let from: unknown = 0;
    for (let page = 1; typeof from === 'number'; page++) {
      this.options.signal?.throwIfAborted();
      const reading = this.source.client.readAccount(`/v1/receipts?from=${from}`);
      from = (await this.saveAnswer(`usage/receipts-${page}.json`, reading))['next'];
    }
  }

  private async saveAgents(): Promise<void> {
    const { agents, silent } = await this.source.client.read('/v1/agents');
    for (const host of silent as string[]) this.gaps.push(temporaryGap('agents', `${host} does not answer`));
    const details = [];
    for (const status of agents as { agent: string }[])
      details.push(
        (await this.attempt(`agent ${status.agent}`, () => this.source.readAgent(status.agent))) ?? status,
      );
    await this.saveJson('agents.json', details);
  }

  private async savePods(): Promise<void> {
    const { owner, folder } = this.source;
    const records = new PodRecords(folder, owner);
    const library = await listLibrary(owner, records);
    const gaps = findDownloadGaps(library, records);
    this.gaps = this.gaps.concat(gaps, await this.pods.saveAll(library.pods, this.options));
    await this.saveJson('pods.json', this.pods.entries);
  }

  private async saveAnswer(
    path: string,
    reading: Promise<Record<string, unknown>>,
  ): Promise<Record<string, unknown>> {
    const answer = await reading;
    if (typeof answer['incomplete'] === 'string') this.gaps.push(temporaryGap(path, answer['incomplete']));
    await this.saveJson(path, answer);
    return answer;
  }

  private saveJson(path: string, value: unknown): Promise<void> {
    return this.saveText(path, JSON.stringify(value, null, 1));
  }

  private saveText(path: string, text: string): Promise<void> {
    return this.target.save(path, piecesOf(sourceOf(Buffer.from(`${text}\n`))));
  }
}
