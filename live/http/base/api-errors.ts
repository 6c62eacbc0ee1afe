/** The errors of the OpenAI and Anthropic routes. apis.ts writes them in each API's format. */
import {
  ERROR_CODES,
  isDefinite,
  isRetryable,
  REJECTED_REGION,
  REJECTION_REASONS,
  type ErrorName,
} from '../../../core/schema/outcomes.ts';
import type { RequestOutcome } from '../inference/gateway-user.ts';
import { STATUS } from './http-replies.ts';
import {
  codeOf,
  explain,
  reasonField,
  type Reason,
  type CodedReason,
  type ReasonCode,
} from '../../../core/wording/reason.ts';

export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: number;
  readonly code: string;
  readonly param: string | null;
  /** The delay before a client may retry, or null if it must not. */
  readonly retryAfterMs: number | null;
  /** The reason that a node gave, which Watershed adds to the API's own fields. */
  reason?: CodedReason;

  constructor(
    status: number,
    code: string,
    message: string,
    { param = null, retryAfterMs = null }: { param?: string | null; retryAfterMs?: number | null } = {},
  ) {
    super(message);
    this.status = status;
    this.code = code;
    this.param = param;
    this.retryAfterMs = retryAfterMs;
  }
}

export function invalidValue(param: string, message: string): ApiError {
  return new ApiError(400, 'invalid_value', `${param} ${message}.`, { param });
}

export function unsupportedParameter(param: string, remedy = 'Remove it from the request'): ApiError {
  return new ApiError(400, 'unsupported_parameter', `${param} is not supported. ${remedy}.`, { param });
}

export function unknownModel(model: string): ApiError {
  const message = `The model ${JSON.stringify(model)} does not exist. GET /openai/v1/models and /anthropic/v1/models list the models.`;
  return new ApiError(404, 'model_not_found', message, { param: 'model' });
}

/** Translates a request that ended without an answer. */
export function errorOfOutcome(ending: RequestOutcome, hasStreamed: boolean): ApiError {
  const reason = ending.refused?.detail ?? '';
  return Object.assign(errorOf(ending, reason, hasStreamed), reasonField(reason));
}

const API_CODES = new Map<ReasonCode | null, string>([
  ['context-length-exceeded', 'context_length_exceeded'],
  ['unsupported-parameter', 'unsupported_parameter'],
  ['invalid-model-output', 'invalid_model_output'],
]);

function errorOf(
  { code, refused, question }: RequestOutcome,
  detail: Reason,
  hasStreamed: boolean,
): ApiError {
  const name = ERROR_CODES[code] ?? 'INTERNAL';
  if (name === 'UNKNOWN_MODEL') return unknownModel(question.model);
  if (name === 'INVALID_REQUEST')
    return new ApiError(400, API_CODES.get(codeOf(detail)) ?? 'invalid_value', explain(detail));
  const reasons = new Set(refused?.rejected.map(({ reason }) => reason));
  // Suggest other regions only if a node rejected the region, and not for a debt or a missing peering.
  if (name === 'NO_ELIGIBLE_NODE' && reasons.size > 0 && !reasons.has(REJECTED_REGION)) {
    const message = `No node may serve this request: ${[...reasons].map((reason) => REJECTION_REASONS[reason]).join('; ')}.`;
    return new ApiError(STATUS[name], name.toLowerCase(), message);
  }
  const cause = hasStreamed
    ? 'The stream broke before the answer was complete.'
    : (causeOf(name, question.regions.join(', ')) ?? 'The gateway failed.');
  // A retry after an unknown outcome could be billed twice, and a request that ran out of time would do so again.
  const mayRetry = isRetryable(code) && isDefinite(code) && name !== 'DEADLINE_EXCEEDED';
  const retryAfterMs = mayRetry ? Math.ceil((refused?.retryAfterUs ?? 1_000_000) / 1_000) : null;
  const message = detail === '' ? cause : `${cause} (${explain(detail)})`;
  return new ApiError(name === 'OVERLOADED' ? 429 : STATUS[name], name.toLowerCase(), message, {
    retryAfterMs,
  });
}

function causeOf(name: ErrorName, regions: string): string | undefined {
  const causes: Partial<Record<ErrorName, string>> = {
    NO_CAPABLE_NODE: 'No node can run this model at the moment.',
    NO_ELIGIBLE_NODE: `No node in ${regions} may serve this request. To allow other regions, create an API key with --region or, without a key, send a header such as "Watershed-Regions: eu".`,
    TRUST_TOO_LOW:
      'No node with this model has the required trust level. To lower it, send a header such as "Watershed-Min-Trust: peer".',
    OVERLOADED: 'There is no free capacity for this request. Retry later.',
    DEADLINE_EXCEEDED:
      'The model did not finish in time. Lower max_tokens, send less input, or ask an operator to raise maxDeadline.',
    CLUSTER_UNREACHABLE: 'The cluster with this model cannot be reached.',
    CONSENT_REQUIRED: "The request needs the data owner's consent.",
    NOT_ADMITTED: 'This gateway is not a member of its cluster.',
    NOT_READY: 'The cluster is not ready yet. Retry later.',
    UNKNOWN_OUTCOME: 'The gateway does not know whether the request was served.',
  };
  return causes[name];
}
