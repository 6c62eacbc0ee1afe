/** Keeps the KV caches of a model's recent jobs in memory, for later prompts in the same partition (R6.1-7). */
const EXPIRY_MS = 300_000;
/** Bounds the time of a search. */
const MAX_ENTRIES = 1_024;

interface Entry<Cache> {
  readonly partition: string;
  /** The tokens of the prompt, and then those of the answer. */
  readonly ids: readonly number[];
  readonly promptTokens: number;
  readonly cache: Cache;
  readonly bytes: number;
}

/** An entry, with the length of the shared prefix. */
type Hit<Cache> = Entry<Cache> & { readonly length: number };

export class PromptCache<Cache> {
  readonly #maxBytes: number;
  /** The entries, oldest first, with their expiry timers. */
  readonly #entries = new Map<Entry<Cache>, NodeJS.Timeout>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the partition's entry that shares the longest prefix with `ids`. */
  find(partition: string, ids: ArrayLike<number>): Hit<Cache> | null {
    let best: Hit<Cache> | null = null;
    for (const entry of this.#entries.keys()) {
      const length = entry.partition === partition ? countShared(entry.ids, ids) : 0;
      if (length > (best?.length ?? 0)) best = { ...entry, length };
    }
    return best;
  }

  /** Replaces the conversation's earlier turns, and evicts the oldest entries to make room. */
  add(entry: Entry<Cache>): void {
    if (entry.bytes > this.#maxBytes) return;
    for (const old of this.#entries.keys())
      if (old.partition === entry.partition && countShared(old.ids, entry.ids) >= old.promptTokens)
        this.#delete(old);
    this.#entries.set(entry, setTimeout(() => this.#delete(entry), EXPIRY_MS).unref());
    this.#bytes += entry.bytes;
    for (const old of this.#entries.keys())
      if (this.#bytes > this.#maxBytes || this.#entries.size > MAX_ENTRIES) this.#delete(old);
  }

  clear(): void {
    for (const entry of this.#entries.keys()) this.#delete(entry);
  }

  #delete(entry: Entry<Cache>): void {
    clearTimeout(this.#entries.get(entry));
    this.#entries.delete(entry);
    this.#bytes -= entry.bytes;
  }
}

function countShared(left: ArrayLike<number>, right: ArrayLike<number>): number {
  let count = 0;
  while (count < left.length && left[count] === right[count]) count++;
  return count;
}
