/** The interface between a language model and the two ways of holding its KV caches: `LaneDecoder` and `BlockDecoder`. */
import type { Tensor } from 'onnxruntime-node';
import type { BatchLimits } from './batcher.ts';
import type { Padding, TransformerGraph } from './transformer-graph.ts';

/** One sequence's cache in main memory: a tensor [1, heads, tokens, size] for each cache input of the graph. */
export type SavedCache = readonly Tensor[];

export interface Sequence {
  /** The tokens whose keys and values are in the cache. */
  readonly ids: number[];
  /** Every sequence must be freed, because the garbage collector does not see its memory. */
  free(): void;
}

/** Tokens to append to a sequence. In a batch, each step has one token and a sequence that is not empty. */
export interface Step<Own extends Sequence = Sequence> {
  readonly sequence: Own;
  readonly ids: Int32Array;
}

export interface Decoder {
  readonly graph: TransformerGraph;
  readonly batchLimits: BatchLimits;
  /** The number of copies of a running sequence's cache to budget for. */
  readonly cacheCopies: number;
  /** Starts a sequence that may grow to `maxTokens`. `saved` begins with the keys and values of `ids`. */
  start(maxTokens: number, ids?: number[], saved?: SavedCache): Sequence;
  /** Returns the logits of each sequence's next token. If the run fails, the sequences are unchanged. */
  append(steps: readonly Step[], padding?: Padding): Promise<Float32Array[]>;
  /** Returns a sequence's cache. The sequence cannot be continued afterwards. */
  save(sequence: Sequence): Promise<SavedCache>;
  release(): Promise<void>;
}
