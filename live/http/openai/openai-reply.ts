/** Writes an answer on an OpenAI route, as one JSON body or as server-sent events. */
import { pipeline } from 'node:stream/promises';
import type { Response } from 'express';
import type { Answer } from '../../../core/schema/kinds.ts';
import type { Output, TextDelta, TextDetails } from '../../inference/task.ts';
import { STREAM_HEADERS } from '../inference/answers.ts';
import { sendApiError, type ApiError } from '../base/openai-errors.ts';
import type { ApiRequest } from './openai-requests.ts';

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
const JSON_TYPE = 'application/json; charset=utf-8';
const SLICE_CHARACTERS = 256 * 1024;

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

  /** Encodes the vectors as the client reads them, because their JSON is up to five times their size. */
  async sendEmbeddings(vectors: readonly Float32Array[], tokens: number): Promise<void> {
    this.response.setHeader('Content-Type', JSON_TYPE);
    // The only possible failure is that the client disconnects.
    await pipeline(this.encodeEmbeddings(vectors, tokens), this.response).catch(() => undefined);
  }

  private *encodeEmbeddings(vectors: readonly Float32Array[], tokens: number): Generator<string> {
    let text = '{"object":"list","data":[';
    for (const [index, vector] of vectors.entries()) {
      const embedding = this.request.isBase64
        ? Buffer.from(vector.buffer, vector.byteOffset, vector.byteLength).toString('base64')
        : [...vector];
      text += (index === 0 ? '' : ',') + JSON.stringify({ object: 'embedding', index, embedding });
      if (text.length < SLICE_CHARACTERS) continue;
      yield text;
      text = '';
    }
    const usage = { prompt_tokens: tokens, total_tokens: tokens };
    yield `${text}],"model":${JSON.stringify(this.request.model)},"usage":${JSON.stringify(usage)}}`;
  }

  /** Avoids `response.json`, which hashes the body for an ETag that no client can use. */
  private sendJson(body: object): void {
    this.response.setHeader('Content-Type', JSON_TYPE).end(JSON.stringify(body));
  }
}
