/** The answer format of `/chat/completions` and `/completions`. */
import { randomUUID } from 'node:crypto';
import { isAllReasoning, type TextDelta, type TokenLogprob } from '../../inference/task.ts';
import type { ApiError } from '../base/api-errors.ts';
import { OPENAI } from '../base/apis.ts';
import type { TextFormat, TextOutput, TokenCounts } from '../api/api-reply.ts';
import type { CompletionRequest } from './openai-requests.ts';

export class CompletionsFormat implements TextFormat {
  private readonly request: CompletionRequest;
  private readonly isChat: boolean;
  private readonly id: string;
  private readonly created = Math.floor(Date.now() / 1_000);
  /** The position of the next token, counted from the start of the prompt. */
  private textOffset: number;

  constructor(request: CompletionRequest) {
    this.request = request;
    this.isChat = request.task.kind === 'chat';
    this.id = `${this.isChat ? 'chatcmpl' : 'cmpl'}-${randomUUID()}`;
    this.textOffset = request.task.kind === 'complete' ? request.task.prompt.length : 0;
  }

  body(output: TextOutput, counts: TokenCounts): object {
    const { text, reasoning, logprobs, finishReason, toolCalls = [] } = output;
    const hasCalls = toolCalls.length > 0;
    const message = {
      role: 'assistant',
      content: hasCalls && text === '' ? null : text,
      refusal: null,
      ...reasoningFields(reasoning),
      ...(hasCalls && { tool_calls: toolCalls }),
    };
    const choice = {
      index: 0,
      ...(this.isChat ? { message } : { text }),
      logprobs: logprobs === undefined ? null : this.formatLogprobs(logprobs),
      finish_reason: finishReason,
    };
    return { ...this.head('chat.completion'), choices: [choice], usage: usageOf(output, counts) };
  }

  start(): string {
    return this.isChat ? this.chunk({ delta: { role: 'assistant', content: '' } }) : '';
  }

  add({ text, reasoning, logprobs }: Required<TextDelta>): string {
    // Some clients read either reasoning or text from a chunk, but not both.
    const thought = this.isChat && reasoning !== '' ? this.chunk({ delta: reasoningFields(reasoning) }) : '';
    if (text === '' && logprobs.length === 0) return thought;
    const choice = {
      ...(this.isChat ? { delta: { content: text } } : { text }),
      ...(logprobs.length > 0 && { logprobs: this.formatLogprobs(logprobs) }),
    };
    return thought + this.chunk(choice);
  }

  end(output: TextOutput, counts: TokenCounts): string {
    const { finishReason, toolCalls = [] } = output;
    const events = toolCalls.map((call, index) =>
      this.chunk({ delta: { tool_calls: [{ index, ...call }] } }),
    );
    events.push(this.chunk({ ...(this.isChat ? { delta: {} } : { text: '' }), finish_reason: finishReason }));
    if (this.request.includesUsage)
      events.push(
        eventOf({ ...this.head('chat.completion.chunk'), choices: [], usage: usageOf(output, counts) }),
      );
    return `${events.join('')}data: [DONE]\n\n`;
  }

  fail(error: ApiError): string {
    return eventOf(OPENAI.bodyOf(error));
  }

  private formatLogprobs(tokens: readonly TokenLogprob[]): object {
    if (this.isChat) return { content: tokens, refusal: null };
    return {
      tokens: tokens.map(({ token }) => token),
      token_logprobs: tokens.map(({ logprob }) => logprob),
      top_logprobs: tokens.map(({ top_logprobs: top }) =>
        Object.fromEntries(top.map(({ token, logprob }) => [token, logprob])),
      ),
      text_offset: tokens.map(({ token }) => (this.textOffset += token.length) - token.length),
    };
  }

  private chunk(choice: object): string {
    return eventOf({
      ...this.head('chat.completion.chunk'),
      choices: [{ index: 0, logprobs: null, finish_reason: null, ...choice }],
      ...(this.request.includesUsage ? { usage: null } : {}),
    });
  }

  private head(chatObject: string): object {
    const { id, created, isChat, request } = this;
    return { id, object: isChat ? chatObject : 'text_completion', created, model: request.model };
  }
}

/** Servers disagree on the field's name, and a client may know only one. */
function reasoningFields(reasoning = ''): object {
  return reasoning === '' ? {} : { reasoning_content: reasoning, reasoning };
}

function usageOf(output: TextOutput, { contextTokens, generatedTokens }: TokenCounts): object {
  const { cachedTokens } = output;
  return {
    prompt_tokens: contextTokens,
    completion_tokens: generatedTokens,
    total_tokens: contextTokens + generatedTokens,
    ...(cachedTokens !== undefined && { prompt_tokens_details: { cached_tokens: cachedTokens } }),
    ...(isAllReasoning(output) && { completion_tokens_details: { reasoning_tokens: generatedTokens } }),
  };
}

function eventOf(data: object): string {
  return `data: ${JSON.stringify(data)}\n\n`;
}
