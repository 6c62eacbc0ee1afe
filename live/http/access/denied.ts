/** Refusals by the guard and by the limits of API keys, in the error format of the route that was called. */
import type { Request, Response } from 'express';
import { sendError } from '../base/http-replies.ts';
import { ApiError } from '../base/api-errors.ts';
import { apiOf, sendApiError } from '../base/apis.ts';

export class Denied extends Error {
  override readonly name = 'Denied';
  readonly status: number;
  readonly code: string;
  /** Null if a retry cannot succeed. */
  readonly retryAfterMs: number | null;

  constructor(status: number, code: string, message: string, retryAfterMs: number | null = null) {
    super(message);
    this.status = status;
    this.code = code;
    this.retryAfterMs = retryAfterMs;
  }
}

export function sendDenied(request: Request, response: Response, denied: Denied): void {
  const { status, code, message: detail, retryAfterMs } = denied;
  const isApi = apiOf(request) !== undefined;
  if (status === 401) response.setHeader('WWW-Authenticate', isApi ? 'Bearer' : 'Watershed');
  if (isApi) {
    const apiCode = status === 401 ? 'invalid_api_key' : code.toLowerCase();
    sendApiError(response, new ApiError(status, apiCode, detail, { retryAfterMs }));
  } else if (retryAfterMs === null) sendError(response, status, code, detail);
  else
    response
      .status(status)
      .setHeader('Retry-After', Math.ceil(retryAfterMs / 1_000))
      .json({ code, definite: true, retryable: true, retryAfterMs, detail, struck: [] });
}
