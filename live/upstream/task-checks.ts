/** Fits a task to an upstream's model, and refuses the tasks that the model cannot do or that no server may receive. */
import { imagesOf, InvalidRequest, isInlineImage, type EmbedTask, type Task } from '../inference/task.ts';
import { lacks, type Abilities } from './abilities.ts';
import { isObject, type UpstreamConfig } from './config.ts';
import { LengthRejection, missingCapability } from './errors.ts';
import type { GenerateTask } from './openai-dialect.ts';
import { textBytes } from './token-estimates.ts';

/** Converts plain text to the task that suits the model, and rejects tasks that the model cannot do. */
export function resolveTask(task: Task, { type }: UpstreamConfig): EmbedTask | GenerateTask {
  if (task.kind === 'text') {
    if (type === 'embedding') return { kind: 'embed', inputs: [task.text] };
    const greedy = { sampling: { temperature: 0 }, upstream: {} };
    if (type === 'completion') return { kind: 'complete', prompt: task.text, ...greedy };
    return { kind: 'chat', messages: [{ role: 'user', content: task.text }], ...greedy };
  }
  if (type === 'embedding' && task.kind !== 'embed')
    throw new InvalidRequest(
      'invalid_value',
      'this model only computes embeddings; use the embeddings endpoint',
    );
  if (type !== 'embedding' && task.kind === 'embed')
    throw new InvalidRequest('invalid_value', 'this model generates text; choose an embedding model');
  if (type === 'completion' && task.kind === 'chat')
    throw new InvalidRequest(
      'invalid_value',
      'this model has no chat template; use the completions endpoint',
    );
  return task;
}

/** Rejects a task that no server may receive. The gateway's checks do not suffice, because it may belong to another operator. */
export function checkTask(task: GenerateTask): void {
  const { tools, response_format: format, chat_template_kwargs: variables } = task.upstream;
  // llama.cpp answers an empty prompt with the token counts of the previous request.
  if (task.kind === 'complete' && task.prompt === '')
    throw new InvalidRequest('invalid_value', 'the prompt is empty');
  if (!imagesOf(task).every(isInlineImage))
    throw new InvalidRequest('invalid_value', 'image URLs are not fetched; send the image as a data: URL');
  if (/"\$ref":"\s*(https?|ftp|file):/i.test(JSON.stringify([tools, format])))
    throw new InvalidRequest(
      'invalid_value',
      "a schema's $ref must not be a URL; put the definition in $defs",
    );
  // Some releases of vLLM pass these to the template engine as options, which lets a client run its own template.
  if (isObject(variables) && ('chat_template' in variables || 'tokenize' in variables))
    throw new InvalidRequest(
      'invalid_value',
      'chat_template_kwargs must not contain chat_template or tokenize',
    );
}

/** Refuses tools and images that the model would ignore. A reasoning effort is only a hint, so it is dropped instead. */
export function fitTask(task: GenerateTask, abilities: Abilities): GenerateTask {
  const { tools, tool_choice: choice } = task.upstream;
  if (lacks(abilities, 'images') && imagesOf(task).length > 0) throw missingCapability('images');
  if (lacks(abilities, 'tools') && hasItems(tools) && choice !== 'none') throw missingCapability('tools');
  return lacks(abilities, 'reasoning') ? withoutReasoning(task) : task;
}

/** Leaves it to the model whether and how much it reasons. */
export function withoutReasoning(task: GenerateTask): GenerateTask {
  const { reasoning_effort: _effort, chat_template_kwargs: given, ...others } = task.upstream;
  const { enable_thinking: _isEnabled, ...variables } = isObject(given) ? given : {};
  const hasVariables = Object.keys(variables).length > 0;
  return { ...task, upstream: { ...others, ...(hasVariables && { chat_template_kwargs: variables }) } };
}

/** Coding agents' instructions and tools have about this many bytes per token. */
const AGENT_BYTES_PER_TOKEN = 4;

/**
 * Returns the error for a task that does not fit.
 *
 * After `context_length_exceeded`, a coding agent has its conversation summarised, and sends the same instructions and
 * tools again. If those leave too little room, it repeats this forever, and pays for each summary. It then gets another
 * code, in words that agents do not take for an overflow.
 */
export function explainOverflow(
  task: Task,
  error: LengthRejection,
  { contextTokens }: Abilities,
): InvalidRequest {
  const context = error.contextTokens ?? contextTokens;
  const overflow = new LengthRejection(context, error.promptTokens);
  if (context === undefined || task.kind !== 'chat' || !hasItems(task.upstream.tools)) return overflow;
  const { messages } = task;
  const question = messages.findLast(({ role }) => role === 'user');
  const kept = messages.filter((message) => message.role === 'system' || message === question);
  const bytes = textBytes(kept) + Buffer.byteLength(JSON.stringify(task.upstream.tools));
  const fixedTokens = bytes / AGENT_BYTES_PER_TOKEN;
  if (fixedTokens <= context / 2) return overflow;
  // opencode retries if a message contains digits such as 500, which it takes for an HTTP status.
  const rounded = Math.ceil(fixedTokens / 1_000) * 1_000;
  return new InvalidRequest(
    'invalid_value',
    `the model's context of ${context} tokens is too small: the instructions, tools and last message alone take about ${rounded}; use another model, or ask an operator to raise it`,
  );
}

function hasItems(list: unknown): boolean {
  return Array.isArray(list) && list.length > 0;
}
