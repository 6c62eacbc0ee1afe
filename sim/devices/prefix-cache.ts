/** The simulated counterpart of `live/inference/prompt-cache.ts`, with the same rules (R6.1-7). It compares descriptions of prompts. */
import type { CacheLayers } from '../scenario/base/profile-schema.ts';
import { cacheTokensOf } from './cache-rule.ts';

const EXPIRY_US = 300_000_000;
const MAX_ENTRIES = 1_024;

/** A prompt that may share a prefix with others. */
export interface CacheablePrompt {
  /** Prompts in different partitions share nothing. */
  readonly partition: string;
  readonly tokens: number;
  /** One hash for every `blockTokens` tokens. Null if the partition is one conversation. */
  readonly blocks: readonly number[] | null;
  readonly blockTokens: number;
}

interface Entry {
  readonly prompt: CacheablePrompt;
  /** The length of the prompt and the answer. */
  readonly tokens: number;
  /** The part of the capacity that it takes. */
  readonly heldTokens: number;
  readonly untilUs: number;
}

export class PrefixCache {
  private readonly capacityTokens: number;
  private readonly layers: readonly CacheLayers[] | undefined;
  /** Oldest first. */
  private readonly entries = new Set<Entry>();
  private readonly partitions = new Map<string, Set<Entry>>();
  private tokens = 0;

  constructor(capacityTokens: number, layers?: readonly CacheLayers[]) {
    this.capacityTokens = capacityTokens;
    this.layers = layers;
  }

  /** Returns the number of tokens that need no prefill. The last token always does, because the cache has no logits. */
  find(prompt: CacheablePrompt, nowUs: number): number {
    let longest = 0;
    for (const entry of this.partitions.get(prompt.partition) ?? [])
      if (nowUs < entry.untilUs)
        longest = Math.max(longest, Math.min(countShared(entry, prompt), prompt.tokens - 1));
    return longest;
  }

  /** Replaces the conversation's earlier turns, and evicts the oldest entries to make room. */
  add(prompt: CacheablePrompt, outputTokens: number, nowUs: number): void {
    // The model never reads the last token that it generates.
    const tokens = prompt.tokens + Math.max(0, outputTokens - 1);
    const heldTokens = Math.round(cacheTokensOf(this.layers, tokens));
    if (heldTokens > this.capacityTokens) return;
    const entry = { prompt, tokens, heldTokens, untilUs: nowUs + EXPIRY_US };
    const related = this.partitions.get(prompt.partition) ?? new Set();
    for (const old of related) if (countShared(old, prompt) >= old.prompt.tokens) this.delete(old);
    this.partitions.set(prompt.partition, related.add(entry));
    this.entries.add(entry);
    this.tokens += entry.heldTokens;
    for (const old of this.entries) {
      if (this.tokens <= this.capacityTokens && this.entries.size <= MAX_ENTRIES) break;
      this.delete(old);
    }
  }

  private delete(entry: Entry): void {
    const related = this.partitions.get(entry.prompt.partition)!;
    related.delete(entry);
    if (related.size === 0) this.partitions.delete(entry.prompt.partition);
    this.entries.delete(entry);
    this.tokens -= entry.heldTokens;
  }
}

function countShared(
  { prompt: old, tokens: oldTokens }: Entry,
  { tokens, blocks, blockTokens }: CacheablePrompt,
): number {
  // A turn repeats the earlier prompt and answer. If its prompt is shorter, the client has dropped the history.
  if (blocks === null) return tokens < old.tokens ? 0 : Math.min(oldTokens, tokens);
  let count = 0;
  while (count < blocks.length && blocks[count] === old.blocks![count]) count++;
  return Math.min(count * blockTokens, old.tokens, tokens);
}
