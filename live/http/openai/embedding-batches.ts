/** Splits a large batch of texts into consecutive requests, because one answer holds at most 4 MiB. */
import { MAX_CONTENT_BYTES } from '../../devices/contents.ts';
import type { Output, Task } from '../../inference/task.ts';
import type { RequestOutcome } from '../inference/gateway-user.ts';

/** The vectors' size is unknown until the first answer. This many fit even with 8,192 dimensions. */
const FIRST_PART_TEXTS = 127;
const HEADER_BYTES = 4_096;

export interface Served {
  readonly ending: RequestOutcome;
  /** Null if the request failed. */
  readonly output: Output | null;
}

/** Runs any task through `ask`. Returns the joined result of all parts, or that of the first part that fails. */
export async function askInParts(task: Task, ask: (part: Task) => Promise<Served>): Promise<Served> {
  if (task.kind !== 'embed') return ask(task);
  const vectors: Float32Array[] = [];
  let contextTokens = 0;
  let count = FIRST_PART_TEXTS;
  for (;;) {
    const inputs = task.inputs.slice(vectors.length, vectors.length + count);
    const { ending, output } = await ask({ ...task, inputs });
    if (ending.answer === null || output?.kind !== 'embeddings') return { ending, output: null };
    vectors.push(...output.vectors);
    contextTokens += ending.answer.contextTokens;
    if (vectors.length === task.inputs.length)
      return {
        ending: { ...ending, answer: { ...ending.answer, contextTokens } },
        output: { ...output, vectors },
      };
    count = Math.max(1, Math.floor((MAX_CONTENT_BYTES - HEADER_BYTES) / vectors[0].byteLength));
  }
}
