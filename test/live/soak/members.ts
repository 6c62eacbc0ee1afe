/** Members who chat without a break and record what they are told, and the model server that answers them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { exchange } from '../../../live/base/http-client.ts';
import { eventually } from '../hosts.ts';
import type { Json } from '../support/pilot.ts';
import { delta, events, usage, type Script } from '../upstream/scripted-server.ts';

export const MODEL = 'lab/chat';
const PIECE_MS = 150;
const PAUSE_AFTER_ERROR_MS = 500;
/** Token counts have four digits. The stride shares no factor with their number, so no count repeats. */
const TOKENS = { least: 1_000, choices: 9_000, stride: 2_731 };

export interface Member {
  /** The key folder. */
  readonly folder: string;
  readonly apiKey: string;
}

/** Times are by the wall clock. */
export interface Chat {
  readonly member: Member;
  /** Prompt and answer together. No two chats have the same count, so it identifies the chat in a bill. */
  readonly tokens: number;
  readonly isStreamed: boolean;
  readonly startedMs: number;
  readonly firstPieceMs: number | null;
  readonly endedMs: number;
  /** Null if the member received the whole answer and its token count. */
  readonly error: string | null;
}

function piecesOf(tokens: number): string[] {
  return Array.from({ length: 1 + (tokens % 7) }, (_, i) => `${tokens}.${i} `);
}

/** The model's script. The prompt is the token count to report, and an answer takes up to a second. */
export const answerSlowly: Script = async (response, { body }) => {
  const tokens = Number(body['messages'][0].content);
  for (const content of piecesOf(tokens)) {
    response.write(events(delta({ content })));
    await sleep(PIECE_MS);
  }
  const promptTokens = Math.floor(tokens / 3);
  response.end(events(delta({}, 'stop'), usage(promptTokens, tokens - promptTokens), '[DONE]'));
};

/** Every member has two clients, of which one streams. A client never retries. */
export class ChatLoad {
  /** The chats that have ended. */
  readonly chats: Chat[] = [];
  private readonly clients: Promise<void>[];
  private started = 0;
  private isStopping = false;

  constructor(url: string, members: readonly Member[]) {
    this.clients = members.flatMap((member) =>
      [true, false].map((isStreamed) => this.runClient(url, member, isStreamed)),
    );
  }

  /** Waits until `count` chats that start after this call have been answered. */
  async untilAnswered(count: number): Promise<void> {
    const sinceMs = Date.now();
    const check = (): void => {
      const recent = this.chats.filter(({ startedMs }) => startedMs >= sinceMs);
      if (recent.filter(({ error }) => error === null).length < count)
        throw new Error(`the last error was ${recent.findLast(({ error }) => error !== null)?.error}`);
    };
    await eventually(`${count} answers`, check, 90_000);
  }

  /** Lets the open chats end. */
  async stop(): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.clients);
  }

  private async runClient(url: string, member: Member, isStreamed: boolean): Promise<void> {
    while (!this.isStopping && this.started < TOKENS.choices) {
      const tokens = TOKENS.least + ((this.started++ * TOKENS.stride) % TOKENS.choices);
      const ended = await chat(url, member, tokens, isStreamed);
      this.chats.push(ended);
      if (ended.error !== null) await sleep(PAUSE_AFTER_ERROR_MS);
    }
  }
}

async function chat(url: string, member: Member, tokens: number, isStreamed: boolean): Promise<Chat> {
  const request = {
    method: 'POST',
    headers: { authorization: `Bearer ${member.apiKey}`, 'content-type': 'application/json' },
    body: JSON.stringify({
      model: MODEL,
      messages: [{ role: 'user', content: `${tokens}` }],
      max_tokens: 10_000,
      ...(isStreamed && { stream: true, stream_options: { include_usage: true } }),
    }),
  };
  const startedMs = Date.now();
  let firstPieceMs: number | null = null;
  const onData = (data: Uint8Array): void => {
    if (isStreamed && /"content":"[^"]/.test(Buffer.from(data).toString())) firstPieceMs ??= Date.now();
  };
  const error = await exchange(`${url}/openai/v1/chat/completions`, request, { silentMs: 90_000, onData })
    .then(({ status, bytes }) => findError(status, Buffer.from(bytes).toString(), tokens, isStreamed))
    .catch((failure: Error) => failure.message);
  return { member, tokens, isStreamed, startedMs, firstPieceMs, endedMs: Date.now(), error };
}

/** Returns null only if the response has the model's whole text and token count. */
function findError(status: number, body: string, tokens: number, isStreamed: boolean): string | null {
  if (status !== 200) return `${status} ${body}`;
  const texts = isStreamed ? [...body.matchAll(/^data: (\{.*)$/gm)].map(([, data]) => data) : [body];
  const parts = texts.map((text): Json => JSON.parse(text));
  const choices: Json[] = parts.flatMap((part) => part['choices'] ?? []);
  const text = choices.map((choice) => (choice['delta'] ?? choice['message']).content ?? '').join('');
  const isWhole = text === piecesOf(tokens).join('') && parts.at(-1)?.['usage']?.total_tokens === tokens;
  return isWhole ? null : `200 ${texts.at(-1)}`;
}

export function describeChat({ tokens, isStreamed, startedMs, endedMs, error }: Chat): string {
  const time = `at ${new Date(startedMs).toISOString()} for ${endedMs - startedMs} ms`;
  return `the ${isStreamed ? 'stream' : 'chat'} of ${tokens} tokens ${time} (${error ?? 'delivered'})`;
}
