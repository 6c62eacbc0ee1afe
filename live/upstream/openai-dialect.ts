/** Builds requests for OpenAI's API, with the options of llama.cpp and vLLM. Undefined fields are left out of the JSON. */
import { randomUUID } from 'node:crypto';
import {
  InvalidRequest,
  UPSTREAM_FIELDS,
  type ChatMessage,
  type EmbedTask,
  type Task,
  type UpstreamFields,
} from '../inference/task.ts';
import { isObject, type UpstreamConfig } from './config.ts';

export type GenerateTask = Extract<Task, { kind: 'chat' | 'complete' }>;

export function embeddingRequest(
  { inputs, dimensions, truncate }: EmbedTask,
  config: UpstreamConfig,
  salt: string | undefined,
): object {
  return {
    model: config.upstreamModel,
    input: inputs,
    encoding_format: 'base64',
    dimensions,
    ...(config.server === 'vllm' && { cache_salt: salt ?? randomUUID() }),
    ...(truncate && config.server === 'vllm' && { truncate_prompt_tokens: -1 }),
  };
}

/** @param salt identifies the caller's partition of the prompt cache. Without it, the request must not read the cache. */
export function completionRequest(
  task: GenerateTask,
  maxTokens: number,
  { upstreamModel, server }: UpstreamConfig,
  salt: string | undefined,
): object {
  const { temperature, topP, seed, stop, logprobs } = task.sampling;
  const request: Record<string, unknown> = {
    model: upstreamModel,
    stream: true,
    stream_options: { include_usage: true, ...(server === 'vllm' && { continuous_usage_stats: true }) },
    temperature,
    top_p: topP,
    seed,
    stop: stop?.length ? stop : undefined,
  };
  // llama.cpp returns no log probabilities at all for 0 alternatives.
  const alternatives = logprobs === 0 ? 1 : logprobs;
  if (task.kind === 'chat') {
    request['messages'] = task.messages.map((message) => messageOf(message, server));
    request['max_tokens'] = maxTokens || undefined;
    if (logprobs !== undefined) Object.assign(request, { logprobs: true, top_logprobs: alternatives });
  } else {
    request['prompt'] = task.prompt;
    // Without the field, a text completion would stop after 16 tokens.
    request['max_tokens'] = maxTokens || null;
    request['logprobs'] = alternatives;
  }
  for (const field of UPSTREAM_FIELDS) request[field] = task.upstream[field];
  if (server === 'llama.cpp') {
    Object.assign(request, forcedTool(task.upstream), effortForTemplate(task.upstream));
    request['timings_per_token'] = true;
    request['cache_prompt'] = salt !== undefined;
    request['repeat_penalty'] ??= task.upstream.repetition_penalty;
  } else if (server === 'vllm') {
    request['cache_salt'] = salt ?? randomUUID();
    request['repetition_penalty'] ??= task.upstream.repeat_penalty;
  }
  return request;
}

/** llama.cpp and Ollama ignore a `tool_choice` that names a function, so offer only that function and require a call. */
export function forcedTool({ tools, tool_choice: choice }: UpstreamFields): UpstreamFields {
  if (!isObject(choice)) return {};
  const nameOf = (tool: unknown): unknown =>
    isObject(tool) && isObject(tool['function']) ? tool['function']['name'] : undefined;
  const name = nameOf(choice);
  const named =
    Array.isArray(tools) && name !== undefined ? tools.filter((tool) => nameOf(tool) === name) : [];
  if (named.length === 0)
    throw new InvalidRequest('invalid_value', 'tool_choice must name a function in tools');
  return { tools: named, tool_choice: 'required', parallel_tool_calls: false };
}

/** In llama.cpp, the chat template controls reasoning. */
function effortForTemplate({
  reasoning_effort: effort,
  chat_template_kwargs: given,
}: UpstreamFields): UpstreamFields {
  if (effort === undefined) return {};
  const implied = effort === 'none' ? { enable_thinking: false } : { reasoning_effort: effort };
  return { chat_template_kwargs: { ...implied, ...(isObject(given) && given) } };
}

function messageOf(message: ChatMessage, server: UpstreamConfig['server']): object {
  const { role, content, name, reasoning, toolCalls, toolCallId } = message;
  const calls = toolCalls?.map(({ id, function: called }) => ({
    id,
    type: 'function',
    function: { name: called.name, arguments: called.arguments },
  }));
  const parts = message.parts?.map((part) =>
    part.type === 'text'
      ? { type: 'text', text: part.text }
      : { type: 'image_url', image_url: { url: part.image_url.url, detail: part.image_url.detail } },
  );
  return {
    role,
    content: parts ?? content,
    name,
    reasoning_content: reasoning,
    ...(server === 'vllm' && { reasoning }),
    tool_calls: calls,
    tool_call_id: toolCallId,
  };
}
