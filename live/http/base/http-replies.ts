/** HTTP error responses, which all share one format. */
import type { Request, Response } from 'express';
import type { Refused } from '../../../core/schema/kinds.ts';
import {
  REJECTION_CODES,
  ERROR_CODES,
  isDefinite,
  isRetryable,
  REJECTED_TRUST,
  REJECTION_REASONS,
  TRUST_TOO_LOW,
  type ErrorCode,
  type ErrorName,
} from '../../../core/schema/outcomes.ts';
import { KeyReused } from './idempotency-keys.ts';
import type { LiveNode } from '../../node/live-node.ts';
import {
  because,
  codeOf,
  reasonField,
  type Reason,
  type CodedReason,
  explain,
} from '../../../core/wording/reason.ts';

export const STATUS: Readonly<Record<ErrorName, number>> = {
  OK: 200,
  NO_CAPABLE_NODE: 503,
  NO_ELIGIBLE_NODE: 403,
  OVERLOADED: 503,
  DEADLINE_EXCEEDED: 504,
  CLUSTER_UNREACHABLE: 503,
  TRUST_TOO_LOW: 403,
  CONSENT_REQUIRED: 403,
  UNKNOWN_MODEL: 404,
  NOT_ADMITTED: 403,
  NOT_READY: 503,
  UNKNOWN_OUTCOME: 504,
  INTERNAL: 500,
  INVALID_REQUEST: 400,
  CANCELLED: 499,
};

/** Sends a protocol error. `more` adds fields that identify the request. */
export function sendRefused(
  live: LiveNode,
  response: Response,
  code: ErrorCode,
  refused: Refused | null,
  more: Readonly<Record<string, unknown>>,
): void {
  const body = describeRefusal(live, code, refused);
  if (body.retryAfterMs > 0) response.setHeader('Retry-After', Math.ceil(body.retryAfterMs / 1_000));
  response.status(STATUS[body.code]).json({ ...body, ...more });
}

export function describeRefusal(
  live: LiveNode,
  code: ErrorCode,
  refused: Refused | null,
): { readonly code: ErrorName; readonly retryAfterMs: number } & Record<string, unknown> {
  const retryAfterMs = isRetryable(code) ? Math.ceil((refused?.retryAfterUs ?? 1_000_000) / 1_000) : 0;
  return {
    code: ERROR_CODES[code] ?? 'INTERNAL',
    definite: isDefinite(code),
    retryable: isRetryable(code),
    retryAfterMs,
    ...describeReason(detailOf(code, refused)),
    struck: (refused?.rejected ?? []).map(({ peer, cluster, reason }) => ({
      node: nameOf(live, peer),
      cluster,
      reason: REJECTION_REASONS[reason],
      code: REJECTION_CODES[reason],
    })),
  };
}

/** Returns the JSON fields of a reason: `detail` in English, and `reason` if it has a code. */
export function describeReason(reason: Reason): { readonly detail: string; readonly reason?: CodedReason } {
  return { detail: explain(reason), ...reasonField(reason) };
}

/** Returns the fields with which the log explains a failed request. `refused` is null if the gateway gave up waiting. */
export function describeFailure(live: LiveNode, refused: Refused | null): Record<string, unknown> {
  if (refused === null) return { detail: 'the gateway stopped, or received no usable answer in time' };
  const detail = detailOf(refused.code, refused);
  const rejected = refused.rejected.map(
    ({ peer, reason }) => `${nameOf(live, peer)}: ${REJECTION_REASONS[reason]}`,
  );
  return {
    reason: codeOf(detail) ?? undefined,
    detail: [explain(detail), ...rejected].filter((text) => text !== '').join('; '),
  };
}

/** The core's detail comes from the last node that it asked, which may be a bridge that found no offer at all. */
function detailOf(code: ErrorCode, refused: Refused | null): Reason {
  if (code === TRUST_TOO_LOW && refused?.rejected.some(({ reason }) => reason === REJECTED_TRUST) === true)
    return because('nodes-below-trust');
  return refused?.detail ?? '';
}

/** Sends a definite, non-retryable error about the HTTP request itself. */
export function sendError(response: Response, status: number, code: string, detail: Reason): void {
  response.status(status).json({
    code,
    definite: true,
    retryable: false,
    retryAfterMs: 0,
    detail: explain(detail),
    ...reasonField(detail),
    struck: [],
  });
}

const MAX_KEY_CHARACTERS = 256;

/** Returns the Idempotency-Key, or null if there is none. Returns undefined after responding to an invalid key. */
export function readKey(request: Request, response: Response): string | null | undefined {
  const key = request.get('Idempotency-Key') ?? null;
  if (key === null || (key !== '' && key.length <= MAX_KEY_CHARACTERS)) return key;
  const detail = `Idempotency-Key: 1 to ${MAX_KEY_CHARACTERS} characters are expected`;
  sendError(response, 400, 'BAD_REQUEST', detail);
  return undefined;
}

/** Responds to KeyReused, and rethrows any other error. */
export function sendKeyReused(response: Response, error: unknown): void {
  if (!(error instanceof KeyReused)) throw error;
  sendError(
    response,
    409,
    'KEY_REUSED',
    'this Idempotency-Key was used for a different request; use a new key',
  );
}

export function requestIdOf(
  live: LiveNode,
  { boot, n }: { readonly boot: number; readonly n: number },
): string {
  return `${live.config.name}/${boot}/${n}`;
}

export function nameOf(live: LiveNode, peer: number): string {
  if (peer < 0) return 'nobody';
  const id = live.ids.idOf(peer);
  return live.names.get(id) ?? id;
}
