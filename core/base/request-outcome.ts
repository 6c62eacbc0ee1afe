import type { Envelope } from '../kernel/envelope.ts';
import type { BodyOf } from '../kernel/payload.ts';
import { AGENT_STATE, ANSWER, REFUSED, type Answer, type Refused } from '../schema/kinds.ts';
import type { Step } from './node.ts';
import { reply } from './send.ts';
import type { AgentState } from '../schema/agent-plan.ts';
import { isRetryable, type ErrorCode } from '../schema/outcomes.ts';
import type { Reason } from '../wording/reason.ts';

/** The result of a request: an answer, a refusal, or the state of the agent that the request started. */
export type Outcome =
  | { readonly answer: Answer; readonly refused: null; readonly agent: null }
  | { readonly answer: null; readonly refused: Refused; readonly agent: null }
  | { readonly answer: null; readonly refused: null; readonly agent: AgentState };

type OutcomeKind = typeof ANSWER | typeof AGENT_STATE | typeof REFUSED;

export function replyOutcome(step: Step, envelope: Envelope, outcome: Outcome): void {
  reply(step, envelope, kindOfOutcome(outcome), bodyOf(outcome));
}

export function kindOfOutcome({ answer, agent }: Outcome): OutcomeKind {
  return answer !== null ? ANSWER : agent !== null ? AGENT_STATE : REFUSED;
}

export function bodyOf({ answer, refused, agent }: Outcome): BodyOf<OutcomeKind> {
  return answer ?? agent ?? refused;
}

export function refusal(
  code: ErrorCode,
  detail: Reason,
  rejected: Refused['rejected'],
  retryAfterUs = 0,
): Outcome {
  const waitUs = isRetryable(code) ? Math.max(retryAfterUs, RETRY_AFTER_US) : 0;
  return { answer: null, refused: { code, detail, rejected, retryAfterUs: waitUs }, agent: null };
}

/** The minimum retry delay that a retryable refusal recommends. */
const RETRY_AFTER_US = 1_000_000;
