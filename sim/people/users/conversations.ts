import type { Peer } from '../../../core/kernel/peers.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { TraceRow } from '../../base/trace-rows.ts';
import type { CacheablePrompt } from '../../devices/prefix-cache.ts';
import type { ResolvedWorkload } from '../../scenario/resolved.ts';

/** The longest prompt that a scenario may ask for. */
const MAX_PROMPT_TOKENS = 10_000_000;

/** The conversations of one workload's users. They depend only on the seed, so that paired runs send the same prompts. */
export class Conversations {
  private readonly workload: ResolvedWorkload;
  private readonly index: number;
  /** By user and model: the turns in all conversations so far, and the length of the current one. */
  private readonly histories = new Map<string, { turns: number; tokens: number }>();

  constructor(workload: ResolvedWorkload, index: number) {
    this.workload = workload;
    this.index = index;
  }

  /** Returns the number of the user's conversation, and the length of the prompt with its earlier turns. Null without `turns`. */
  addTurn(
    user: Peer,
    model: string,
    messageTokens: number,
    answerTokens: number,
  ): { number: number; promptTokens: number } | null {
    const { turns: length, maxTokens } = this.workload;
    if (length === undefined) return null;
    const key = `${user} ${model}`;
    const { turns, tokens } = this.histories.get(key) ?? { turns: 0, tokens: 0 };
    const promptTokens = Math.min(MAX_PROMPT_TOKENS, messageTokens + (turns % length === 0 ? 0 : tokens));
    this.histories.set(key, {
      turns: turns + 1,
      tokens: promptTokens + Math.min(answerTokens, maxTokens || Infinity),
    });
    return { number: Math.floor(turns / length), promptTokens };
  }

  /** Describes a prompt for the prefix caches, unless it can share nothing. Callers never share a partition (R6.1-7). */
  describe(user: Peer, want: RequestSpec, row: TraceRow | undefined): CacheablePrompt | undefined {
    const { conversation = null, contextTokens: tokens, pods } = want;
    if (pods.length > 0) return undefined;
    if (row?.prefix !== undefined && row.prefix.length > 0) {
      // Rows without a user come from one application. Adding the first hash only shortens the search.
      const partition = `${this.index} ${row.user ?? 'all'} ${row.prefix[0]}`;
      return { partition, tokens, blocks: row.prefix, blockTokens: this.workload.prefixBlockTokens! };
    }
    if (conversation === null) return undefined;
    return { partition: `${user} ${conversation}`, tokens, blocks: null, blockTokens: 0 };
  }
}
