/** Reads the server-sent events of a streamed chat or text completion, and assembles the answer. */
import type { FinishReason, ToolCall } from '../inference/task.ts';
import { isObject } from './config.ts';
import { errorOf, malformed, parseObject, UpstreamError } from './errors.ts';

export interface TokenCounts {
  readonly promptTokens: number;
  readonly generatedTokens: number;
}

const FINISH_REASONS: readonly FinishReason[] = ['stop', 'length', 'tool_calls', 'content_filter'];
/** Limit for one event, and for the text and tool calls of one answer together. */
const MAX_CHARACTERS = 1 << 20;
const MAX_TOOL_CALLS = 128;

export class CompletionStream {
  text = '';
  finishReason: FinishReason | undefined;
  /** The server's latest counts. Most servers send them only at the end. */
  counts: TokenCounts | undefined;
  /** The number of events with generated output. Each stands for at least one token. */
  deltas = 0;

  private readonly onText: ((text: string) => void) | undefined;
  private readonly calls = new Map<unknown, { id: string; name: string; arguments: string }>();
  private lastCall: unknown = 0;
  private outputCharacters = 0;
  private partialLine = '';
  private eventData = '';
  /** The first half of a surrogate pair whose second half has not arrived. */
  private heldBack = '';

  constructor(onText?: (text: string) => void) {
    this.onText = onText;
  }

  get toolCalls(): ToolCall[] {
    return [...this.calls.values()].map(({ id, ...call }, i) => ({
      id: id || `call_${i}`,
      type: 'function',
      function: call,
    }));
  }

  /** Takes the next part of the response body. Throws if it is malformed or reports an error. */
  push(part: string): void {
    const lines = part.split('\n');
    lines[0] = this.partialLine + lines[0]!;
    this.partialLine = lines.pop()!;
    const before = this.deltas;
    let text = this.heldBack;
    for (const line of lines) text += this.readLine(line.endsWith('\r') ? line.slice(0, -1) : line);
    if (this.partialLine.length + this.eventData.length > MAX_CHARACTERS)
      throw malformed('an event is too long');
    if (this.outputCharacters > MAX_CHARACTERS)
      throw new UpstreamError(
        `the upstream server's answer exceeds ${MAX_CHARACTERS} characters; set max_tokens`,
      );
    if (this.deltas === before) return;

    const last = text.charCodeAt(text.length - 1);
    const end = last >= 0xd800 && last <= 0xdbff ? text.length - 1 : text.length;
    this.heldBack = text.slice(end);
    this.text += text.slice(0, end);
    // The text is empty while the model reasons or calls a tool. `onText` then serves as a keep-alive.
    this.onText?.(text.slice(0, end));
  }

  /** Returns the text that the line adds to the answer. */
  private readLine(line: string): string {
    if (line.startsWith('data:')) this.eventData += `${line.slice(5)}\n`;
    // Older versions of llama.cpp send errors in a field of their own.
    else if (line.startsWith('error:')) throw errorOf(200, parseObject(line.slice(6)));
    if (line !== '') return '';
    const data = this.eventData.trim();
    this.eventData = '';
    if (data === '' || data === '[DONE]') return '';
    const event = parseObject(data);
    if (event === undefined) throw malformed('an event is not a JSON object');
    return this.readEvent(event);
  }

  private readEvent(event: Record<string, unknown>): string {
    if (event['error'] || event['object'] === 'error') throw errorOf(200, event);
    this.counts = countsOf(event) ?? this.counts;
    const choice: unknown = Array.isArray(event['choices']) ? event['choices'][0] : undefined;
    if (!isObject(choice)) return '';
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
    if (text !== '' || calls.length > 0 || delta['reasoning_content'] || delta['reasoning']) this.deltas++;
    this.outputCharacters += text.length;
    return text;
  }

  private addToolCall(delta: unknown): void {
    if (!isObject(delta)) throw malformed('a tool call is not an object');
    const fields = isObject(delta['function']) ? delta['function'] : {};
    const [id, name, part] = [stringOf(delta['id']), stringOf(fields['name']), stringOf(fields['arguments'])];
    // Without an index, a new id starts a new call.
    this.lastCall = delta['index'] ?? (id || this.lastCall);
    const call = this.calls.get(this.lastCall) ?? { id: '', name: '', arguments: '' };
    this.calls.set(this.lastCall, call);
    if (this.calls.size > MAX_TOOL_CALLS) throw malformed(`it has more than ${MAX_TOOL_CALLS} tool calls`);
    call.id ||= id;
    call.name ||= name;
    call.arguments += part;
    this.outputCharacters += id.length + name.length + part.length;
  }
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
