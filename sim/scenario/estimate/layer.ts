/** The parts of a layer that cost memory or time. Biases and norms are negligible. */

export interface Matrix {
  /** The module's name in a checkpoint, such as `self_attn.q_proj`. */
  readonly name: string;
  readonly weights: number;
  /** True for the routed experts, of which a token uses only some. */
  readonly isRouted?: boolean;
  /** The most GPUs that can share the matrix. Further GPUs hold copies. */
  readonly maxParts?: number;
}

/** Keys and values for each token, or for the last `window` tokens. */
interface TokenCache {
  readonly kind: 'tokens';
  readonly heads: number;
  readonly kvHeads: number;
  /** The values that one token adds to the cache, per KV head. */
  readonly kvWidth: number;
  /** The operations for one token of a prompt and one token that it attends to. */
  readonly pairFlops: number;
  readonly window: number | undefined;
}

/** The state of a linear or recurrent layer, whose size does not depend on the context. */
interface StateCache {
  readonly kind: 'state';
  readonly heads: number;
  readonly bytes: number;
}

export type LayerCache = TokenCache | StateCache;

/** Half of a usual layer: attention or its replacement, or the feed-forward network. */
export interface Block {
  readonly matrices: readonly Matrix[];
  readonly cache?: LayerCache;
}
