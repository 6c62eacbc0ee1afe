/** Writes an answer on an OpenAI or Anthropic route, as one JSON body or as server-sent events. */
import { randomBytes } from 'node:crypto';
import type { Response } from 'express';
import type { Answer } from '../../../core/schema/kinds.ts';
import type { Output, TextDelta, TextDetails } from '../../inference/task.ts';
import { STREAM_HEADERS } from '../inference/answers.ts';
import type { ApiError } from '../base/api-errors.ts';
import { sendApiError } from '../base/apis.ts';
import type { ApiRequest } from './api-request.ts';

export type TextOutput = Extract<Output, { kind: 'text' }>;
export type TokenCounts = Pick<Answer, 'contextTokens' | 'generatedTokens'>;

/** The format of one answer. Every method but `body` returns server-sent events. */
export interface TextFormat {
  body(output: TextOutput, counts: TokenCounts): object;
  start(): string;
  add(delta: Required<TextDelta>): string;
  /** An event without new output, if the format has one. */
  keepAlive?(): string;
  end(output: TextOutput, counts: TokenCounts): string;
  /** Clients treat a stream that merely ends as complete, so a failure needs an event. */
  fail(error: ApiError): string;
}

const COMMENT = ': keep-alive\n\n';
export const JSON_TYPE = 'application/json; charset=utf-8';

export class ApiReply {
  /** The text that has been sent in events. */
  streamed = '';
  private reasoningSent = 0;
  private logprobsSent = 0;
  /** True if no output has been sent since the last call of `keepAlive`. */
  private isIdle = true;
  private readonly response: Response;
  private readonly request: ApiRequest;
  private readonly format: TextFormat;

  constructor(response: Response, request: ApiRequest, format: TextFormat) {
    this.response = response;
    this.request = request;
    this.format = format;
  }

  /** Sends a stream's next part, or a comment if it is empty. Headers wait until then, so that earlier errors get their HTTP status. */
  write(text: string, { reasoning = '', logprobs = [] }: TextDetails): void {
    if (!this.response.headersSent) {
      this.response.writeHead(200, { 'Content-Type': 'text/event-stream; charset=utf-8', ...STREAM_HEADERS });
      this.response.write(this.format.start());
    }
    this.streamed += text;
    this.reasoningSent += reasoning.length;
    this.logprobsSent += logprobs.length;
    const events = this.format.add({ text, reasoning, logprobs });
    if (events !== '') this.isIdle = false;
    this.response.write(events || COMMENT);
  }

  /**
   * Call this periodically. Some clients' timeouts ignore comments, so an idle stream gets an event. Such an event may
   * repeat the whole response, which is too large to send for each empty part.
   */
  keepAlive(): void {
    if (this.isIdle && this.response.headersSent) this.response.write(this.format.keepAlive?.() ?? COMMENT);
    else this.write('', {});
    this.isIdle = true;
  }

  finish(output: TextOutput, counts: TokenCounts): void {
    if (!this.request.isStreamed) return this.sendJson(this.format.body(output, counts));
    const text = output.text.slice(this.streamed.length);
    const reasoning = output.reasoning?.slice(this.reasoningSent) ?? '';
    const logprobs = output.logprobs?.slice(this.logprobsSent) ?? [];
    if (text.length + reasoning.length + logprobs.length > 0 || !this.response.headersSent)
      this.write(text, { reasoning, logprobs });
    this.response.end(this.format.end(output, counts));
  }

  fail(error: ApiError): void {
    if (this.response.headersSent) this.response.end(this.format.fail(error));
    else sendApiError(this.response, error);
  }

  /** Avoids `response.json`, which hashes the body for an ETag that no client can use. */
  private sendJson(body: object): void {
    this.response.setHeader('Content-Type', JSON_TYPE).end(JSON.stringify(body));
  }
}

/** Returns a server-sent event that is named after its data's type. */
export function namedEvent(data: { readonly type: string; readonly [field: string]: unknown }): string {
  return `event: ${data.type}\ndata: ${JSON.stringify(data)}\n\n`;
}

export function createId(prefix: string): string {
  return `${prefix}_${randomBytes(16).toString('hex')}`;
}
