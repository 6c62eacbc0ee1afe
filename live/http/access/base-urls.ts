/** Recognises OpenAI and Anthropic clients that were given a wrong base URL, and tells them the right one. */
import type { Request, Response } from 'express';
import { PROTOCOL_HEADER } from '../../base/protocol.ts';
import { isSigned } from '../../base/signed-request.ts';
import { ApiError } from '../base/api-errors.ts';
import { ANTHROPIC, apiOf, OPENAI, sendApiError, type Api } from '../base/apis.ts';
import { userPortOf } from './user-listener.ts';

/** An endpoint of either API, after any mixture of the usual prefixes. */
const API_PATH =
  /^((?:\/(?:openai|anthropic|api|v1)?)*)\/(chat\/completions|completions|embeddings|responses|messages(?:\/count_tokens)?|models(?:\/.+)?)\/?$/;

/** Returns the base URL of an API at the address that the caller used. The guard must have checked the Host header. */
export function baseUrlOf(request: Request, api: Api): string {
  const userPort = userPortOf(request);
  const isProxied = userPort?.config.proxy !== undefined;
  return (isProxied ? userPort.invitation : `${request.protocol}://${request.get('Host')}`) + api.basePath;
}

/** Returns true if the request had a wrong base URL, and has been answered in the error format that its client reads. */
export function refuseWrongBaseUrl(request: Request, response: Response): boolean {
  const [, prefix, endpoint] = API_PATH.exec(request.path.toLowerCase()) ?? [];
  if (endpoint === undefined || userPortOf(request) === undefined) return false;
  const isModels = endpoint.startsWith('models');
  const isAnthropic = isModels ? isAnthropicClient(request) : endpoint.startsWith('messages');
  const api = isAnthropic ? ANTHROPIC : OPENAI;
  const served = isModels ? [OPENAI, ANTHROPIC] : [api];
  if (served.some(({ path }) => prefix === `${path}/v1`)) return false;
  if (prefix === '/v1' && endpoint === 'models' && isOwnClient(request)) return false;
  const message = `The base URL is wrong. For ${api.vendor} clients, set it to ${baseUrlOf(request, api)}`;
  // Claude Code replaces the message of a 404 with its own, about the model.
  sendApiError(response, new ApiError(400, 'wrong_base_url', message), api);
  return true;
}

function isAnthropicClient(request: Request): boolean {
  return request.get('anthropic-version') !== undefined || apiOf(request) === ANTHROPIC;
}

/** `/v1/models` is also a route of Watershed's own. Its callers sign, or send no credentials. */
function isOwnClient(request: Request): boolean {
  const authorization = request.get('Authorization');
  if (isSigned(authorization) || request.get(PROTOCOL_HEADER) !== undefined) return true;
  return authorization === undefined && !isAnthropicClient(request);
}
