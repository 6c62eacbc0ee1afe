/** A gateway's OpenAI-compatible API. Requests run as the authenticated caller, or else as the default user. */
import { Router, type ErrorRequestHandler, type Request, type RequestHandler, type Response } from 'express';
import type { Grant } from '../../../core/economy/api-keys/documents.ts';
import type { Answer } from '../../../core/schema/kinds.ts';
import { CANCELLED, OK, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { COMMUNITY } from '../../../core/trust/attestation.ts';
import { parseWithImages } from '../../inference/image-json.ts';
import { imagesOf, type Task } from '../../inference/task.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { disconnectSignal, keepAlive, maxDeadlineMsOf, readOutput } from '../inference/answers.ts';
import type { KeyRequests } from '../access/api-key-access.ts';
import { Denied, sendDenied } from '../access/denied.ts';
import { EmbeddingBatches, type Served } from './embedding-batches.ts';
import type { Client, GatewayUser } from '../inference/gateway-user.ts';
import { knownModels, usableModels, type ListedModel } from '../inference/model-list.ts';
import { callerOf } from '../access/guard.ts';
import { nameOf, requestIdOf } from '../base/http-replies.ts';
import { bodySizes, jsonReader } from '../base/json-body.ts';
import { ShareUsed } from '../base/memory-shares.ts';
import { BodyError } from '../base/request-body.ts';
import type { Metrics } from '../metrics.ts';
import { arrivalMsOf, type OpenRequests } from '../base/open-requests.ts';
import { readPlacementTerms, type PlacementTerms } from '../base/ask-request.ts';
import { ApiError, errorOfOutcome, sendApiError, unknownModel } from '../base/openai-errors.ts';
import {
  readChatRequest,
  readCompletionRequest,
  readEmbeddingRequest,
  type ApiRequest,
} from './openai-requests.ts';
import { CompletionsFormat } from './completions-format.ts';
import { ApiReply } from './openai-reply.ts';
import { RecentItems, type CallerItems } from './recent-items.ts';
import { ResponsesFormat } from './responses-format.ts';
import { readResponsesRequest } from './responses-request.ts';
import { defaultRegionsOf, userPortOf } from '../access/user-listener.ts';

type Reader = (body: unknown, recent: CallerItems) => ApiRequest;

export const OPENAI_PATH = '/openai';
/** This is below `MAX_PROMPT_BYTES`. Base64 adds a third to an image's size. */
const BODY_LIMIT = 16 << 20;
const MAX_TEXT_BYTES = 3 << 20;
const TOO_LARGE = new ApiError(
  413,
  'request_too_large',
  'The request exceeds 16 MiB (about 12 MB of image files), or 3 MiB without its images. Send fewer or smaller images, or less text.',
);
const REGIONS_HEADER = 'Watershed-Regions';
const TRUST_HEADER = 'Watershed-Min-Trust';
const READERS: Readonly<Record<string, Reader>> = {
  '/v1/responses': readResponsesRequest,
  '/v1/chat/completions': readChatRequest,
  '/v1/completions': readCompletionRequest,
  '/v1/embeddings': readEmbeddingRequest,
};

export interface OpenAiOptions {
  /** Null unless the node is a gateway. */
  readonly user: GatewayUser | null;
  readonly keys: KeyRequests | null;
  readonly metrics: Metrics;
  readonly open: OpenRequests;
  readonly onError: (error: unknown) => void;
}

export function openAiRouter(live: LiveNode, { user, keys, metrics, open, onError }: OpenAiOptions): Router {
  const router = Router();
  router.use((_request, _response, next) => {
    if (user === null)
      throw new ApiError(404, 'not_found', 'This node is not a gateway. Use the address of a gateway.');
    next();
  });
  const busy = new ApiError(429, 'overloaded', 'The gateway has too many open requests.', {
    retryAfterMs: 1_000,
  });
  const guard = open.guard((response) => sendApiError(response, busy));
  const readJson = jsonReader(BODY_LIMIT, parseWithImages);
  for (const [path, read] of Object.entries(READERS))
    if (user !== null && keys !== null)
      router.post(path, guard, readJson, serve(live, user, keys, metrics, read));
  router.get('/v1/models', async (request, response) => {
    response.json({ object: 'list', data: (await usableModels(live, request)).map(describe) });
  });
  // Some clients encode the slash in a model's name, and others do not.
  router.get('/v1/models/*name', (request, response) => {
    const name = request.params.name.join('/');
    const model = knownModels(live).find((known) => known.name === name);
    if (model === undefined) throw unknownModel(name);
    response.json(describe(model));
  });
  router.use(() => {
    const routes = `GET /v1/models and POST ${Object.keys(READERS).join(', ')}`;
    throw new ApiError(
      404,
      'not_found',
      `This route does not exist. Under ${OPENAI_PATH}, the gateway serves ${routes}.`,
    );
  });
  router.use(handleError(onError));
  return router;
}

function serve(
  live: LiveNode,
  user: GatewayUser,
  keys: KeyRequests,
  metrics: Metrics,
  read: Reader,
): RequestHandler {
  const items = new RecentItems();
  const batches = new EmbeddingBatches(user.batches);
  return async (request, response) => {
    const caller = callerOf(request);
    const recent = items.of(`${caller?.peer} ${caller?.key?.id}`);
    const asked = read(request.body, recent);
    const imageBytes = imagesOf(asked.task).reduce((sum, url) => sum + url.length, 0);
    if (bodySizes.get(request)! - imageBytes > MAX_TEXT_BYTES) throw TOO_LARGE;
    const { model, maxTokens, isStreamed, cacheScope = '' } = asked;
    const truncate = asked.task.kind === 'embed' && userPortOf(request)?.config.truncate?.includes(model);
    const task = { ...asked.task, ...(truncate === true && { truncate }) };
    const terms = readHeaders(request, defaultRegionsOf(live, request), caller?.key?.grant);
    const format = asked.responses ? new ResponsesFormat(asked, recent) : new CompletionsFormat(asked);
    const reply = new ApiReply(response, asked, format);
    const question = {
      model,
      task,
      maxTokens,
      isStreamed,
      cacheScope,
      ...terms,
      deadlineMs: maxDeadlineMsOf(live),
    };
    const client: Client = {
      signal: disconnectSignal(response),
      onPiece: (text, { source, provider }, details) => {
        if (!response.headersSent && source)
          setSource(live, response, { ...source, provider: provider ?? '' });
        reply.write(text, details);
      },
    };
    const release = caller?.key && (await keys.admit(caller.key, question, null, client.signal));
    if (isStreamed) keepAlive(response, () => reply.keepAlive());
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
      const output = readOutput(live, ending, reply.streamed);
      // These routes have no idempotency keys, so no retry will ask for the answer again.
      if (output !== null) live.contents.forget(ending.answer!.answer.hash);
      return { ending, output };
    };
    const deliver = (served: Served): Promise<void> => sendServed(live, response, reply, served);
    const person = caller?.peer ?? user.peer;
    const leftMs = (): number => question.deadlineMs - waitedMs();
    try {
      if (task.kind === 'embed') await batches.serve({ request, person, model, task, leftMs, ask }, deliver);
      else await deliver(await ask(task));
    } finally {
      release?.();
    }
  };
}

async function sendServed(
  live: LiveNode,
  response: Response,
  reply: ApiReply,
  { ending, output }: Served,
): Promise<void> {
  const hasStreamed = ending.firstTokenUs !== undefined;
  if (!response.headersSent) response.setHeader('x-request-id', headerValue(requestIdOf(live, ending)));
  if (ending.answer === null || output === null)
    return reply.fail(
      errorOfOutcome(ending.code === OK ? { ...ending, code: UNKNOWN_OUTCOME } : ending, hasStreamed),
    );
  // OpenAI has no finish reason for a cancelled answer, which must not look complete.
  if (output.kind === 'text' && output.finishReason === 'cancelled')
    return reply.fail(errorOfOutcome({ ...ending, code: CANCELLED }, hasStreamed));
  if (!response.headersSent) setSource(live, response, ending.answer);
  if (output.kind === 'text') reply.finish(output, ending.answer);
  else await reply.sendEmbeddings(output.vectors, ending.answer.contextTokens);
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

function describe({ name, contextTokens, capabilities }: ListedModel): object {
  const owner = name.split('/')[0];
  return {
    id: name,
    object: 'model',
    created: 0,
    owned_by: owner,
    context_length: contextTokens,
    capabilities,
  };
}

function handleError(onError: (error: unknown) => void): ErrorRequestHandler {
  return (error: { status?: number }, request, response, next) => {
    if (error instanceof Denied) return sendDenied(request, response, error);
    if (error instanceof ShareUsed)
      return sendDenied(request, response, new Denied(429, 'OVERLOADED', error.message, 1_000));
    const status = error.status ?? 500;
    if (status >= 500 && !(error instanceof ApiError)) onError(error);
    // Express then destroys the connection, so the client does not take a partial stream for a complete one.
    if (response.headersSent) return next(error);
    if (error instanceof ApiError) return sendApiError(response, error);
    if (status >= 500) return sendApiError(response, new ApiError(500, 'internal', 'The gateway failed.'));
    if (status === 413) return sendApiError(response, TOO_LARGE);
    const cause = error instanceof BodyError ? error.message : 'it is malformed';
    sendApiError(response, new ApiError(status, 'invalid_json', `Cannot read the request: ${cause}.`));
  };
}
