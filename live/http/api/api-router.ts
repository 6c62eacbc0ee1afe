/** The parts of a router that the OpenAI and Anthropic APIs share: admission, bodies, the model list and errors. */
import { Router, type ErrorRequestHandler, type Request, type Response } from 'express';
import { parseWithImages } from '../../inference/image-json.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { Denied, sendDenied } from '../access/denied.ts';
import { ApiError, unknownModel } from '../base/api-errors.ts';
import { sendApiError, type Api } from '../base/apis.ts';
import { jsonReader } from '../base/json-body.ts';
import { ShareUsed } from '../base/memory-shares.ts';
import type { OpenRequests } from '../base/open-requests.ts';
import { BodyError } from '../base/request-body.ts';
import { knownModels, usableModels, type ListedModel } from '../inference/model-list.ts';
import { BODY_LIMIT, TOO_LARGE, type ApiCalls } from './api-calls.ts';

export interface ApiOptions {
  /** Null unless the node is a gateway. */
  readonly calls: ApiCalls | null;
  readonly open: OpenRequests;
  readonly onError: (error: unknown) => void;
}

/** Handles a POST whose body has been read. */
export type Endpoint = (calls: ApiCalls, request: Request, response: Response) => Promise<void>;

interface ApiRoutes {
  readonly api: Api;
  /** By their paths under the API's own. */
  readonly endpoints: Readonly<Record<string, Endpoint>>;
  readonly describeModel: (model: ListedModel) => object;
  readonly describeList: (models: readonly ListedModel[]) => object;
}

const BUSY = new ApiError(429, 'overloaded', 'The gateway has too many open requests.', {
  retryAfterMs: 1_000,
});

export function apiRouter(
  live: LiveNode,
  { calls, open, onError }: ApiOptions,
  { api, endpoints, describeModel, describeList }: ApiRoutes,
): Router {
  const router = Router();
  router.use((_request, _response, next) => {
    if (calls === null)
      throw new ApiError(404, 'not_found', 'This node is not a gateway. Use the address of a gateway.');
    next();
  });
  const guard = open.guard((response) => sendApiError(response, BUSY));
  const readJson = jsonReader(BODY_LIMIT, parseWithImages);
  for (const [path, endpoint] of Object.entries(endpoints))
    if (calls !== null)
      router.post(path, guard, readJson, (request, response) => endpoint(calls, request, response));
  router.get('/v1/models', async (request, response) => {
    response.json(describeList(await usableModels(live, request)));
  });
  // Some clients encode the slash in a model's name, and others do not.
  router.get('/v1/models/*name', async (request, response) => {
    const name = request.params.name.join('/');
    const model = (await knownModels(live, request)).find((known) => known.name === name);
    if (model === undefined) throw unknownModel(name);
    response.json(describeModel(model));
  });
  router.use(() => {
    const routes = `GET /v1/models and POST ${Object.keys(endpoints).join(', ')}`;
    throw new ApiError(
      404,
      'not_found',
      `This route does not exist. Under ${api.path}, the gateway serves ${routes}.`,
    );
  });
  router.use(handleError(onError));
  return router;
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
