/** The APIs that a gateway offers to other vendors' clients: where each is mounted, and how it writes errors. */
import type { IncomingMessage } from 'node:http';
import type { Response } from 'express';
import { reasonField } from '../../../core/wording/reason.ts';
import type { ApiError } from './api-errors.ts';

export interface Api {
  readonly vendor: string;
  readonly path: string;
  /** The path of the base URL in a client's settings. Anthropic's clients add `/v1` themselves. */
  readonly basePath: string;
  readonly requestIdHeader: string;
  statusOf(error: ApiError): number;
  bodyOf(error: ApiError): object;
}

export const OPENAI: Api = {
  vendor: 'OpenAI',
  path: '/openai',
  basePath: '/openai/v1',
  requestIdHeader: 'x-request-id',
  statusOf: ({ status }) => status,
  bodyOf: ({ status, message, param, code, reason = '' }) => {
    const type = OPENAI_TYPES[status] ?? (status >= 500 ? 'server_error' : 'invalid_request_error');
    return { error: { message, type, param, code, ...reasonField(reason) } };
  },
};

export const ANTHROPIC: Api = {
  vendor: 'Anthropic',
  path: '/anthropic',
  basePath: '/anthropic',
  requestIdHeader: 'request-id',
  statusOf: ({ status, code }) => (code === 'overloaded' ? 529 : status),
  bodyOf: (error) => {
    const { code, reason = '' } = error;
    const status = ANTHROPIC.statusOf(error);
    // A broken stream has the status of a timeout, but it is none.
    const known = code === 'unknown_outcome' ? undefined : ANTHROPIC_TYPES[status];
    const type = known ?? (status >= 500 ? 'api_error' : 'invalid_request_error');
    const message = code === 'context_length_exceeded' ? describeOverflow(error) : error.message;
    return { type: 'error', error: { type, message, code, ...reasonField(reason) } };
  },
};

const OPENAI_TYPES: Readonly<Record<number, string>> = { 403: 'permission_error', 429: 'rate_limit_error' };
const ANTHROPIC_TYPES: Readonly<Record<number, string>> = {
  401: 'authentication_error',
  403: 'permission_error',
  404: 'not_found_error',
  413: 'request_too_large',
  429: 'rate_limit_error',
  504: 'timeout_error',
  529: 'overloaded_error',
};
const OVERFLOW_NUMBERS = /input (?:of|has) (\d+) tokens\D+(\d+)/;

/** Returns the API under whose path the request falls, if any. */
export function apiOf({ originalUrl, url }: IncomingMessage & { originalUrl?: string }): Api | undefined {
  // Inside a router, Express removes the router's path from `url`.
  const first = /^\/\w*(?=[/?]|$)/.exec(originalUrl ?? url ?? '')?.[0].toLowerCase();
  return [OPENAI, ANTHROPIC].find(({ path }) => path === first);
}

/** Both vendors' clients retry 408, 409, 429 and 5xx without an idempotency key, unless `x-should-retry` forbids it. */
export function sendApiError(response: Response, error: ApiError, api = apiOf(response.req) ?? OPENAI): void {
  const { retryAfterMs } = error;
  response.setHeader('x-should-retry', String(retryAfterMs !== null));
  if (retryAfterMs !== null)
    response.set({
      'retry-after-ms': String(retryAfterMs),
      'Retry-After': String(Math.ceil(retryAfterMs / 1_000)),
    });
  response.status(api.statusOf(error)).json(api.bodyOf(error));
}

/**
 * Anthropic's API has no code for an overflow. Claude Code looks for these words, and uses the two numbers to decide how
 * much of its conversation to compact. A node reports them only in its message.
 */
function describeOverflow({ message }: ApiError): string {
  const [, promptTokens, contextTokens] = OVERFLOW_NUMBERS.exec(message) ?? [];
  const excess = promptTokens === undefined ? message : `${promptTokens} tokens > ${contextTokens} maximum`;
  return `prompt is too long: ${excess}`;
}
