/** The tiny models, their expected outputs, and shorthands for running jobs on them. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type {
  Backend,
  ChatMessage,
  InferenceJob,
  Sampling,
  Task,
  TokenLogprob,
} from '../../../live/inference/task.ts';

const TINY_MODELS = fileURLToPath(new URL('../../tiny-models', import.meta.url));
export const TINY_CHAT = join(TINY_MODELS, 'tiny-chat');
export const TINY_EMBED = join(TINY_MODELS, 'tiny-embed');
export const BUILDER = join(TINY_MODELS, 'builder');
export const LONG_PROMPT = 'Tell me a long story.';

export interface ExpectedGeneration {
  promptIds: number[];
  generatedIds: number[];
  text: string;
  finishReason: string;
}

// oxlint-disable-next-line typescript/no-explicit-any
export const readJson = (...path: string[]): any => JSON.parse(readFileSync(join(...path), 'utf8'));

export const EXPECTED_CHAT: {
  maxTokens: number;
  chat: (ExpectedGeneration & { messages: ChatMessage[] })[];
  complete: (ExpectedGeneration & { prompt: string })[];
} = readJson(TINY_MODELS, 'tiny-chat.expected.json');

export const EXPECTED_EMBED: {
  texts: string[];
  tokens: number[];
  vectors: number[][];
  unnormalised: Record<string, number[][]>;
} = readJson(TINY_MODELS, 'tiny-embed.expected.json');

export function chat(messages: string | readonly ChatMessage[], sampling: Sampling = {}): Task {
  const list = typeof messages === 'string' ? [{ role: 'user', content: messages } as const] : messages;
  return { kind: 'chat', messages: list, sampling, upstream: {} };
}

export function complete(prompt: string, sampling: Sampling = {}): Task {
  return { kind: 'complete', prompt, sampling, upstream: {} };
}

export async function generate(backend: Backend, model: string, task: Task, job: Partial<InferenceJob> = {}) {
  const { output, ...counts } = await backend.run({ model, task, maxTokens: 32, ...job });
  if (output.kind !== 'text') expect.fail('expected text');
  return { ...counts, ...output };
}

export async function embed(
  backend: Backend,
  model: string,
  inputs: string[],
  job: Partial<InferenceJob> = {},
) {
  const { output, ...counts } = await backend.run({
    model,
    task: { kind: 'embed', inputs },
    maxTokens: 0,
    ...job,
  });
  if (output.kind !== 'embeddings') expect.fail('expected embeddings');
  return { ...counts, vectors: output.vectors };
}

/** The fields of a result that PyTorch's output determines. */
export function resultOf({ promptIds, generatedIds, text, finishReason }: ExpectedGeneration) {
  return { promptTokens: promptIds.length, generatedTokens: generatedIds.length, text, finishReason };
}

export function largestDifference(
  found: readonly ArrayLike<number>[],
  expected: readonly ArrayLike<number>[],
) {
  expect(found.map((vector) => vector.length)).to.deep.equal(expected.map((vector) => vector.length));
  return Math.max(
    ...found.map((vector, i) =>
      Math.max(...Array.from(vector, (value, j) => Math.abs(value - expected[i][j]))),
    ),
  );
}

/** Expects equal tokens and probabilities. The answers may diverge only where the two most likely tokens tie. */
export function expectSameChoices(
  found: readonly TokenLogprob[],
  expected: readonly TokenLogprob[],
  tolerance: number,
): void {
  for (const [i, { token, logprob, top_logprobs: top }] of expected.entries()) {
    if (found[i]?.token !== token && logprob - top[1].logprob < tolerance) return;
    expect(found[i]?.token).to.equal(token);
    expect(found[i].logprob).to.be.closeTo(logprob, tolerance);
  }
  expect(found).to.have.lengthOf(expected.length);
}

export async function failureOf(attempt: Promise<unknown>) {
  return attempt.then(
    () => expect.fail('expected a failure'),
    (error: Error & { code: string }) => error,
  );
}

/**
 * Call this inside `describe`. The returned function copies a model and changes its files: null deletes a file, a string
 * or an array replaces it, and an object is merged into its JSON.
 */
export function useVariants() {
  let root: string;
  before(() => void (root = mkdtempSync(join(tmpdir(), 'watershed-variants-'))));
  after(() => rmSync(root, { recursive: true, force: true }));
  return (source: string, changes: Record<string, string | object | null>): string => {
    const folder = mkdtempSync(join(root, 'model-'));
    cpSync(source, folder, { recursive: true });
    for (const [name, change] of Object.entries(changes)) {
      const path = join(folder, name);
      mkdirSync(dirname(path), { recursive: true });
      if (change === null) rmSync(path);
      else if (typeof change === 'string' || change instanceof Uint8Array) writeFileSync(path, change);
      else
        writeFileSync(
          path,
          JSON.stringify(Array.isArray(change) ? change : { ...readJson(path), ...change }),
        );
    }
    return folder;
  };
}

/** A graph from test/tiny-models/variants. The decoders among them use tiny-chat's weights. */
export function graphVariant(name: string): Uint8Array {
  return readFileSync(join(TINY_MODELS, 'variants', `${name}.onnx`));
}
