/** Runs one embedding job on a server. */
import { InvalidRequest, type EmbedTask, type InferenceJob } from '../inference/task.ts';
import { isCount } from './completion-stream.ts';
import { isObject } from './config.ts';
import { vectorsOf } from './embedding-vectors.ts';
import { errorOf, malformed, missingUsage, overBudget, parseObject } from './errors.ts';
import type { Result, Target } from './generation.ts';
import { fromOllamaEmbeddings, ollamaEmbeddingRequest } from './ollama-dialect.ts';
import { embeddingRequest } from './openai-dialect.ts';
import { estimateTokens } from './token-estimates.ts';

type Limits = Pick<InferenceJob, 'signal' | 'budgetTokens'>;

export async function embed(
  target: Target,
  task: EmbedTask,
  { signal, budgetTokens }: Limits,
): Promise<Result> {
  const { inputs, dimensions } = task;
  const { config, connection, ollama, salt } = target;
  const isOllama = ollama !== undefined;
  const path = isOllama ? `${connection.rootPath}/api/embed` : `${connection.basePath}/embeddings`;
  const request = isOllama ? ollamaEmbeddingRequest(task, ollama) : embeddingRequest(task, config, salt);
  let text = '';
  const ending = await connection
    .send(path, request, (part) => (text += part), signal)
    .catch((error: unknown) => {
      if (task.truncate && error instanceof InvalidRequest && error.code === 'context_length_exceeded')
        throw new InvalidRequest(
          error.code,
          'an input is too long, and the upstream server cannot truncate it; shorten it',
        );
      throw error;
    });
  if (ending !== 'complete') {
    const promptTokens = ending === 'unsent' ? 0 : estimateTokens(inputs, budgetTokens);
    return { output: { kind: 'embeddings', vectors: [] }, promptTokens, generatedTokens: 0 };
  }
  let body = parseObject(text);
  if (body === undefined) throw malformed('it is not a JSON object');
  if (body['error']) throw errorOf(200, body);
  if (isOllama) body = fromOllamaEmbeddings(body);
  const vectors = vectorsOf(body['data'], inputs.length);
  // llama.cpp ignores `dimensions`.
  if (dimensions !== undefined && vectors.some(({ length }) => length !== dimensions))
    throw new InvalidRequest(
      'unsupported_parameter',
      `the upstream server only returns vectors of ${vectors[0]!.length} dimensions; omit dimensions`,
    );
  const promptTokens = isObject(body['usage']) ? body['usage']['prompt_tokens'] : undefined;
  if (!isCount(promptTokens)) throw missingUsage();
  if (budgetTokens !== undefined && promptTokens > budgetTokens) throw overBudget(promptTokens, budgetTokens);
  return { output: { kind: 'embeddings', vectors }, promptTokens, generatedTokens: 0 };
}

/**
 * Overwrites the last input of each slot (R6.1-7). For a model with a KV cache, some builds of llama.cpp, also inside Ollama,
 * reuse its prefix whatever the request says. One request's inputs go to different slots.
 */
export async function overwriteInputs(target: Target, slots: number): Promise<void> {
  await embed(target, { kind: 'embed', inputs: Array.from({ length: slots }, () => '.') }, {});
}
