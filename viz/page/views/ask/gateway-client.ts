/** Sends prompts to a gateway's `POST /v1/ask`. The dashboard has no other way to run a request. */
import type { AskTargets } from '../../../data/ask-targets.ts';

export interface Question {
  readonly model: string;
  readonly text: string;
  readonly maxTokens: number;
  /** Without regions, the gateway applies its default or that of the API key. */
  readonly regions?: readonly string[];
}

/** The last line of a reply: an answer or a refusal. */
export interface Outcome {
  readonly requestId?: string;
  readonly code?: string;
  readonly detail?: string;
  readonly answer?: {
    readonly text?: string;
    readonly embedding?: readonly number[];
    readonly finishReason?: string;
  };
  readonly servedBy?: string;
  readonly region?: string;
  readonly tokens?: { readonly context: number; readonly generated: number };
  readonly timings?: { readonly totalMs: number };
  /** Present if the request is billed. */
  readonly receipt?: { readonly subscriber: string };
}

/** Returns null if this server relays no prompts. */
export async function readTargets(): Promise<AskTargets | null> {
  const response = await fetch('ask/targets').catch(() => null);
  return response?.ok === true ? ((await response.json()) as AskTargets) : null;
}

/** Returns the id under which the dashboard lists a request that was sent to `url`, or null if it is unknown. */
export async function findTraceId(
  { hidesIds, gateways }: AskTargets,
  url: string,
  requestId: string,
): Promise<string | null> {
  // An id is GATEWAY/BOOT/NUMBER. Under `node start`, a gateway leaves its cluster out of its name.
  if (!hidesIds)
    return [gateways.find((one) => one.url === url)!.name, ...requestId.split('/').slice(-2)].join('/');
  const response = await fetch(`ask/trace?${new URLSearchParams({ request: requestId }).toString()}`);
  return response.ok ? ((await response.json()) as { id: string }).id : null;
}

/** Sends a question, passes on the pieces of its answer, and returns the outcome. Aborting cancels the request. */
export async function ask(
  url: string,
  question: Question,
  key: string,
  onPiece: (text: string) => void,
  signal: AbortSignal,
): Promise<Outcome> {
  const response = await fetch(url, {
    method: 'POST',
    headers: {
      'Content-Type': 'application/json',
      ...(key === '' ? {} : { Authorization: `Bearer ${key}` }),
    },
    body: JSON.stringify({ ...question, stream: true }),
    cache: 'no-store',
    signal,
  });
  if (response.headers.get('Content-Type')?.includes('json') !== true)
    throw new Error(`the server responded with status ${response.status}`);
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { done, value = '\n' } = await reader.read();
    const lines = (rest + value).split('\n');
    rest = lines.pop()!;
    for (const line of lines.filter((one) => one !== '')) {
      const parsed = JSON.parse(line) as Outcome & { readonly piece?: string; readonly error?: string };
      if (parsed.piece !== undefined) onPiece(parsed.piece);
      else if (parsed.error !== undefined) throw new Error(parsed.error);
      else return parsed;
    }
    if (done) throw new Error('the connection closed before the answer was complete');
  }
}
