import type { Infer } from '../../core/schema/kinds.ts';

/** Returns the size of one token of a simulated answer, which is that of the prompt's tokens. */
export function bytesPerTokenOf({ prompt, contextTokens }: Pick<Infer, 'prompt' | 'contextTokens'>): number {
  return contextTokens === 0 ? 4 : Math.ceil(prompt.sizeBytes / contextTokens);
}
