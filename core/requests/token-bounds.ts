import type { Answer } from '../schema/kinds.ts';
import type { RequestSpec } from '../schema/request-spec.ts';

/** Upper bounds on the token counts that an answer may claim. Gateways and bridges bill the bounded counts (R2-7). */

/** The tokens that a chat template may add to a prompt. */
const TEMPLATE_TOKENS = 4_096;
/** The assumed longest context of a model. It bounds the tokens of one pod, and of an output without a limit. */
const LONGEST_CONTEXT_TOKENS = 1 << 20;

type TokenCounts = Pick<Answer, 'contextTokens' | 'generatedTokens'>;

/** Caps the prompt tokens. A token covers at least one byte, and the caller's own estimate is always accepted. */
export function boundPromptTokens({ prompt, pods, contextTokens }: RequestSpec, answer: TokenCounts): number {
  const most = prompt.sizeBytes + TEMPLATE_TOKENS + pods.length * LONGEST_CONTEXT_TOKENS;
  return Math.min(answer.contextTokens, Math.max(most, contextTokens));
}

export function boundGeneratedTokens({ maxTokens }: RequestSpec, answer: TokenCounts): number {
  return Math.min(answer.generatedTokens, maxTokens === 0 ? LONGEST_CONTEXT_TOKENS : maxTokens);
}
