/** Runs the requests of the OpenAI and Anthropic routes, as the authenticated caller or else as the default user. */
import { pipeline } from 'node:stream/promises';
import type { Request, Response } from 'express';
import type { Grant } from '../../../core/economy/api-keys/documents.ts';
import type { Answer } from '../../../core/schema/kinds.ts';
import { CANCELLED, OK, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { COMMUNITY } from '../../../core/trust/attestation.ts';
import { imagesOf, type EmbedTask, type Output, type Task } from '../../inference/task.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { KeyRequests } from '../access/api-key-access.ts';
import { callerOf } from '../access/guard.ts';
import { defaultRegionsOf, userPortOf } from '../access/user-listener.ts';
import { ApiError, errorOfOutcome } from '../base/api-errors.ts';
import { apiOf, OPENAI, sendApiError } from '../base/apis.ts';
import { readPlacementTerms, type PlacementTerms } from '../base/ask-request.ts';
import { nameOf, requestIdOf } from '../base/http-replies.ts';
import { bodySizes } from '../base/json-body.ts';
import { arrivalMsOf } from '../base/open-requests.ts';
import { disconnectSignal, keepAlive, maxDeadlineMsOf, readOutput } from '../inference/answers.ts';
import type { Client, GatewayUser } from '../inference/gateway-user.ts';
import type { Metrics } from '../metrics.ts';
import { ApiReply, JSON_TYPE, type TextFormat } from './api-reply.ts';
import type { ApiRequest } from './api-request.ts';
import { EmbeddingBatches, type Served } from './embedding-batches.ts';

/** This is below `MAX_PROMPT_BYTES`. Base64 adds a third to an image's size. */
export const BODY_LIMIT = 16 << 20;
const MAX_TEXT_BYTES = 3 << 20;
export const TOO_LARGE = new ApiError(
  413,
  'request_too_large',
  'The request exceeds 16 MiB (about 12 MB of image files), or 3 MiB without its images. Send fewer or smaller images, or less text.',
);
const REGIONS_HEADER = 'Watershed-Regions';
const TRUST_HEADER = 'Watershed-Min-Trust';

/** A request that is within the limits of its API key. */
interface Admitted {
  /** Runs the request's task, or a part of it. */
  readonly ask: (task: Task, batch?: number) => Promise<Served>;
  readonly leftMs: () => number;
  /** Ends the reservation against the key's quota. */
  readonly release: () => void;
}

export class ApiCalls {
  private readonly live: LiveNode;
  private readonly user: GatewayUser;
  private readonly keys: KeyRequests;
  private readonly metrics: Metrics;
  private readonly batches: EmbeddingBatches;

  constructor(live: LiveNode, user: GatewayUser, keys: KeyRequests, metrics: Metrics) {
    this.live = live;
    this.user = user;
    this.keys = keys;
    this.metrics = metrics;
    this.batches = new EmbeddingBatches(user.batches);
  }

  async generate(response: Response, asked: ApiRequest, format: TextFormat): Promise<void> {
    const reply = new ApiReply(response, asked, format);
    const { ask, release } = await this.admit(response, asked, reply);
    if (asked.isStreamed) keepAlive(response, () => reply.keepAlive());
    try {
      const result = this.conclude(response, await ask(asked.task));
      if (result instanceof ApiError) reply.fail(result);
      else if (result.output.kind === 'text') reply.finish(result.output, result.answer);
    } finally {
      release();
    }
  }

  /** @param encode yields the response's body, as the client reads it */
  async embed(
    response: Response,
    asked: ApiRequest & { readonly task: EmbedTask },
    encode: (vectors: readonly Float32Array[], tokens: number) => Iterable<string>,
  ): Promise<void> {
    const { req: request } = response;
    const { model } = asked;
    const truncate = userPortOf(request)?.config.truncate?.includes(model);
    const task = { ...asked.task, ...(truncate === true && { truncate }) };
    const person = callerOf(request)?.peer ?? this.user.peer;
    const deliver = async (served: Served): Promise<void> => {
      const result = this.conclude(response, served);
      if (result instanceof ApiError) return sendApiError(response, result);
      if (result.output.kind !== 'embeddings') return;
      const body = encode(result.output.vectors, result.answer.contextTokens);
      // The only possible failure is that the client disconnects.
      await pipeline(body, response.setHeader('Content-Type', JSON_TYPE)).catch(() => undefined);
    };
    const { ask, leftMs, release } = await this.admit(response, { ...asked, task });
    try {
      await this.batches.serve({ request, person, model, task, leftMs, ask }, deliver);
    } finally {
      release();
    }
  }

  /** Rejects with ApiError or Denied. `reply` receives the pieces of a stream. */
  private async admit(response: Response, asked: ApiRequest, reply?: ApiReply): Promise<Admitted> {
    const { live, user, keys, metrics } = this;
    const { req: request } = response;
    const caller = callerOf(request);
    const { model, task, maxTokens, isStreamed, cacheScope = '' } = asked;
    const imageBytes = imagesOf(task).reduce((sum, url) => sum + url.length, 0);
    if (bodySizes.get(request)! - imageBytes > MAX_TEXT_BYTES) throw TOO_LARGE;
    const terms = readHeaders(request, defaultRegionsOf(live, request), caller?.key?.grant);
    const deadlineMs = maxDeadlineMsOf(live);
    const question = { model, task, maxTokens, isStreamed, cacheScope, ...terms, deadlineMs };
    const client: Client = {
      signal: disconnectSignal(response),
      onPiece: (text, { source, provider }, details) => {
        if (!response.headersSent && source)
          setSource(live, response, { ...source, provider: provider ?? '' });
        reply?.write(text, details);
      },
    };
    const release = caller?.key && (await keys.admit(caller.key, question, null, client.signal));
    const waitedMs = (): number => performance.now() - arrivalMsOf(response);
    const ask = async (partTask: Task, batch?: number): Promise<Served> => {
      const part = { ...question, task: partTask };
      const waiter = { ...client, batch, waitedMs: waitedMs() };
      const ending = await (caller === undefined
        ? user.ask(part, null, waiter)
        : caller.key === undefined
          ? user.askFor(caller.peer, part, null, waiter)
          : keys.ask(caller.key, part, null, waiter));
      metrics.observe((ending.endedWallUs - ending.askedWallUs) / 1_000_000);
      const output = readOutput(live, ending, reply?.streamed ?? '');
      // These routes have no idempotency keys, so no retry will ask for the answer again.
      if (output !== null) live.contents.forget(ending.answer!.answer.hash);
      return { ending, output };
    };
    return { ask, leftMs: () => deadlineMs - waitedMs(), release: () => release?.() };
  }

  /** Sets the headers that describe an outcome. Returns the answer, whose kind matches the task, or the error to send. */
  private conclude(
    response: Response,
    { ending, output }: Served,
  ): ApiError | { readonly output: Output; readonly answer: Answer } {
    const { live } = this;
    const { answer } = ending;
    const hasStreamed = ending.firstTokenUs !== undefined;
    if (!response.headersSent) {
      const id = headerValue(requestIdOf(live, ending));
      response.setHeader((apiOf(response.req) ?? OPENAI).requestIdHeader, id);
    }
    if (answer === null || output === null)
      return errorOfOutcome(ending.code === OK ? { ...ending, code: UNKNOWN_OUTCOME } : ending, hasStreamed);
    // Neither API has a finish reason for a cancelled answer, which must not look complete.
    if (output.kind === 'text' && output.finishReason === 'cancelled')
      return errorOfOutcome({ ...ending, code: CANCELLED }, hasStreamed);
    if (output.kind === 'text' && typeof output.fault === 'string')
      return new ApiError(400, 'invalid_model_output', output.fault);
    if (!response.headersSent) setSource(live, response, answer);
    return { output, answer };
  }
}

/** The default terms are those of the API key. Without a key, they are the gateway's default regions and `community` trust. */
function readHeaders(request: Request, defaults: readonly string[], grant?: Grant): PlacementTerms {
  const regions =
    request
      .get(REGIONS_HEADER)
      ?.split(',')
      .map((region) => region.trim()) ??
    grant?.regions ??
    defaults;
  const trust = request.get(TRUST_HEADER) ?? grant?.minTrust ?? COMMUNITY;
  const terms = readPlacementTerms(/^\d$/.test(String(trust)) ? Number(trust) : trust, regions);
  if (typeof terms !== 'string') return terms;
  const header = terms.startsWith('regions') ? REGIONS_HEADER : TRUST_HEADER;
  throw new ApiError(400, 'invalid_value', terms.replace(/^\w+/, header), { param: header });
}

function setSource(
  live: LiveNode,
  response: Response,
  source: Pick<Answer, 'servedBy' | 'cluster' | 'region' | 'provider'>,
): void {
  response.setHeader('Watershed-Cluster', headerValue(source.cluster));
  response.setHeader('Watershed-Region', headerValue(source.region));
  response.setHeader('Watershed-Provider', headerValue(source.provider));
  response.setHeader('Watershed-Node', headerValue(nameOf(live, source.servedBy)));
}

/** Percent-encodes the characters that a header cannot carry. Other nodes choose these names. */
function headerValue(text: string): string {
  return text.replace(/[^\x20-\x7e]+/g, (part) => Buffer.from(part).toString('hex').replace(/../g, '%$&'));
}
