/** The answer format of `/responses`: a list of output items, each of which a stream opens, extends and closes. */
import {
  isAllReasoning,
  type FinishReason,
  type TextDelta,
  type TokenLogprob,
  type ToolCall,
} from '../../inference/task.ts';
import type { ApiError } from '../base/api-errors.ts';
import { OPENAI } from '../base/apis.ts';
import {
  createId,
  namedEvent,
  type TextFormat,
  type TextOutput,
  type TokenCounts,
} from '../api/api-reply.ts';
import type { CallerItems } from './recent-items.ts';
import type { ResponsesRequest } from './responses-request.ts';

/** The names of each text item's fields and events. Reasoning is sent as a summary, because more clients display that. */
const KINDS = {
  message: {
    prefix: 'msg',
    list: 'content',
    part: 'output_text',
    partEvent: 'content_part',
    textEvent: 'output_text',
  },
  reasoning: {
    prefix: 'rs',
    list: 'summary',
    part: 'summary_text',
    partEvent: 'reasoning_summary_part',
    textEvent: 'reasoning_summary_text',
  },
} as const;
const INCOMPLETE_REASONS: Partial<Record<FinishReason, string>> = {
  length: 'max_output_tokens',
  content_filter: 'content_filter',
};

interface TextItem {
  readonly type: keyof typeof KINDS;
  readonly id: string;
  text: string;
  readonly logprobs: TokenLogprob[];
}

export class ResponsesFormat implements TextFormat {
  private readonly request: ResponsesRequest;
  private readonly recent: CallerItems;
  private readonly id = createId('resp');
  private readonly created = Math.floor(Date.now() / 1_000);
  private readonly output: object[] = [];
  private open: TextItem | null = null;
  private readonly events: string[] = [];
  private sequence = 0;

  constructor(request: ResponsesRequest, recent: CallerItems) {
    this.request = request;
    this.recent = recent;
  }

  body(output: TextOutput, counts: TokenCounts): object {
    this.add({ reasoning: '', logprobs: [], ...output });
    return this.complete(output, counts);
  }

  start(): string {
    const response = this.describe('in_progress');
    this.emit('response.created', { response });
    this.emit('response.in_progress', { response });
    return this.takeEvents();
  }

  add({ text, reasoning, logprobs }: Required<TextDelta>): string {
    if (reasoning !== '') this.extend('reasoning', reasoning, []);
    if (text !== '' || (logprobs.length > 0 && this.open?.type !== 'reasoning'))
      this.extend('message', text, logprobs);
    return this.takeEvents();
  }

  /** Clients replace their copy of the response with this one, so it includes the open item. */
  keepAlive(): string {
    const { open, output } = this;
    const unfinished = open === null ? [] : [itemOf(open, 'in_progress', [partOf(open)])];
    const response = this.describe('in_progress', { output: [...output, ...unfinished] });
    this.emit('response.in_progress', { response });
    return this.takeEvents();
  }

  end(output: TextOutput, counts: TokenCounts): string {
    const response = this.complete(output, counts);
    this.emit(`response.${response.status}`, { response });
    return this.takeEvents();
  }

  fail(error: ApiError): string {
    const { code, message, param } = error;
    // The documented event is flat, but OpenAI's clients raise an exception only for a nested `error`.
    this.emit('error', { code, message, param, ...OPENAI.bodyOf(error) });
    // Codex repeats a failed response five times, unless its code is one of OpenAI's own for a refusal.
    const isRefusal = error.status === 400 && code !== 'context_length_exceeded';
    const failure = { code: isRefusal ? 'invalid_prompt' : code, message };
    this.emit('response.failed', { response: this.describe('failed', { error: failure }) });
    return this.takeEvents();
  }

  private complete(output: TextOutput, { contextTokens, generatedTokens }: TokenCounts): { status: string } {
    const { finishReason, toolCalls = [], cachedTokens = 0 } = output;
    const reason = INCOMPLETE_REASONS[finishReason];
    const status = reason === undefined ? 'completed' : 'incomplete';
    if (this.open === null && toolCalls.length === 0) this.openText('message');
    this.closeText(status);
    for (const call of toolCalls) this.addCall(call, status);
    const usage = {
      input_tokens: contextTokens,
      input_tokens_details: { cached_tokens: cachedTokens, cache_write_tokens: 0 },
      output_tokens: generatedTokens,
      // Clients require this field, but nodes cannot divide the count between reasoning and text.
      output_tokens_details: { reasoning_tokens: isAllReasoning(output) ? generatedTokens : 0 },
      total_tokens: contextTokens + generatedTokens,
    };
    return this.describe(status, { usage, ...(reason !== undefined && { incomplete_details: { reason } }) });
  }

  private extend(type: TextItem['type'], delta: string, logprobs: readonly TokenLogprob[]): void {
    const item = this.open?.type === type ? this.open : this.openText(type);
    item.text += delta;
    for (const token of logprobs) item.logprobs.push(token);
    this.emitPart(item, `${KINDS[type].textEvent}.delta`, { delta, logprobs });
  }

  private openText(type: TextItem['type']): TextItem {
    this.closeText('completed');
    const item: TextItem = { type, id: createId(KINDS[type].prefix), text: '', logprobs: [] };
    this.open = item;
    this.emitItem('output_item.added', { item: itemOf(item, 'in_progress', []) });
    this.emitPart(item, `${KINDS[type].partEvent}.added`, { part: partOf(item) });
    return item;
  }

  private closeText(status: string): void {
    const item = this.open;
    if (item === null) return;
    this.open = null;
    this.emitPart(item, `${KINDS[item.type].textEvent}.done`, { text: item.text, logprobs: item.logprobs });
    this.emitPart(item, `${KINDS[item.type].partEvent}.done`, { part: partOf(item) });
    this.closeItem(itemOf(item, status, [partOf(item)]));
  }

  private addCall({ id: callId, function: { name, arguments: given } }: ToolCall, status: string): void {
    const called = { ...this.request.tools.resolve(name), arguments: given };
    const item = { type: 'function_call', id: createId('fc'), call_id: callId, ...called, status };
    this.emitItem('output_item.added', { item: { ...item, arguments: '', status: 'in_progress' } });
    this.emitItem('function_call_arguments.delta', { item_id: item.id, delta: given });
    this.emitItem('function_call_arguments.done', { item_id: item.id, name: called.name, arguments: given });
    this.closeItem(item);
  }

  private closeItem(item: { id: string }): void {
    this.emitItem('output_item.done', { item });
    this.output.push(item);
    if (this.request.mayKeepItems) this.recent.set(item.id, JSON.stringify(item, omitLogprobs));
  }

  private describe(status: string, fields: object = {}): { status: string } {
    const { id, created, request, output } = this;
    const head = { id, object: 'response', created_at: created, model: request.model, output, store: false };
    const empty = { error: null, incomplete_details: null, usage: null };
    return { ...head, ...empty, ...request.settings, status, ...fields };
  }

  private emitPart({ id, type }: TextItem, name: string, fields: object): void {
    this.emitItem(name, { item_id: id, [`${KINDS[type].list}_index`]: 0, ...fields });
  }

  private emitItem(name: string, fields: object): void {
    this.emit(`response.${name}`, { output_index: this.output.length, ...fields });
  }

  private emit(type: string, fields: object): void {
    if (!this.request.isStreamed) return;
    this.events.push(namedEvent({ type, sequence_number: this.sequence++, ...fields }));
  }

  private takeEvents(): string {
    return this.events.splice(0).join('');
  }
}

function itemOf(
  { type, id }: TextItem,
  status: string,
  parts: readonly object[],
): { type: string; id: string } {
  return { type, id, ...(type === 'message' && { role: 'assistant', status }), [KINDS[type].list]: parts };
}

function partOf({ type, text, logprobs }: TextItem): object {
  return { type: KINDS[type].part, text, ...(type === 'message' && { annotations: [], logprobs }) };
}

function omitLogprobs(key: string, value: unknown): unknown {
  return key === 'logprobs' ? undefined : value;
}
