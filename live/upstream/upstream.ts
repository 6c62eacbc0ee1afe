/** A backend that runs jobs on an OpenAI-compatible server, such as llama.cpp, vLLM or Ollama. */
import { randomUUID } from 'node:crypto';
import {
  imagesOf,
  type EmbedTask,
  InvalidRequest,
  isInlineImage,
  type Backend,
  type InferenceJob,
  type InferenceResult,
  type Output,
  type Task,
} from '../inference/task.ts';
import { CompletionStream, isCount, type TokenCounts } from './completion-stream.ts';
import { isObject, readApiKey, type UpstreamConfig } from './config.ts';
import { Connection, DEFAULT_LIMITS, type ConnectionOutcome, type Limits } from './connection.ts';
import { vectorsOf } from './embedding-vectors.ts';
import {
  describeFailure,
  errorOf,
  LengthRejection,
  malformed,
  parseObject,
  TemplateRejection,
  UpstreamBusy,
  UpstreamError,
} from './errors.ts';
import { Health } from './health.ts';
import {
  fromOllamaEmbeddings,
  ollamaEmbeddingRequest,
  ollamaRequest,
  OllamaStream,
  unsupported,
} from './ollama-dialect.ts';
import { completionRequest, embeddingRequest, type GenerateTask } from './openai-dialect.ts';
import { checkCloudName, identify, ignoreLastingError, inspectOllama, readOllamaContext } from './probes.ts';
import { simplifyRoles } from './strict-roles.ts';

type Result = TokenCounts & { readonly output: Output };

/** For estimates. English prose has about 4 bytes per token, so the estimate usually favours the client. */
const BYTES_PER_TOKEN = 5;
/** Shorter than the core's `STREAM_STALL_US`, and than the shortest timeout of Watershed's own clients (5 s). */
const KEEP_ALIVE_MS = 4_000;
const PROBE_INTERVAL_MS = 15_000;
/** A caller's cache salt is forgotten after this long without a request (R6.1-7). */
const SALT_MS = 5 * 60_000;
const MAX_SALTS = 10_000;

export class Upstream implements Backend {
  /** The operator's entry, with the `server` that the node has recognised. */
  config: UpstreamConfig;
  readonly health = new Health();
  private readonly entry: UpstreamConfig;
  private readonly connection: Connection;
  /** By cache partition, least recently used first. */
  private readonly salts = new Map<string, { salt: string; untilMs: number }>();
  private timer: NodeJS.Timeout | undefined;
  private probing: Promise<void> | undefined;
  private isIdentified = false;
  private isWarm = false;
  private running = 0;
  private listedInstead: readonly string[] = [];
  private hasAnswered = false;

  /** Reads the API key, but does not contact the server. Throws UpstreamConfigError if the key is missing. */
  constructor(config: UpstreamConfig, limits: Partial<Limits> = {}) {
    this.config = this.entry = config;
    const silence = config.silenceSeconds !== undefined && { idleMs: config.silenceSeconds * 1_000 };
    this.connection = new Connection(config.url, readApiKey(config), {
      ...DEFAULT_LIMITS,
      ...silence,
      ...limits,
    });
  }

  /** The names that the server lists instead of `upstreamModel`. Empty once a job has succeeded under that name. */
  get otherNames(): readonly string[] {
    return this.hasAnswered ? [] : this.listedInstead;
  }

  /** Probes the server now, and then periodically. Some servers answer nothing else during a job, so jobs replace probes. */
  watch(onChange: Health['onChange']): void {
    this.health.onChange = onChange;
    this.timer ??= setInterval(() => {
      if (this.running === 0 || !this.isWarm) void this.probe();
    }, PROBE_INTERVAL_MS).unref();
    void this.probe();
  }

  /** Updates `health`. Never rejects. */
  probe(): Promise<void> {
    return (this.probing ??= this.checkServer()
      .then(
        () => null,
        (error: Error) =>
          error instanceof UpstreamBusy ? null : describeFailure(error, this.config.upstreamModel),
      )
      .then((problem) => {
        this.probing = undefined;
        this.isWarm = problem === null;
        this.health.noteProbe(problem);
      }));
  }

  async run(job: InferenceJob): Promise<InferenceResult> {
    const startMs = performance.now();
    const task = this.resolveTask(job.task);
    if (task.kind !== 'embed') checkTask(task);
    this.running++;
    try {
      await this.prepare(task, job.signal).catch((error: unknown) => {
        // A cancelled job sends nothing, and still needs a result.
        if (!job.signal?.aborted) throw error;
      });
      const result = await (task.kind === 'embed'
        ? this.embed(task, job)
        : this.generateWithinBudget(task, job));
      // A job that was cancelled before its first token may have interrupted the loading of the model.
      this.isWarm = !job.signal?.aborted || result.generatedTokens > 0;
      this.hasAnswered ||= this.isWarm;
      if (this.isWarm) this.health.noteJob(null);
      return {
        ...result,
        provider: 'upstream',
        computeUs: Math.round((performance.now() - startMs) * 1_000),
      };
    } catch (error) {
      if (error instanceof UpstreamError && !(error instanceof UpstreamBusy)) {
        this.isWarm = this.isIdentified = false;
        this.health.noteJob(describeFailure(error, this.config.upstreamModel));
      }
      throw error;
    } finally {
      this.running--;
    }
  }

  /** Closes all connections. Jobs in progress fail. */
  close(): void {
    clearInterval(this.timer);
    this.health.onChange = () => undefined;
    this.connection.close();
  }

  private async checkServer(): Promise<void> {
    await this.identify();
    const { connection, config } = this;
    checkCloudName(config);
    if (config.server !== 'ollama') return;
    await inspectOllama(connection, config);
    if (this.isWarm) return;
    // A request without input loads the model. Ollama stops loading when its client leaves, so no job's deadline applies.
    const path = `${connection.rootPath}/api/${config.type === 'embedding' ? 'embed' : 'generate'}`;
    await connection.read(path, { model: config.upstreamModel }, undefined, DEFAULT_LIMITS.idleMs);
  }

  private async identify(signal?: AbortSignal): Promise<void> {
    try {
      const { server, otherNames = [] } = await identify(this.connection, this.entry, signal);
      this.listedInstead = otherNames;
      // An inconclusive probe must not turn off the options that prevent truncation and cache sharing.
      if (server !== undefined) this.config = { ...this.entry, server };
      this.isIdentified = true;
    } catch (error) {
      if (!(error instanceof UpstreamBusy)) this.isIdentified = false;
      throw error;
    }
  }

  /** Runs the checks that must pass before a prompt is sent. */
  private async prepare(task: EmbedTask | GenerateTask, signal?: AbortSignal): Promise<void> {
    // An API key may allow jobs but not the list of models.
    if (!this.isIdentified) await this.identify(signal).catch(ignoreLastingError);
    checkCloudName(this.config);
    if (this.config.server !== 'ollama') return;
    // `ollama cp` can give the model's name to a cloud model at any time.
    const capabilities = await inspectOllama(this.connection, this.config, signal);
    // Without this check, Ollama would answer as if there were no image.
    if (imagesOf(task).length > 0 && !capabilities.includes('vision')) throw unsupported('images');
  }

  private saltOf(partition: string | undefined): string | undefined {
    if (partition === undefined || this.config.reusePrefix !== true) return undefined;
    // The entry may name vLLM wrongly, and other servers would share pod data in their cache.
    if (this.config.mayReceivePods && this.config.server !== 'vllm') return undefined;
    const nowMs = performance.now();
    for (const [key, { untilMs }] of this.salts) {
      if (untilMs > nowMs && this.salts.size < MAX_SALTS) break;
      this.salts.delete(key);
    }
    const salt = this.salts.get(partition)?.salt ?? randomUUID();
    this.salts.delete(partition);
    this.salts.set(partition, { salt, untilMs: nowMs + SALT_MS });
    return salt;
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

  private async embed(task: EmbedTask, { signal, budgetTokens }: InferenceJob): Promise<Result> {
    const { inputs, dimensions } = task;
    const { config, connection } = this;
    const isOllama = config.server === 'ollama';
    const path = isOllama ? `${connection.rootPath}/api/embed` : `${connection.basePath}/embeddings`;
    const request = isOllama
      ? ollamaEmbeddingRequest(task, config.upstreamModel)
      : embeddingRequest(task, config);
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
    if (budgetTokens !== undefined && promptTokens > budgetTokens)
      throw overBudget(promptTokens, budgetTokens);
    return { output: { kind: 'embeddings', vectors }, promptTokens, generatedTokens: 0 };
  }

  /** Only the server knows the prompt's length in tokens, so a job with a budget first asks for a single token to learn it. */
  private async generateWithinBudget(task: GenerateTask, job: InferenceJob): Promise<Result> {
    const { budgetTokens, maxTokens } = job;
    if (budgetTokens === undefined) return this.generateWithinContext(task, job);
    const { output, promptTokens } = await this.generateWithinContext(task, {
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
    const result = await this.generateWithinContext(task, {
      ...job,
      maxTokens: Math.min(maxTokens || room, room),
    });
    return { ...result, promptTokens };
  }

  /**
   * Treats the token limit as a ceiling, as llama.cpp and Ollama do. Other servers refuse a limit that does not fit after
   * the prompt. The refusal generates nothing, so the request is sent again without the limit, and billed once.
   */
  private async generateWithinContext(task: GenerateTask, job: InferenceJob): Promise<Result> {
    const { config, connection } = this;
    let hasOutput = false;
    const onText: InferenceJob['onText'] = (...delta) => {
      hasOutput = true;
      job.onText?.(...delta);
    };
    try {
      return await this.generate(task, { ...job, onText }, job.maxTokens);
    } catch (first) {
      if (!(first instanceof LengthRejection)) throw first;
      if (config.server === 'ollama')
        throw new LengthRejection(await readOllamaContext(connection, config, job.signal));
      if (config.server === 'llama.cpp' || job.maxTokens === 0 || hasOutput) throw first;
      return await this.generate(task, job, 0).catch((second: unknown) => {
        throw second instanceof LengthRejection && second.contextTokens === undefined ? first : second;
      });
    }
  }

  /**
   * Always streams, so that a cancelled job has its text and a token count.
   * @param sentLimit the job's token limit, or 0 to send none and end the stream here when it reaches the limit
   */
  private async generate(task: GenerateTask, job: InferenceJob, sentLimit: number): Promise<Result> {
    const { maxTokens, signal, onText, cachePartition } = job;
    const { config, connection } = this;
    const isOllama = config.server === 'ollama';
    const isChat = task.kind === 'chat';
    const stream = new (isOllama ? OllamaStream : CompletionStream)(task, onText);
    if (sentLimit !== maxTokens) stream.limitTokens = maxTokens;
    const path = isOllama
      ? `${connection.rootPath}/api/${isChat ? 'chat' : 'generate'}`
      : `${connection.basePath}${isChat ? '/chat' : ''}/completions`;
    const request = isOllama
      ? ollamaRequest(task, sentLimit, config.upstreamModel)
      : completionRequest(task, sentLimit, config, this.saltOf(cachePartition));
    const stop = new AbortController();
    const keepAlive = setInterval(() => stream.keepAlive(), KEEP_ALIVE_MS);
    const read = (part: string): void => {
      stream.push(part);
      if (stream.isFull) stop.abort();
    };
    let ending: ConnectionOutcome;
    try {
      ending = await connection.send(
        path,
        request,
        read,
        AbortSignal.any([stop.signal, ...(signal ? [signal] : [])]),
      );
    } catch (error) {
      if (task.kind !== 'chat' || !(error instanceof TemplateRejection) || stream.deltas > 0) throw error;
      const messages = simplifyRoles(task.messages);
      if (messages === null) throw error;
      return await this.generate({ ...task, messages }, job, sentLimit);
    } finally {
      clearInterval(keepAlive);
    }
    const { text, details, counts, toolCalls, finishReason, cachedTokens } = stream;
    const capped = (tokens: number): number => Math.min(tokens, maxTokens || tokens);
    if (ending !== 'complete') {
      const prompt = task.kind === 'chat' ? [task.messages, task.upstream.tools] : task.prompt;
      return {
        // Tool calls are left out, because their arguments may be incomplete.
        output: { kind: 'text', text, ...details, finishReason: stream.isFull ? 'length' : 'cancelled' },
        promptTokens: ending === 'unsent' ? 0 : counts?.promptTokens || estimateTokens(prompt),
        generatedTokens: capped(stream.generatedTokens),
      };
    }
    if (finishReason === undefined)
      throw new UpstreamError("the upstream server's stream ended without a finish reason");
    if (counts === undefined) throw missingUsage();
    return {
      output: {
        kind: 'text',
        text,
        ...details,
        finishReason,
        ...(toolCalls.length > 0 && { toolCalls }),
        // In a cache that callers share, this count would reveal how much of another caller's prompt was guessed.
        ...(config.server === 'vllm' && cachedTokens > 0 && { cachedTokens }),
      },
      promptTokens: counts.promptTokens,
      generatedTokens: capped(counts.generatedTokens),
    };
  }
}

/** Rejects a task that no server may receive. The gateway's checks do not suffice, because it may belong to another operator. */
function checkTask(task: GenerateTask): void {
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

/** Estimates the tokens of a prompt that was cancelled before the server reported its count. */
function estimateTokens(prompt: unknown, most = Infinity): number {
  return Math.min(most, Math.ceil(textBytes(prompt) / BYTES_PER_TOKEN));
}

function textBytes(value: unknown): number {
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

function overBudget(promptTokens: number, budgetTokens: number): InvalidRequest {
  return new InvalidRequest(
    'over_budget',
    `the prompt has ${promptTokens} tokens and the remaining budget is ${budgetTokens}; raise the budget`,
  );
}

function missingUsage(): UpstreamError {
  return new UpstreamError('the upstream server reported no token usage, so the request cannot be metered');
}
