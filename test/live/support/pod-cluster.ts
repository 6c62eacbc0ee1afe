/** A cluster of `node start` processes that store pods and answer chat requests, for tests and benchmarks of large pods. */
import { createCipheriv } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { ByteSource } from '../../../live/base/byte-source.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { connect, type Client } from '../../../live/client/client.ts';
import { callAdmin } from '../../../live/folder/admin-socket.ts';
import type { NodeReport } from '../../../live/host/node-report.ts';
import { stopVerdictOf } from '../../../live/host/stop-verdict.ts';
import { admit, DEFAULT_PERIODS, eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';
import { answer, ScriptedServer } from '../upstream/scripted-server.ts';

const MODEL = 'test/chat';
const WORDS = ['Rivers ', 'run ', 'down', 'hill.'];
const BLOCK_BYTES = 16;

/** Returns pseudo-random bytes that depend only on the seed. Any range can be generated without the rest. */
export function seededBytes(seed: number, size: number): ByteSource {
  const key = Buffer.alloc(BLOCK_BYTES);
  key.writeDoubleBE(seed);
  const read = (start: number, end: number): Promise<Uint8Array> => {
    const counter = Buffer.alloc(BLOCK_BYTES);
    const skipped = start % BLOCK_BYTES;
    counter.writeUInt32BE(Math.floor(start / BLOCK_BYTES), BLOCK_BYTES - 4);
    const bytes = createCipheriv('aes-128-ctr', key, counter).update(Buffer.alloc(end - start + skipped));
    // Yield as a file would, or hashing a large source would block the scripted model in this process.
    return setImmediate(bytes.subarray(skipped));
  };
  return { size, read };
}

/** Returns a running node's current and peak resident memory. It needs Linux. */
export function memoryOf(host: Host): { residentMb: number; peakMb: number } {
  const status = readFileSync(`/proc/${host.process!.pid}/status`, 'utf8');
  const read = (name: string): number =>
    Math.round((Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)?.[1] ?? 0) * 1_024) / 1e6);
  return { residentMb: read('VmRSS'), peakMb: read('VmHWM') };
}

export function reportOf(host: Host): Promise<NodeReport> {
  return callAdmin<NodeReport>(host.folder, 'GET', '/status');
}

interface Plan {
  /** The space that each host offers. */
  readonly storageBytes: number;
  /** Protocol parameters other than the defaults. */
  readonly set?: readonly string[];
  /** The time that the scripted model takes for its first token. */
  readonly firstTokenMs?: number;
}

/** Every node is a gateway, an index, a pod host and a compute node. Call `close` even if `form` fails. */
export class PodCluster {
  readonly hosts = new Hosts();
  readonly key = this.hosts.key('user');
  /** The members, without those that have left. */
  nodes: Host[] = [];
  private readonly plan: Plan;
  private upstream: ScriptedServer | null = null;
  private cluster: Cluster | null = null;

  constructor(plan: Plan) {
    this.plan = plan;
  }

  async form(names: readonly string[]): Promise<void> {
    const { firstTokenMs = 0, set = [] } = this.plan;
    const script = answer(...WORDS);
    this.upstream = await ScriptedServer.start((response, request) =>
      setTimeout(() => script(response, request), firstTokenMs),
    );
    for (const name of names) this.nodes.push(await this.init(name));
    this.cluster = await this.hosts.form('town', this.nodes, { set: [...DEFAULT_PERIODS, ...set] });
    const operator = [...this.nodes[0]!.gateway, '--key', this.cluster.keys[0]!];
    await eventually('an account', () => must('ledger', 'subscribe', readIdentity(this.key).id, ...operator));
    await this.settle();
  }

  async add(name: string): Promise<Host> {
    const host = await this.init(name);
    await admit(this.cluster!, host);
    this.nodes.push(host);
    return host;
  }

  /** Returns a client that prefers the gateway with this index. */
  connect(first = 0): Promise<Client> {
    const nodes = [...this.nodes.slice(first), ...this.nodes.slice(0, first)];
    const ca = nodes.map((node) => readFileSync(node.ca, 'utf8')).join('\n');
    return eventually('a gateway', () =>
      connect({ gateway: nodes.map(({ url }) => url), key: this.key, ca }),
    );
  }

  /** Waits until every node may be stopped and has no damaged or keyless replica. `onWait` gets what is missing. */
  async settle(withinMs = 120_000, onWait = (_state: string): void => undefined): Promise<void> {
    for (const endMs = Date.now() + withinMs; ; await sleep(500)) {
      const state = (await Promise.all(this.nodes.map(describeUnsettled))).filter((one) => one !== '');
      if (state.length === 0) return;
      if (Date.now() > endMs) throw new Error(`the hosts have not settled: ${state.join(' ')}`);
      onWait(state.join(' '));
    }
  }

  async close(): Promise<void> {
    await this.stopUpstream();
    await this.hosts.close();
  }

  async stopUpstream(): Promise<void> {
    await this.upstream?.stop();
  }

  private async init(name: string): Promise<Host> {
    const size = `${Math.ceil(this.plan.storageBytes / 1e6)}MB`;
    const host = await this.hosts.init(name, 'gateway,index,compute,pod-host', '--pod-storage', size);
    const upstreams = `\nupstreams:\n  - model: ${MODEL}\n    url: ${this.upstream!.url}\n`;
    appendFileSync(join(host.folder, 'node.yaml'), upstreams);
    return host;
  }
}

async function describeUnsettled(host: Host): Promise<string> {
  const report = await reportOf(host).catch(() => null);
  if (!report?.pods || report.readiness?.isReady !== true) return `${host.name} is not ready.`;
  const { damaged, keyless } = report.pods;
  const reasons = stopVerdictOf(report)!.reasons.map(({ message }) => message);
  if (damaged + keyless > 0) reasons.push(`${damaged} damaged, ${keyless} without a key.`);
  return reasons.length === 0 ? '' : `${host.name}: ${reasons.join(' ')}`;
}

/** Sends one streamed chat request after another, through each client in turn. */
export class Chat {
  /** The time to the first token of each correct answer. */
  readonly firstTokenMs: number[] = [];
  readonly failures: string[] = [];
  readonly wrongAnswers: string[] = [];
  clients: readonly Client[];
  private isStopped = false;
  private readonly loop: Promise<void>;

  constructor(clients: readonly Client[], pauseMs: number) {
    this.clients = clients;
    this.loop = this.run(pauseMs);
  }

  async stop(): Promise<this> {
    this.isStopped = true;
    await this.loop;
    return this;
  }

  private async run(pauseMs: number): Promise<void> {
    for (let n = 0; !this.isStopped; await sleep(pauseMs))
      await this.ask(this.clients[n++ % this.clients.length]!, n).catch(({ message }: Error) =>
        this.failures.push(message),
      );
  }

  private async ask(client: Client, n: number): Promise<void> {
    const startMs = performance.now();
    let text = '';
    let firstMs = Infinity;
    const question = {
      model: MODEL,
      text: `Question ${n}`,
      regions: ['eu'],
      maxTokens: 20,
      deadlineMs: 10_000,
    };
    await client.ask(question, (piece) => {
      firstMs = Math.min(firstMs, performance.now() - startMs);
      text += piece;
    });
    if (text === WORDS.join('')) this.firstTokenMs.push(firstMs);
    else this.wrongAnswers.push(text);
  }
}
