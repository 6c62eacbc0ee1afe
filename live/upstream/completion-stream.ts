/** Reads the server-sent events of a streamed chat or text completion, and assembles the answer. */
import { randomUUID } from 'node:crypto';
import {
  InvalidRequest,
  type FinishReason,
  type InferenceJob,
  type TextDetails,
  type TokenLogprob,
  type ToolCall,
} from '../inference/task.ts';
import { isObject, objectsIn } from './config.ts';
import {
  errorOf,
  FaultyOutput,
  hiddenOllama,
  malformed,
  parseObject,
  repeatedToken,
  UpstreamError,
} from './errors.ts';
import type { GenerateTask } from './openai-dialect.ts';
import { checkEmptyAnswer, checkToolCalls } from './tool-mistakes.ts';

export interface TokenCounts {
  readonly promptTokens: number;
  readonly generatedTokens: number;
}

const FINISH_REASONS: readonly FinishReason[] = ['stop', 'length', 'tool_calls', 'content_filter'];
/** Limit for one event, and for the text, reasoning and tool calls of one answer together. */
const MAX_CHARACTERS = 1 << 20;
const MAX_TOOL_CALLS = 128;
/** OpenAI's value for a token that is practically impossible. JSON has no infinity. */
const MIN_LOGPROB = -9_999;

export class CompletionStream {
  finishReason: FinishReason | undefined;
  /** The server's latest counts. Most servers send them only at the end. */
  counts: TokenCounts | undefined;
  /** The number of events with generated output. Each stands for at least one token. */
  deltas = 0;
  /** The prompt tokens that the server read from its cache, if it reports them. */
  cachedTokens = 0;
  /** A token limit that the server was not given. Output beyond it is discarded. */
  limitTokens = Infinity;

  protected readonly task: GenerateTask;
  /** While true, output is collected but not passed to `onText`. */
  protected isHeld = false;
  protected outputCharacters = 0;
  private readonly onText: InferenceJob['onText'];
  private readonly content = new TextBuffer();
  private readonly reasoning = new TextBuffer();
  private readonly logprobs: TokenLogprob[] = [];
  private sentLogprobs = 0;
  private sentDeltas = 0;
  private readonly calls: { index: unknown; id: string; name: string; arguments: string }[] = [];
  private partialLine = '';
  private eventData = '';

  constructor(task: GenerateTask, onText: InferenceJob['onText']) {
    this.task = task;
    this.onText = onText;
  }

  get text(): string {
    return this.content.taken;
  }

  /** The server's count so far, or a lower bound if it has sent none. */
  get generatedTokens(): number {
    return Math.max(this.counts?.generatedTokens ?? 0, this.deltas);
  }

  /** True if the answer has reached `limitTokens` before its end. */
  get isFull(): boolean {
    return this.finishReason === undefined && this.generatedTokens >= this.limitTokens;
  }

  /** True once a client may have received a part of the answer, which rules out a second attempt. */
  get hasDelivered(): boolean {
    return this.onText !== undefined && this.sentDeltas > 0;
  }

  get details(): TextDetails {
    return detailsOf(this.reasoning.taken, this.logprobs);
  }

  get toolCalls(): ToolCall[] {
    // A call that was cut off before its arguments must not look complete.
    const noArguments = this.finishReason === 'length' ? '' : '{}';
    return this.calls.map((call) => ({
      id: call.id || `call_${randomUUID().slice(-12)}`,
      type: 'function',
      function: { name: call.name, arguments: call.arguments || noArguments },
    }));
  }

  /** Takes the next part of the response body. Throws if it is malformed or reports an error. */
  push(part: string): void {
    const lines = part.split('\n');
    lines[0] = this.partialLine + lines[0]!;
    this.partialLine = lines.pop()!;
    for (const line of lines) if (!this.isFull) this.readLine(line.endsWith('\r') ? line.slice(0, -1) : line);
    if (this.partialLine.length + this.eventData.length > MAX_CHARACTERS)
      throw malformed('an event is too long');
    if (this.outputCharacters > MAX_CHARACTERS)
      throw new FaultyOutput(`the model's answer exceeds ${MAX_CHARACTERS} characters; set max_tokens`);
    this.flush();
  }

  /** Throws if the response has ended before the answer, or with a faulty tool call. */
  checkEnd(): void {
    if (this.finishReason === undefined)
      throw new UpstreamError("the upstream server's stream ended without a finish reason");
    const isCut = this.finishReason === 'length';
    checkToolCalls(this.task, this.toolCalls, isCut);
    if (this.finishReason !== 'content_filter' && this.calls.length === 0 && this.text.trim() === '')
      checkEmptyAnswer(this.task, this.countDroppedTokens(), isCut);
  }

  /** Estimates the tokens that the server generated but did not send. Only Ollama drops a tool call silently. */
  protected countDroppedTokens(): number {
    return 0;
  }

  /** Passes on the output that has been read. */
  flush(): void {
    if (this.deltas === this.sentDeltas || this.isHeld) return;

    const text = this.content.take();
    if (text !== '' && this.task.sampling.logprobs !== undefined && this.logprobs.length === 0)
      throw new InvalidRequest(
        'unsupported_parameter',
        'the upstream server returns no logprobs; omit logprobs',
      );
    const details = detailsOf(this.reasoning.take(), this.logprobs.slice(this.sentLogprobs));
    this.sentLogprobs = this.logprobs.length;
    this.sentDeltas = this.deltas;
    // The text is empty while the model calls a tool. `onText` then serves as a keep-alive.
    this.onText?.(text, details);
  }

  /** Keeps a stream open while the server is silent (R5.3-5). It never starts one, because the first piece ends failover. */
  keepAlive(): void {
    if (this.sentDeltas > 0) this.onText?.('');
  }

  protected readLine(line: string): void {
    if (line.startsWith('data:')) this.eventData += `${line.slice(5)}\n`;
    // Older versions of llama.cpp send errors in a field of their own.
    else if (line.startsWith('error:')) throw errorOf(200, parseObject(line.slice(6)));
    if (line !== '') return;
    const data = this.eventData.trim();
    this.eventData = '';
    if (data === '' || data === '[DONE]') return;
    const event = parseObject(data);
    if (event === undefined) throw malformed('an event is not a JSON object');
    this.readEvent(event);
  }

  protected readEvent(event: Record<string, unknown>): void {
    if (event['error'] || event['object'] === 'error') throw errorOf(200, event);
    if (event['system_fingerprint'] === 'fp_ollama') throw hiddenOllama();
    const prompt = isObject(event['usage']) && event['usage']['prompt_tokens_details'];
    if (isObject(prompt) && isCount(prompt['cached_tokens'])) this.cachedTokens = prompt['cached_tokens'];
    this.counts = countsOf(event) ?? this.counts;
    const choice: unknown = Array.isArray(event['choices']) ? event['choices'][0] : undefined;
    if (!isObject(choice)) return;
    if (choice['finish_reason'] === 'repetition') throw repeatedToken();
    if (choice['finish_reason']) {
      this.finishReason = FINISH_REASONS.find((reason) => reason === choice['finish_reason']);
      // For example, vLLM ends with `abort` when it shuts down.
      if (this.finishReason === undefined)
        throw new UpstreamError('the upstream server ended the answer abnormally');
    }
    const delta = isObject(choice['delta']) ? choice['delta'] : {};
    const text = stringOf(delta['content'] ?? choice['text']) + stringOf(delta['refusal']);
    const calls: unknown[] = Array.isArray(delta['tool_calls']) ? delta['tool_calls'] : [];
    for (const call of calls) this.addToolCall(call);
    const reasoning = stringOf(delta['reasoning_content'] || delta['reasoning']);
    const logprobs = logprobsOf(choice['logprobs'], this.task.sampling.logprobs);
    if (text !== '' || reasoning !== '' || calls.length > 0 || logprobs.length > 0) this.deltas++;
    this.content.pending += text;
    this.reasoning.pending += reasoning;
    for (const one of logprobs) this.logprobs.push(one);
    this.outputCharacters += text.length + reasoning.length;
  }

  private addToolCall(delta: unknown): void {
    if (!isObject(delta)) throw malformed('a tool call is not an object');
    const fields = isObject(delta['function']) ? delta['function'] : {};
    const id = stringOf(delta['id']);
    const name = stringOf(fields['name']);
    const part = stringOf(fields['arguments']);
    const { index = null } = delta;
    const candidates = this.calls.filter((call) => index === null || call.index === index);
    let call = candidates.findLast((one) => id !== '' && one.id === id) ?? candidates.at(-1);
    // Some servers give every call index 0, and others give every fragment of the arguments a new id.
    const isFragment = name === '' && part !== '';
    const hasNewId = !isFragment && id !== '' && call?.id !== '' && call?.id !== id;
    const restarts = name !== '' && (name !== call?.name || part.startsWith('{'));
    if (
      call === undefined ||
      hasNewId ||
      (restarts && call.name !== '' && parseObject(call.arguments) !== undefined)
    )
      this.calls.push((call = { index, id: '', name: '', arguments: '' }));
    if (this.calls.length > MAX_TOOL_CALLS) throw malformed(`it has more than ${MAX_TOOL_CALLS} tool calls`);
    call.id ||= id;
    call.name ||= name;
    call.arguments += part;
    this.outputCharacters += id.length + name.length + part.length;
  }
}

class TextBuffer {
  taken = '';
  pending = '';

  /** Returns the pending text, except for the first half of a surrogate pair whose second half has not arrived. */
  take(): string {
    const text = this.pending.replace(/[\ud800-\udbff]$/, '');
    this.pending = this.pending.slice(text.length);
    this.taken += text;
    return text;
  }
}

function detailsOf(reasoning: string, logprobs: readonly TokenLogprob[]): TextDetails {
  return { ...(reasoning !== '' && { reasoning }), ...(logprobs.length > 0 && { logprobs }) };
}

/** Reads the format of chat completions, or the parallel lists of text completions. */
function logprobsOf(json: unknown, alternatives: number | undefined): TokenLogprob[] {
  if (alternatives === undefined || !isObject(json)) return [];
  const { content, tokens, token_logprobs: values, top_logprobs: tops } = json;
  const entries =
    Array.isArray(tokens) && Array.isArray(values)
      ? tokens.map((token: unknown, i) => ({
          token,
          logprob: values[i] as unknown,
          top_logprobs: Object.entries(objectsIn(tops)[i] ?? {}).map(([token, logprob]) => ({
            token,
            logprob,
          })),
        }))
      : objectsIn(content);
  const read = ({ token, logprob, bytes }: Record<string, unknown>): Omit<TokenLogprob, 'top_logprobs'> => ({
    token: stringOf(token),
    logprob: Number.isFinite(logprob) ? (logprob as number) : MIN_LOGPROB,
    bytes: Array.isArray(bytes) && bytes.every(isCount) ? bytes : null,
  });
  return entries.map((entry) => {
    const likeliest = objectsIn(entry.top_logprobs)
      .map(read)
      .sort((left, right) => right.logprob - left.logprob);
    return { ...read(entry), top_logprobs: likeliest.slice(0, alternatives) };
  });
}

/** Reads `usage`, or else the running counts that llama.cpp sends with `timings_per_token`. */
function countsOf({ usage, timings }: Record<string, unknown>): TokenCounts | undefined {
  if (isObject(usage) && isCount(usage['prompt_tokens']) && isCount(usage['completion_tokens']))
    return { promptTokens: usage['prompt_tokens'], generatedTokens: usage['completion_tokens'] };
  if (isObject(timings) && isCount(timings['prompt_n']) && isCount(timings['predicted_n'])) {
    const cached = isCount(timings['cache_n']) ? timings['cache_n'] : 0;
    return { promptTokens: cached + timings['prompt_n'], generatedTokens: timings['predicted_n'] };
  }
  return undefined;
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function stringOf(value: unknown): string {
  if (value === undefined || value === null) return '';
  if (typeof value !== 'string') throw malformed('a text field is not a string');
  return value;
}
