/** Runs one chat or completion job on a server, and sends it again in another form if the server's refusal calls for one. */
import { InvalidRequest, type InferenceJob, type Output } from '../inference/task.ts';
import { CompletionStream, type TokenCounts } from './completion-stream.ts';
import type { UpstreamConfig } from './config.ts';
import type { Connection, ConnectionOutcome } from './connection.ts';
import {
  ContextFull,
  EffortRejection,
  FaultyOutput,
  LengthRejection,
  missingUsage,
  overBudget,
  TemplateRejection,
} from './errors.ts';
import { ollamaRequest, OllamaStream } from './ollama-dialect.ts';
import type { LoadOptions } from './ollama-model.ts';
import { completionRequest, type GenerateTask } from './openai-dialect.ts';
import { simplifyRoles } from './strict-roles.ts';
import { withoutReasoning } from './task-checks.ts';
import { estimateTokens, promptOf } from './token-estimates.ts';

export type Result = TokenCounts & { readonly output: Output };

/** Where and how one job is sent. */
export interface Target {
  readonly connection: Connection;
  readonly config: UpstreamConfig;
  /** Set if the server is Ollama. */
  readonly ollama: LoadOptions | undefined;
  /** Set if the job may read its caller's earlier prompts from the cache of llama.cpp or vLLM. */
  readonly salt: string | undefined;
  /** Called when the server has stopped its running jobs because they filled their common context. */
  readonly onContextFull: () => void;
}

/** Shorter than the core's `STREAM_STALL_US`, and than the shortest timeout of Watershed's own clients (5 s). */
const KEEP_ALIVE_MS = 4_000;

/** Only the server knows the prompt's length in tokens, so a job with a budget first asks for a single token to learn it. */
export async function generate(target: Target, task: GenerateTask, job: InferenceJob): Promise<Result> {
  const { budgetTokens, maxTokens } = job;
  if (budgetTokens === undefined) return generateWithinContext(target, task, job);
  const { output, promptTokens } = await generateWithinContext(target, task, {
    ...job,
    maxTokens: 1,
    onText: () => undefined,
  });
  if (output.kind === 'text' && output.finishReason === 'cancelled')
    return {
      output: { kind: 'text', text: '', finishReason: 'cancelled' },
      promptTokens: Math.min(promptTokens, budgetTokens),
      generatedTokens: 0,
    };
  const room = budgetTokens - promptTokens;
  if (room < 1) throw overBudget(promptTokens, budgetTokens);
  const result = await generateWithinContext(target, task, {
    ...job,
    maxTokens: Math.min(maxTokens || room, room),
  });
  return { ...result, promptTokens };
}

/**
 * Treats the token limit as a ceiling, as llama.cpp and Ollama do. Other servers refuse a limit that does not fit after
 * the prompt. The refusal generates nothing, so the request is sent again without the limit, and billed once.
 */
async function generateWithinContext(target: Target, task: GenerateTask, job: InferenceJob): Promise<Result> {
  const { server } = target.config;
  let hasOutput = false;
  const onText: InferenceJob['onText'] = (...delta) => {
    hasOutput = true;
    job.onText!(...delta);
  };
  try {
    return await request(target, task, { ...job, ...(job.onText && { onText }) }, job.maxTokens);
  } catch (first) {
    if (!(first instanceof LengthRejection)) throw first;
    if (server === 'ollama' || server === 'llama.cpp' || job.maxTokens === 0 || hasOutput) throw first;
    return await request(target, task, job, 0).catch((second: unknown) => {
      throw second instanceof LengthRejection && second.contextTokens === undefined ? first : second;
    });
  }
}

/**
 * Always streams, so that a cancelled job has its text and a token count.
 * @param sentLimit the job's token limit, or 0 to send none and end the stream here when it reaches the limit
 */
async function request(
  target: Target,
  task: GenerateTask,
  job: InferenceJob,
  sentLimit: number,
): Promise<Result> {
  const { maxTokens, signal, onText } = job;
  const stream = new (target.ollama ? OllamaStream : CompletionStream)(task, onText);
  if (sentLimit !== maxTokens) stream.limitTokens = maxTokens;
  const capped = (tokens: number): number => Math.min(tokens, maxTokens || tokens);
  const unfinished = (finishReason: 'length' | 'cancelled', isSent = true): Result => ({
    // Tool calls are left out, because their arguments may be incomplete.
    output: { kind: 'text', text: stream.text, ...stream.details, finishReason },
    promptTokens: isSent ? stream.counts?.promptTokens || estimateTokens(promptOf(task)) : 0,
    generatedTokens: capped(stream.generatedTokens),
  });
  try {
    const ending = await send(target, task, sentLimit, stream, signal);
    if (ending !== 'complete') return unfinished(stream.isFull ? 'length' : 'cancelled', ending !== 'unsent');
    stream.checkEnd();
  } catch (error) {
    if (error instanceof ContextFull) target.onContextFull();
    if (error instanceof ContextFull && stream.hasDelivered) return unfinished('length');
    if (error instanceof FaultyOutput) {
      stream.flush();
      const hasText = stream.text.trim() !== '';
      // An agent would take cut text for the end of its task, or repeat the request, so it gets an error.
      const isUsable = hasText && task.upstream.tools === undefined;
      const hasSent = stream.hasDelivered && (hasText || stream.details.reasoning !== undefined);
      if (!isUsable && !hasSent) throw new InvalidRequest('invalid_model_output', error.message);
      if (target.ollama && sentLimit !== 1) stream.counts ??= await countPrompt(target, task, job);
      const cut = unfinished('length');
      return { ...cut, output: { ...cut.output, ...(!isUsable && { fault: error.message }) } };
    }
    const simpler = stream.deltas === 0 ? simplify(task, error) : null;
    if (simpler === null) throw error;
    return request(target, simpler, job, sentLimit);
  }
  const { text, details, counts, toolCalls, cachedTokens } = stream;
  if (counts === undefined) throw missingUsage();
  return {
    output: {
      kind: 'text',
      text,
      ...details,
      finishReason: stream.finishReason!,
      ...(toolCalls.length > 0 && { toolCalls }),
      // In a cache that callers share, this count would reveal how much of another caller's prompt was guessed.
      ...(target.config.server === 'vllm' && cachedTokens > 0 && { cachedTokens }),
    },
    promptTokens: counts.promptTokens,
    generatedTokens: capped(counts.generatedTokens),
  };
}

/** Ollama reports no counts for an answer that it has stopped. It still has the prompt cached, so asking again is cheap. */
function countPrompt(
  target: Target,
  task: GenerateTask,
  job: InferenceJob,
): Promise<TokenCounts | undefined> {
  return request(target, task, { ...job, maxTokens: 1, onText: () => undefined }, 1).then(
    ({ promptTokens }) => ({ promptTokens, generatedTokens: 0 }),
    () => undefined,
  );
}

/** Returns a form of the task that the server may accept after this error, or null. */
function simplify(task: GenerateTask, error: unknown): GenerateTask | null {
  if (error instanceof EffortRejection && task.upstream.reasoning_effort !== undefined)
    return withoutReasoning(task);
  if (task.kind !== 'chat' || !(error instanceof TemplateRejection)) return null;
  const messages = simplifyRoles(task.messages);
  return messages && { ...task, messages };
}

async function send(
  { connection, config, ollama, salt }: Target,
  task: GenerateTask,
  maxTokens: number,
  stream: CompletionStream,
  signal: AbortSignal | undefined,
): Promise<ConnectionOutcome> {
  const isChat = task.kind === 'chat';
  const path = ollama
    ? `${connection.rootPath}/api/${isChat ? 'chat' : 'generate'}`
    : `${connection.basePath}${isChat ? '/chat' : ''}/completions`;
  const body = ollama
    ? ollamaRequest(task, maxTokens, ollama)
    : completionRequest(task, maxTokens, config, salt);
  const stop = new AbortController();
  const keepAlive = setInterval(() => stream.keepAlive(), KEEP_ALIVE_MS);
  const read = (part: string): void => {
    stream.push(part);
    if (stream.isFull) stop.abort();
  };
  try {
    return await connection.send(
      path,
      body,
      read,
      AbortSignal.any([stop.signal, ...(signal ? [signal] : [])]),
    );
  } finally {
    clearInterval(keepAlive);
  }
}
