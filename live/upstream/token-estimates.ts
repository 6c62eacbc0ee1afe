/** Estimates of a prompt's length, for the times when the server has not counted it. */
import { isInlineImage } from '../inference/task.ts';
import type { GenerateTask } from './openai-dialect.ts';

/** English prose has about 4 bytes per token, so a bill usually favours the client. */
const BILLED_BYTES_PER_TOKEN = 5;

/** Returns the parts of a task that become its prompt. */
export function promptOf(task: GenerateTask): unknown {
  return task.kind === 'chat' ? [task.messages, task.upstream.tools] : task.prompt;
}

/** Estimates the tokens of a prompt that ended before the server reported its count. */
export function estimateTokens(prompt: unknown, most = Infinity): number {
  return Math.min(most, Math.ceil(textBytes(prompt) / BILLED_BYTES_PER_TOKEN));
}

export function textBytes(value: unknown): number {
  let bytes = 0;
  // The loop also visits the values that it appends. Recursion could overflow the stack on a deeply nested tool schema.
  const values = [value];
  for (const one of values) {
    if (typeof one === 'string') bytes += isInlineImage(one as unknown) ? 0 : Buffer.byteLength(one);
    else if (typeof one === 'object' && one !== null)
      for (const inner of Object.values(one)) values.push(inner);
  }
  return bytes;
}
