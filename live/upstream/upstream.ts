/** A backend that runs jobs on an OpenAI-compatible server, such as llama.cpp, vLLM or Ollama. */
import { randomUUID } from 'node:crypto';
import {
  InvalidRequest,
  UPSTREAM_FIELDS,
  type Backend,
  type ChatMessage,
  type InferenceJob,
  type InferenceResult,
  type Output,
  type Task,
  type UpstreamFields,
} from '../inference/task.ts';
import { CompletionStream, isCount, type TokenCounts } from './completion-stream.ts';
import { isObject, readApiKey, type UpstreamConfig } from './config.ts';
import { Connection, DEFAULT_LIMITS, type Limits } from './connection.ts';
import { errorOf, malformed, parseObject, UpstreamError } from './errors.ts';

type EmbedTask = Extract<Task, { kind: 'embed' }>;
type GenerateTask = Extract<Task, { kind: 'chat' | 'complete' }>;
type Result = TokenCounts & { readonly output: Output };

/** For estimates. English prose has about 4 bytes per token, so the estimate usually favours the client. */
const BYTES_PER_TOKEN = 5;

export class Upstream implements Backend {
  readonly config: UpstreamConfig;
  private readonly connection: Connection;

  /** Reads the API key, but does not contact the server. Throws UpstreamConfigError if the key is missing. */
  constructor(config: UpstreamConfig, limits: Partial<Limits> = {}) {
    this.config = config;
    this.connection = new Connection(config.url, readApiKey(config), { ...DEFAULT_LIMITS, ...limits });
  }

  async run(job: InferenceJob): Promise<InferenceResult> {
    const startMs = performance.now();
    const task = this.resolveTask(job.task);
    const result = await (task.kind === 'embed'
      ? this.embed(task, job)
      : this.generateWithinBudget(task, job));
    return { ...result, provider: 'upstream', computeUs: Math.round((performance.now() - startMs) * 1_000) };
  }

  /** Closes all connections. Jobs in progress fail. */
  close(): void {
    this.connection.close();
  }

  /** Converts plain text to the task that suits the model, and rejects tasks that the model cannot do. */
  private resolveTask(task: Task): EmbedTask | GenerateTask {
    const { type } = this.config;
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

  private async embed(
    { inputs, dimensions }: EmbedTask,
    { signal, budgetTokens }: InferenceJob,
  ): Promise<Result> {
    const request = {
      model: this.config.upstreamModel,
      input: inputs,
      encoding_format: 'base64',
      dimensions,
    };
    let text = '';
    const ending = await this.connection.post('/embeddings', request, (part) => (text += part), signal);
    if (ending !== 'complete') {
      const promptTokens = ending === 'unsent' ? 0 : estimateTokens(inputs, budgetTokens);
      return { output: { kind: 'embeddings', vectors: [] }, promptTokens, generatedTokens: 0 };
    }
    const body = parseObject(text);
    if (body === undefined) throw malformed('it is not a JSON object');
    if (body['error']) throw errorOf(200, body);
    const vectors = vectorsOf(body['data'], inputs.length);
    // llama.cpp ignores `dimensions`.
    if (dimensions !== undefined && vectors.some(({ length }) => length !== dimensions))
      throw new InvalidRequest(
        'unsupported_parameter',
        `the upstream server only returns vectors of ${vectors[0]!.length} dimensions; omit dimensions`,
      );
    const promptTokens = isObject(body['usage']) ? body['usage']['prompt_tokens'] : undefined;
    if (!isCount(promptTokens)) throw missingUsage();
    if (budgetTokens !== undefined && promptTokens > budgetTokens)
      throw overBudget(promptTokens, budgetTokens);
    return { output: { kind: 'embeddings', vectors }, promptTokens, generatedTokens: 0 };
  }

  /** Only the server knows the prompt's length in tokens, so a job with a budget first asks for a single token to learn it. */
  private async generateWithinBudget(task: GenerateTask, job: InferenceJob): Promise<Result> {
    const { budgetTokens, maxTokens } = job;
    if (budgetTokens === undefined) return this.generate(task, job);
    const { output, promptTokens } = await this.generate(task, {
      ...job,
      maxTokens: 1,
      onText: () => undefined,
    });
    if (output.kind === 'text' && output.finishReason === 'cancelled')
      return {
        output: { ...output, text: '' },
        promptTokens: Math.min(promptTokens, budgetTokens),
        generatedTokens: 0,
      };
    const room = budgetTokens - promptTokens;
    if (room < 1) throw overBudget(promptTokens, budgetTokens);
    const result = await this.generate(task, { ...job, maxTokens: Math.min(maxTokens || room, room) });
    return { ...result, promptTokens };
  }

  /** Always streams, so that a cancelled job has its text and a token count. */
  private async generate(task: GenerateTask, { maxTokens, signal, onText }: InferenceJob): Promise<Result> {
    // llama.cpp answers an empty prompt with the token counts of the previous request.
    if (task.kind === 'complete' && task.prompt === '')
      throw new InvalidRequest('invalid_value', 'the prompt is empty');
    const stream = new CompletionStream(onText);
    const path = task.kind === 'chat' ? '/chat/completions' : '/completions';
    const request = requestOf(task, maxTokens, this.config);
    const ending = await this.connection.post(path, request, (part) => stream.push(part), signal);
    const { text, counts, toolCalls, finishReason } = stream;
    const capped = (tokens: number): number => Math.min(tokens, maxTokens || tokens);
    if (ending !== 'complete') {
      const prompt = task.kind === 'chat' ? [task.messages, task.upstream.tools] : task.prompt;
      return {
        // Tool calls are left out, because their arguments may be incomplete.
        output: { kind: 'text', text, finishReason: 'cancelled' },
        promptTokens: ending === 'unsent' ? 0 : counts?.promptTokens || estimateTokens(prompt),
        generatedTokens: capped(Math.max(counts?.generatedTokens ?? 0, stream.deltas)),
      };
    }
    if (finishReason === undefined)
      throw new UpstreamError("the upstream server's stream ended without a finish reason");
    if (counts === undefined) throw missingUsage();
    return {
      output: { kind: 'text', text, finishReason, ...(toolCalls.length > 0 && { toolCalls }) },
      promptTokens: counts.promptTokens,
      generatedTokens: capped(counts.generatedTokens),
    };
  }
}

/** Builds the request from known fields only. Fields that are undefined are left out of the JSON. */
function requestOf(task: GenerateTask, maxTokens: number, { upstreamModel, server }: UpstreamConfig): object {
  const { temperature, topP, seed, stop } = task.sampling;
  const request: Record<string, unknown> = {
    model: upstreamModel,
    stream: true,
    stream_options: { include_usage: true, ...(server === 'vllm' && { continuous_usage_stats: true }) },
    temperature,
    top_p: topP,
    seed,
    stop: stop?.length ? stop : undefined,
  };
  if (task.kind === 'chat') {
    request['messages'] = task.messages.map(messageOf);
    request['max_tokens'] = maxTokens || undefined;
  } else {
    request['prompt'] = task.prompt;
    // Without the field, a text completion would stop after 16 tokens.
    request['max_tokens'] = maxTokens || null;
  }
  for (const field of UPSTREAM_FIELDS) request[field] = task.upstream[field];
  // A shared prompt cache would let one client detect another client's prompt by the response time.
  if (server === 'llama.cpp')
    Object.assign(request, { cache_prompt: false, timings_per_token: true }, forcedTool(task.upstream));
  if (server === 'vllm') request['cache_salt'] = randomUUID();
  return request;
}

/** llama.cpp ignores a `tool_choice` that names a function, so offer only that function and require a call. */
function forcedTool({ tools, tool_choice: choice }: UpstreamFields): UpstreamFields {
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

function messageOf({ role, content, name, toolCalls, toolCallId }: ChatMessage): object {
  const calls = toolCalls?.map(({ id, function: called }) => ({
    id,
    type: 'function',
    function: { name: called.name, arguments: called.arguments },
  }));
  return { role, content, name, tool_calls: calls, tool_call_id: toolCallId };
}

/** Returns the vectors in the order of the inputs. A server may ignore `encoding_format` and send numbers. */
function vectorsOf(data: unknown, count: number): Float32Array[] {
  if (!Array.isArray(data) || data.length !== count) throw malformed('expected one embedding for each input');
  const vectors = new Array<Float32Array>(count);
  data.forEach((item: unknown, position) => {
    const { index = position, embedding } = isObject(item) ? item : {};
    if (!isCount(index) || index >= count || index in vectors)
      throw malformed('an embedding has a wrong index');
    vectors[index] = vectorOf(embedding);
  });
  if (vectors.some(({ length }) => length !== vectors[0]!.length))
    throw malformed('the embeddings differ in length');
  return vectors;
}

function vectorOf(embedding: unknown): Float32Array {
  let vector = new Float32Array(0);
  if (typeof embedding === 'string') {
    const bytes = new Uint8Array(Buffer.from(embedding, 'base64'));
    if (bytes.length % 4 === 0) vector = new Float32Array(bytes.buffer);
  } else if (Array.isArray(embedding) && embedding.every((value) => typeof value === 'number')) {
    vector = Float32Array.from(embedding);
  }
  if (vector.length === 0 || !vector.every(Number.isFinite))
    throw malformed('an embedding is not a vector of numbers');
  return vector;
}

/** Estimates the tokens of a prompt that was cancelled before the server reported its count. */
function estimateTokens(prompt: unknown, most = Infinity): number {
  return Math.min(most, Math.ceil(textBytes(prompt) / BYTES_PER_TOKEN));
}

function textBytes(value: unknown): number {
  let bytes = 0;
  // The loop also visits the values that it appends. Recursion could overflow the stack on a deeply nested tool schema.
  const values = [value];
  for (const one of values) {
    if (typeof one === 'string') bytes += Buffer.byteLength(one);
    else if (typeof one === 'object' && one !== null)
      for (const inner of Object.values(one)) values.push(inner);
  }
  return bytes;
}

function overBudget(promptTokens: number, budgetTokens: number): InvalidRequest {
  return new InvalidRequest(
    'over_budget',
    `the prompt has ${promptTokens} tokens and the remaining budget is ${budgetTokens}; raise the budget`,
  );
}

function missingUsage(): UpstreamError {
  return new UpstreamError('the upstream server reported no token usage, so the request cannot be metered');
}
