/** A client for an OpenAI-compatible API on this machine. It also measures the CPU time of the processes behind the API. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { Agent, request, type IncomingMessage } from 'node:http';
import { Agent as TlsAgent, request as tlsRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cost } from './rounds.ts';

const START_MS = 180_000;
/** Linux reports CPU time in ticks of 1/100 s. */
const TICK_MS = 10;

export class Endpoint {
  private readonly url: string;
  private readonly pids: readonly number[];
  private readonly headers: Record<string, string>;
  private readonly agent: Agent;

  /** @param ca the server's certificate, for HTTPS */
  constructor(url: string, pids: readonly number[], apiKey = 'unused', ca?: string) {
    const options = { keepAlive: true, timeout: 2_000 };
    this.agent = ca === undefined ? new Agent(options) : new TlsAgent({ ...options, ca });
    this.url = url;
    this.headers = { 'content-type': 'application/json', authorization: `Bearer ${apiKey}` };
    this.pids = pids;
  }

  /** Returns the response's body. Throws unless the request succeeded. */
  async post(path: string, body: object): Promise<string> {
    const options = { method: 'POST', agent: this.agent, headers: this.headers };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      (this.agent instanceof TlsAgent ? tlsRequest : request)(this.url + path, options, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
    const answer = await text(response);
    if (response.statusCode !== 200 || /^data: ?\{"error"/m.test(answer))
      throw new Error(`${this.url}${path} returned ${response.statusCode}: ${answer.slice(-400)}`);
    return answer;
  }

  /** Repeats a request until the server has started and answers it. */
  async postWhenReady(path: string, body: object): Promise<string> {
    for (const endMs = performance.now() + START_MS; ; await sleep(250)) {
      try {
        return await this.post(path, body);
      } catch (error) {
        if (performance.now() > endMs || !this.pids.every(isRunning)) throw error;
      }
    }
  }

  /** Sends all bodies, `clients` at a time. Returns the total cost and the responses, in the order of the bodies. */
  async load(
    path: string,
    bodies: readonly object[],
    clients: number,
  ): Promise<Cost & { answers: string[] }> {
    const answers: string[] = [];
    const queue = bodies.entries();
    const startCpuMs = cpuMsOf(this.pids);
    const startMs = performance.now();
    const client = async (): Promise<void> => {
      for (const [i, body] of queue) answers[i] = await this.post(path, body);
    };
    await Promise.all(Array.from({ length: clients }, client));
    return { wallMs: performance.now() - startMs, cpuMs: cpuMsOf(this.pids) - startCpuMs, answers };
  }

  close(): void {
    this.agent.destroy();
  }
}

export interface ChatAnswer {
  readonly text: string;
  /** Undefined if the response has no usage. */
  readonly tokens: number | undefined;
}

/** Reads a chat completion, streamed or not. */
export function readChat(body: string): ChatAnswer {
  type Part = { content?: string | null };
  type Chunk = { choices: { delta?: Part; message?: Part }[]; usage?: { completion_tokens: number } | null };
  const texts = body.startsWith('{')
    ? [body]
    : [...body.matchAll(/^data: (\{.*)$/gm)].map(([, json]) => json);
  const chunks = texts.map((json) => JSON.parse(json) as Chunk);
  return {
    text: chunks.map(({ choices: [choice] }) => (choice?.delta ?? choice?.message)?.content ?? '').join(''),
    tokens: chunks.findLast(({ usage }) => usage)?.usage?.completion_tokens,
  };
}

export const CAN_MEASURE_CPU = existsSync('/proc/self/stat');

/** Returns the user and system time of the processes and their descendants, or NaN on systems without /proc. */
export function cpuMsOf(pids: readonly number[]): number {
  if (!CAN_MEASURE_CPU) return NaN;
  const processes = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap(readStat);
  const family = new Set(pids);
  let ticks = 0;
  // The loop also visits the children that it adds.
  for (const member of family)
    for (const one of processes) {
      if (one.pid === member) ticks += one.ticks;
      if (one.parent === member) family.add(one.pid);
    }
  return ticks * TICK_MS;
}

function readStat(pid: string): { pid: number; parent: number; ticks: number }[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .map(Number);
    return [{ pid: Number(pid), parent: fields[1], ticks: fields[11] + fields[12] }];
  } catch {
    // The process has just exited.
    return [];
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
