/** Translates to and from Ollama's native API. Its OpenAI routes silently drop text that exceeds the context. */
import { InvalidRequest, type ChatMessage, type EmbedTask, type UpstreamFields } from '../inference/task.ts';
import { CompletionStream } from './completion-stream.ts';
import { isObject, objectsIn } from './config.ts';
import { errorOf, malformed, parseObject, repeatedToken } from './errors.ts';
import type { LoadOptions } from './ollama-model.ts';
import { forcedTool, type GenerateTask } from './openai-dialect.ts';
import { estimateTokens } from './token-estimates.ts';

export function ollamaEmbeddingRequest(
  { inputs, dimensions, truncate }: EmbedTask,
  { model, options }: LoadOptions,
): object {
  return { model, options, input: inputs, dimensions, truncate: truncate === true };
}

/** Converts a response of `/api/embed` to OpenAI's format. */
export function fromOllamaEmbeddings({
  embeddings,
  prompt_eval_count,
}: Record<string, unknown>): Record<string, unknown> {
  const data = Array.isArray(embeddings)
    ? embeddings.map((embedding: unknown) => ({ embedding }))
    : undefined;
  return { data, usage: { prompt_tokens: prompt_eval_count } };
}

export function ollamaRequest(task: GenerateTask, maxTokens: number, load: LoadOptions): object {
  const { temperature, topP, seed, stop, logprobs } = task.sampling;
  const fields = { ...task.upstream, ...forcedTool(task.upstream) };
  for (const name of ['logit_bias', 'verbosity'] as const)
    if (fields[name] !== undefined) throw unsupported(name);
  const { top_k, min_p, typical_p, frequency_penalty, presence_penalty } = fields;
  const repeat_penalty = fields.repeat_penalty ?? fields.repetition_penalty;
  const numbers = { top_k, min_p, typical_p, frequency_penalty, presence_penalty, repeat_penalty };
  return {
    ...load,
    truncate: false,
    ...(task.kind === 'chat' ? { messages: messagesOf(task.messages) } : { prompt: task.prompt, raw: true }),
    tools: fields.tool_choice === 'none' ? undefined : fields.tools,
    format: formatOf(fields.response_format),
    think: thinkOf(fields),
    ...(logprobs !== undefined && { logprobs: true, top_logprobs: logprobs }),
    options: {
      ...load.options,
      ...numbers,
      temperature,
      top_p: topP,
      seed,
      stop: stop?.length ? stop : undefined,
      num_predict: maxTokens || undefined,
    },
  };
}

function formatOf(format: unknown): unknown {
  if (!isObject(format) || format['type'] === 'text') return undefined;
  if (format['type'] === 'json_object') return format['schema'] ?? 'json';
  const schema = isObject(format['json_schema']) ? format['json_schema']['schema'] : undefined;
  if (!isObject(schema))
    throw new InvalidRequest('invalid_value', 'response_format needs json_schema.schema');
  return schema;
}

/** The levels that every release of Ollama accepts. */
const NEAREST_EFFORTS = new Map<unknown, string>([
  ['minimal', 'low'],
  ['xhigh', 'high'],
  ['max', 'high'],
]);

function thinkOf({ reasoning_effort: effort, chat_template_kwargs: given }: UpstreamFields): unknown {
  const { enable_thinking: isEnabled, ...others } = isObject(given) ? given : {};
  if (Object.keys(others).length > 0) throw unsupported('chat_template_kwargs other than enable_thinking');
  if (effort === 'none' || isEnabled === false) return false;
  return NEAREST_EFFORTS.get(effort) ?? effort ?? isEnabled;
}

function messagesOf(messages: readonly ChatMessage[]): object[] {
  const toolNames = new Map<string | undefined, string>();
  return messages.map(({ role, content, parts, reasoning, name, toolCalls, toolCallId }) => ({
    role,
    content: parts?.flatMap((part) => (part.type === 'text' ? part.text : [])).join('\n') ?? content,
    images: parts?.flatMap((part) =>
      part.type === 'text' ? [] : part.image_url.url.slice(part.image_url.url.indexOf(',') + 1),
    ),
    thinking: reasoning,
    tool_calls: toolCalls?.map(({ id, function: called }) => {
      const parsed = parseObject(called.arguments || '{}');
      if (parsed === undefined)
        throw new InvalidRequest('invalid_value', "a tool call's arguments must be a JSON object");
      toolNames.set(id, called.name);
      return { id, function: { name: called.name, arguments: parsed } };
    }),
    ...(role === 'tool' && { tool_call_id: toolCallId, tool_name: toolNames.get(toolCallId) ?? name }),
  }));
}

function unsupported(what: string): InvalidRequest {
  return new InvalidRequest(
    'unsupported_parameter',
    `this model runs on Ollama and does not support ${what}`,
  );
}

/** Reads one JSON object per line. Ollama has no `tool_choice` or `parallel_tool_calls`, so they are applied here. */
export class OllamaStream extends CompletionStream {
  private readonly fields = { ...this.task.upstream, ...forcedTool(this.task.upstream) };
  private callCount = 0;

  /** Some releases end a response in this way when the model repeats one token. A failure of the server has an error line. */
  override checkEnd(): void {
    if (this.finishReason === undefined) throw repeatedToken();
    super.checkEnd();
  }

  /** A line usually has one token, but can have several. */
  protected override countDroppedTokens(): number {
    return this.generatedTokens - Math.max(this.deltas, estimateTokens(this.details.reasoning ?? ''));
  }

  protected override readLine(line: string): void {
    if (line === '') return;
    const event = parseObject(line);
    if (event === undefined) throw malformed('a line is not a JSON object');
    if (event['error']) throw errorOf(200, event);
    const message = isObject(event['message']) ? event['message'] : event;
    const room = this.fields.parallel_tool_calls === false ? 1 - this.callCount : Infinity;
    const calls = objectsIn(message['tool_calls'])
      .slice(0, room)
      .map(({ id, function: called }) => {
        const { name, arguments: given } = isObject(called) ? called : {};
        return { index: this.callCount++, id, function: { name, arguments: JSON.stringify(given ?? {}) } };
      });
    const reason =
      event['done_reason'] === 'stop' && this.callCount > 0 ? 'tool_calls' : event['done_reason'];
    const isCallRequired = this.fields.tool_choice === 'required';
    if (isCallRequired && reason === 'stop')
      throw unsupported(
        'forcing a tool call, and it made none; set tool_choice to auto or use response_format',
      );
    // A refusal is not billed, so the client must not have received an answer before it.
    this.isHeld = isCallRequired && this.callCount === 0 && reason === undefined;
    const delta = {
      content: message['content'] ?? event['response'],
      reasoning: message['thinking'],
      tool_calls: calls,
    };
    this.readEvent({
      choices: [{ delta, logprobs: { content: event['logprobs'] }, finish_reason: reason }],
      usage: { prompt_tokens: event['prompt_eval_count'], completion_tokens: event['eval_count'] ?? 0 },
    });
  }
}
