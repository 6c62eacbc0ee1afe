/** A cluster of `node start` processes with a tariff, a scripted model server and members with API keys. */
import { appendFileSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { readIdentity } from '../../../live/base/identity.ts';
import { connect } from '../../../live/client/client.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { eventually, Hosts, must, type Host } from '../hosts.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';

export const CHAT = 'test/chat';
export const EMBED = 'test/embed';
const KEY_TERMS = {
  label: 'test',
  regions: ['eu'],
  minTrust: 3,
  quotaTokens: null,
  requestsPerMinute: 6_000,
  lifetimeUs: 3.6e9,
};

export interface Member {
  /** Posts to an OpenAI route. A buffer is sent as it is. */
  post(path: string, body: object, signal?: AbortSignal): Promise<{ status: number; text: string }>;
  /** Like `post`, but leaves the reading of the response to the caller. */
  open(path: string, body: object): Promise<IncomingMessage>;
  /** Returns the prompt tokens of each of the member's usage records. */
  billedTokens(): Promise<number[]>;
}

/** Call `close` even if `form` fails. */
export class BilledCluster {
  gateway!: Host;
  /** The node that runs the models. */
  worker!: Host;
  upstream!: ScriptedServer;
  private readonly hosts = new Hosts();
  private operator: string[] = [];
  private agent: Agent | undefined;

  /** @param hasWorker whether a second node runs the models, instead of the gateway itself */
  async form(hasWorker: boolean): Promise<void> {
    this.upstream = await ScriptedServer.start();
    this.gateway = await this.hosts.init('front', hasWorker ? 'gateway,index' : 'gateway,index,compute');
    const nodes = [this.gateway, ...(hasWorker ? [await this.hosts.init('worker', 'compute')] : [])];
    this.worker = nodes.at(-1)!;
    const { url } = this.upstream;
    const upstreams = [
      { model: CHAT, url },
      { model: EMBED, url, type: 'embedding' },
    ];
    appendFileSync(join(this.worker.folder, 'node.yaml'), `\nupstreams: ${JSON.stringify(upstreams)}\n`);
    const { keys } = await this.hosts.form('town', nodes);
    this.gateway.trust();
    this.operator = [...this.gateway.gateway, '--key', keys[0]!];
    this.agent = new Agent({ keepAlive: true, ca: readFileSync(this.gateway.ca) });
    const tariff = ['--fixed', '1EUR', '--block', '1EUR'];
    await eventually('a tariff', () => must('ledger', 'tariff', ...tariff, ...this.operator));
  }

  /** Opens an account, and waits until a chat with its key has been answered. */
  async addMember(name: string): Promise<Member> {
    const key = this.hosts.key(name);
    await must('ledger', 'subscribe', readIdentity(key).id, ...this.operator);
    const client = await connect({ gateway: this.gateway.url, key, ca: readFileSync(this.gateway.ca) });
    const { token } = await eventually('an API key', () => client.apiKeys.create(KEY_TERMS));
    const member: Member = {
      post: async (path, body, signal) => {
        const response = await this.open(token, path, body, signal);
        return { status: response.statusCode!, text: await text(response) };
      },
      open: (path, body) => this.open(token, path, body),
      billedTokens: () => this.readReceipts(key),
    };
    const chat = { model: CHAT, messages: [{ role: 'user', content: 'Ready?' }] };
    await eventually('an answer', async () => (await member.post('chat/completions', chat)).status === 200);
    return member;
  }

  async close(): Promise<void> {
    this.agent?.destroy();
    await this.upstream?.stop();
    await this.hosts.close();
  }

  private open(token: string, path: string, body: object, signal?: AbortSignal): Promise<IncomingMessage> {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const options = { method: 'POST', agent: this.agent, headers, signal };
    return new Promise((resolve, reject) => {
      request(`${this.gateway.url}/openai/v1/${path}`, options, resolve)
        .on('error', reject)
        .end(Buffer.isBuffer(body) ? body : JSON.stringify(body));
    });
  }

  private async readReceipts(key: string): Promise<number[]> {
    const calls = new GatewayCalls(readIdentity(key), [this.gateway.url]);
    const page = await calls.ask({ method: 'GET', path: '/v1/receipts', patienceMs: 5_000 });
    const { receipts } = JSON.parse(Buffer.from(page).toString()) as {
      receipts: { contextTokens: number }[];
    };
    return receipts.map(({ contextTokens }) => contextTokens);
  }
}
