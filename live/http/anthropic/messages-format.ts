/** The answer format of `/v1/messages`: a list of content blocks, each of which a stream starts, extends and stops. */
import type { TextDelta, ToolCall } from '../../inference/task.ts';
import { parseObject } from '../../upstream/errors.ts';
import {
  createId,
  namedEvent,
  type TextFormat,
  type TextOutput,
  type TokenCounts,
} from '../api/api-reply.ts';
import type { ApiError } from '../base/api-errors.ts';
import { ANTHROPIC } from '../base/apis.ts';

/** Clients discard a thinking block that has no signature. The gateway checks none. */
const SIGNATURE = 'unsigned';

interface ToolUse {
  readonly type: 'tool_use';
  readonly id: string;
  readonly name: string;
  readonly input: object;
}

export class MessagesFormat implements TextFormat {
  private readonly model: string;
  private readonly id = createId('msg');
  /** The index of the last block that was started. */
  private index = -1;
  private openType: string | null = null;

  constructor(model: string) {
    this.model = model;
  }

  body(output: TextOutput, counts: TokenCounts): object {
    const { text, reasoning = '' } = output;
    const { stopReason, calls } = endingOf(output);
    const content = [
      ...(reasoning === '' ? [] : [{ type: 'thinking', thinking: reasoning, signature: SIGNATURE }]),
      ...(text === '' ? [] : [{ type: 'text', text, citations: null }]),
      ...calls,
    ];
    return this.describe(content, stopReason, usageOf(counts, output.cachedTokens));
  }

  /** Most servers count the prompt only at the end, so `message_delta` carries all counts. */
  start(): string {
    const usage = usageOf({ contextTokens: 0, generatedTokens: 0 });
    return namedEvent({ type: 'message_start', message: this.describe([], null, usage) });
  }

  add({ text, reasoning }: Required<TextDelta>): string {
    let events = '';
    if (reasoning !== '') {
      if (this.openType !== 'thinking')
        events += this.startBlock({ type: 'thinking', thinking: '', signature: '' });
      events += this.extendBlock({ type: 'thinking_delta', thinking: reasoning });
    }
    if (text !== '') {
      if (this.openType !== 'text') events += this.startBlock({ type: 'text', text: '', citations: null });
      events += this.extendBlock({ type: 'text_delta', text });
    }
    return events;
  }

  keepAlive(): string {
    return namedEvent({ type: 'ping' });
  }

  end(output: TextOutput, counts: TokenCounts): string {
    const { stopReason, calls } = endingOf(output);
    const events = calls.flatMap((call) => [
      this.startBlock({ ...call, input: {} }),
      this.extendBlock({ type: 'input_json_delta', partial_json: JSON.stringify(call.input) }),
    ]);
    const delta = { stop_reason: stopReason, stop_sequence: null, stop_details: null };
    events.push(
      this.stopBlock(),
      namedEvent({ type: 'message_delta', delta, usage: usageOf(counts, output.cachedTokens) }),
      namedEvent({ type: 'message_stop' }),
    );
    return events.join('');
  }

  fail(error: ApiError): string {
    return namedEvent({ type: 'error', ...ANTHROPIC.bodyOf(error) });
  }

  private startBlock(block: { readonly type: string; readonly [field: string]: unknown }): string {
    const stop = this.stopBlock();
    this.openType = block.type;
    return stop + namedEvent({ type: 'content_block_start', index: ++this.index, content_block: block });
  }

  private extendBlock(delta: object): string {
    return namedEvent({ type: 'content_block_delta', index: this.index, delta });
  }

  private stopBlock(): string {
    if (this.openType === null) return '';
    const signature =
      this.openType === 'thinking' ? this.extendBlock({ type: 'signature_delta', signature: SIGNATURE }) : '';
    this.openType = null;
    return signature + namedEvent({ type: 'content_block_stop', index: this.index });
  }

  private describe(content: readonly object[], stopReason: string | null, usage: object): object {
    return {
      id: this.id,
      type: 'message',
      role: 'assistant',
      model: this.model,
      content,
      stop_reason: stopReason,
      stop_sequence: null,
      stop_details: null,
      usage,
    };
  }
}

/** The answer of `/v1/messages/count_tokens`, which is never streamed. */
export class TokenCountFormat extends MessagesFormat {
  override body(_output: TextOutput, { contextTokens }: TokenCounts): object {
    return { input_tokens: contextTokens };
  }
}

/**
 * Agents run every `tool_use` block, whatever the stop reason, so an answer that was cut has none. An answer with
 * arguments that are not a JSON object counts as cut, because a block cannot hold them.
 */
function endingOf({ finishReason, toolCalls = [] }: TextOutput): { stopReason: string; calls: ToolUse[] } {
  if (finishReason === 'content_filter') return { stopReason: 'refusal', calls: [] };
  const calls = toolCalls.flatMap((call) => toolUseOf(call) ?? []);
  if (finishReason === 'length' || calls.length < toolCalls.length)
    return { stopReason: 'max_tokens', calls: [] };
  return { stopReason: calls.length > 0 ? 'tool_use' : 'end_turn', calls };
}

function toolUseOf({ id, function: { name, arguments: given } }: ToolCall): ToolUse | null {
  const input = parseObject(given || '{}');
  return input === undefined ? null : { type: 'tool_use', id, name, input };
}

/** Anthropic's `input_tokens` excludes the tokens that came from the cache. */
function usageOf({ contextTokens, generatedTokens }: TokenCounts, cachedTokens = 0): object {
  const readTokens = Math.min(cachedTokens, contextTokens);
  return {
    input_tokens: contextTokens - readTokens,
    cache_creation_input_tokens: 0,
    cache_read_input_tokens: readTokens,
    output_tokens: generatedTokens,
  };
}
