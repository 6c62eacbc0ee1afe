/** A member who starts a streamed chat at a fixed interval, and never retries. */
import { setTimeout as sleep } from 'node:timers/promises';
import { exchange } from '../../../live/base/http-client.ts';

export const CHAT_INTERVAL_MS = 700;
const BODY = JSON.stringify({
  model: 'town/chat',
  messages: [{ role: 'user', content: 'Tell me a long story.' }],
  max_tokens: 8,
  temperature: 0,
  stream: true,
});

export interface Chat {
  /** Wall-clock time. */
  readonly startedMs: number;
  readonly firstTokenMs: number | null;
  readonly error: string | null;
}

export async function chat(url: string, apiKey: string): Promise<Chat> {
  const startedMs = Date.now();
  const headers = { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json' };
  let firstTokenMs: number | null = null;
  let text = '';
  const onData = (data: Uint8Array): void => {
    text += Buffer.from(data).toString();
    if (/"content":"[^"]/.test(text)) firstTokenMs ??= Date.now() - startedMs;
  };
  try {
    const request = { method: 'POST', headers, body: BODY };
    const { status, bytes } = await exchange(`${url}/openai/v1/chat/completions`, request, {
      silentMs: 60_000,
      onData,
    });
    const isComplete = firstTokenMs !== null && /"finish_reason":"\w+"[^]*\[DONE\]/.test(text);
    const error = isComplete ? null : `${status} ${Buffer.from(bytes).toString().slice(-400)}`;
    return { startedMs, firstTokenMs, error };
  } catch (error) {
    return { startedMs, firstTokenMs, error: (error as Error).message };
  }
}

/** Chats until `work` has ended, and then waits for the open chats. */
export async function chatDuring(work: Promise<unknown>, url: string, apiKey: string): Promise<Chat[]> {
  const ended = work.then(() => true);
  const chats: Promise<Chat>[] = [];
  do chats.push(chat(url, apiKey));
  while (!(await Promise.race([ended, sleep(CHAT_INTERVAL_MS, false)])));
  return Promise.all(chats);
}

export function errorsOf(chats: readonly Chat[]): string[] {
  return chats.flatMap(({ error, startedMs }) =>
    error === null ? [] : `${new Date(startedMs).toISOString()} ${error}`,
  );
}
