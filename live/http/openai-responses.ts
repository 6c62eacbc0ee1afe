/** Writes answers in OpenAI's formats, as one JSON body or as server-sent events. */
import { randomUUID } from 'node:crypto';
import type { Response } from 'express';
import type { Answer } from '../../core/schema/kinds.ts';
import type { Output } from '../inference/task.ts';
import { STREAM_HEADERS } from './answers.ts';
import { sendApiError, type ApiError } from './openai-errors.ts';
import type { ApiRequest } from './openai-requests.ts';

type TextOutput = Extract<Output, { kind: 'text' }>;

export class ApiResponse {
  /** The text that has been sent in chunks. */
  streamed = '';
  private readonly response: Response;
  private readonly request: ApiRequest;
  private readonly isChat: boolean;
  private readonly id: string;
  private readonly created = Math.floor(Date.now() / 1_000);

  constructor(response: Response, request: ApiRequest) {
    this.response = response;
    this.request = request;
    this.isChat = request.task.kind === 'chat';
    this.id = `${this.isChat ? 'chatcmpl' : 'cmpl'}-${randomUUID()}`;
  }

  /** Sends the next part of a stream. Headers wait for the first part, so that earlier errors get their HTTP status. */
  write(text: string): void {
    if (!this.response.headersSent) {
      this.response.writeHead(200, { 'Content-Type': 'text/event-stream; charset=utf-8', ...STREAM_HEADERS });
      if (this.isChat) this.sendChunk({ delta: { role: 'assistant', content: '' } });
    }
    this.streamed += text;
    if (text === '') this.response.write(': keep-alive\n\n');
    else this.sendChunk(this.isChat ? { delta: { content: text } } : { text });
  }

  finish(output: Output, { contextTokens, generatedTokens }: Answer): void {
    const usage = { prompt_tokens: contextTokens, total_tokens: contextTokens + generatedTokens };
    if (output.kind === 'embeddings') this.sendEmbeddings(output.vectors, usage);
    else if (this.request.isStreamed)
      this.endStream(output, { ...usage, completion_tokens: generatedTokens });
    else this.sendText(output, { ...usage, completion_tokens: generatedTokens });
  }

  /** Clients treat a stream that merely ends as complete, so a failure is sent as an event and `[DONE]` is left out. */
  fail(error: ApiError): void {
    if (!this.response.headersSent) return sendApiError(this.response, error);
    this.sendEvent(error);
    this.response.end();
  }

  private sendEmbeddings(vectors: readonly Float32Array[], usage: object): void {
    const data = vectors.map((vector, index) => ({
      object: 'embedding',
      index,
      embedding: this.request.isBase64
        ? Buffer.from(vector.buffer, vector.byteOffset, vector.byteLength).toString('base64')
        : [...vector],
    }));
    this.sendJson({ object: 'list', data, model: this.request.model, usage });
  }

  private sendText({ text, finishReason, toolCalls = [] }: TextOutput, usage: object): void {
    const hasCalls = toolCalls.length > 0;
    const content = hasCalls && text === '' ? null : text;
    const message = {
      role: 'assistant',
      content,
      refusal: null,
      ...(hasCalls ? { tool_calls: toolCalls } : {}),
    };
    const choice = {
      index: 0,
      ...(this.isChat ? { message } : { text }),
      logprobs: null,
      finish_reason: finishReason,
    };
    this.sendJson({ ...this.head('chat.completion'), choices: [choice], usage });
  }

  private endStream({ text, finishReason, toolCalls = [] }: TextOutput, usage: object): void {
    const rest = text.slice(this.streamed.length);
    if (rest !== '' || !this.response.headersSent) this.write(rest);
    if (toolCalls.length > 0)
      this.sendChunk({ delta: { tool_calls: toolCalls.map((call, index) => ({ index, ...call })) } });
    this.sendChunk({ ...(this.isChat ? { delta: {} } : { text: '' }), finish_reason: finishReason });
    if (this.request.includesUsage)
      this.sendEvent({ ...this.head('chat.completion.chunk'), choices: [], usage });
    this.response.end('data: [DONE]\n\n');
  }

  private sendChunk(choice: object): void {
    this.sendEvent({
      ...this.head('chat.completion.chunk'),
      choices: [{ index: 0, logprobs: null, finish_reason: null, ...choice }],
      ...(this.request.includesUsage ? { usage: null } : {}),
    });
  }

  private sendEvent(data: object): void {
    this.response.write(`data: ${JSON.stringify(data)}\n\n`);
  }

  /** Avoids `response.json`, which hashes the body for an ETag that no client can use. */
  private sendJson(body: object): void {
    this.response.setHeader('Content-Type', 'application/json; charset=utf-8').end(JSON.stringify(body));
  }

  private head(chatObject: string): object {
    const { id, created, isChat, request } = this;
    return { id, object: isChat ? chatObject : 'text_completion', created, model: request.model };
  }
}
