/** Why a job has no answer although the model and the machine are healthy. The numbers are in journals, and are never reused. */
export const INFER_FAILURES = ['invalid request', 'over budget', 'timed out', 'busy'] as const;

/** The client's fault, such as a prompt that is too long. The user gets INVALID_REQUEST. */
export const FAILURE_INVALID = 0;
/** The prompt of an agent's step does not fit `budgetTokens`. The agent ends as exhausted. */
export const FAILURE_OVER_BUDGET = 1;
/** The job reached `timeLeftUs`, or its stream reached `MAX_STREAM_US`. The user gets DEADLINE_EXCEEDED. */
export const FAILURE_TIMED_OUT = 2;
/** The upstream server is overloaded or has reached a rate limit. The caller gets OVERLOADED, and tries another node. */
export const FAILURE_BUSY = 3;
