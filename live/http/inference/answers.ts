/** Code that `/v1/ask` and the OpenAI and Anthropic routes share to deliver a model's answer. */
import type { Response } from 'express';
import { decodeAnswer, MalformedPayload } from '../../devices/payloads.ts';
import type { Output } from '../../inference/task.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { RequestOutcome } from './gateway-user.ts';

/** These headers stop caches and reverse proxies from buffering a stream. */
export const STREAM_HEADERS = { 'Cache-Control': 'no-store', 'X-Accel-Buffering': 'no' } as const;

const KEEP_ALIVE_MS = 15_000;

/** Calls `write` periodically until a stream ends, so that clients and proxies keep waiting for a slow model. */
export function keepAlive(response: Response, write: () => void): void {
  if (response.closed) return;
  const timer = setInterval(() => response.writableEnded || write(), KEEP_ALIVE_MS);
  response.once('close', () => clearInterval(timer));
}

export function maxDeadlineMsOf({ driver }: LiveNode): number {
  return Math.floor(driver.node.config.parameters.maxDeadlineUs / 1_000);
}

/** Returns a signal that is aborted if the client disconnects before the response is complete. */
export function disconnectSignal(response: Response): AbortSignal {
  const controller = new AbortController();
  if (response.closed) controller.abort();
  response.once('close', () => {
    if (!response.writableEnded) controller.abort();
  });
  return controller.signal;
}

/** Returns the model's output, or null if it failed, was evicted, or does not match the task or the streamed text. */
export function readOutput(
  live: LiveNode,
  { answer, question: { task } }: RequestOutcome,
  streamed: string,
): Output | null {
  const bytes = answer === null ? undefined : live.contents.get(answer.answer);
  if (bytes === undefined) return null;
  try {
    const { output } = decodeAnswer(bytes);
    if (output.kind === 'text')
      return task.kind !== 'embed' && output.text.startsWith(streamed) ? output : null;
    const inputs = task.kind === 'embed' ? task.inputs.length : task.kind === 'text' ? 1 : -1;
    return output.vectors.length === inputs && streamed === '' ? output : null;
  } catch (error) {
    if (error instanceof MalformedPayload) return null;
    throw error;
  }
}
