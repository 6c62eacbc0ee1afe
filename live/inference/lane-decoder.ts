/// <reference lib="es2024.arraybuffer" />
/** Runs a graph that lane-graph.ts has rewritten. Each sequence has its own KV cache in main memory, which grows in place. */
import { Tensor } from 'onnxruntime-node';
import type { Decoder, SavedCache, Sequence, Step } from './decoder.ts';
import { LANES, cacheInLane, nameInLane } from './lane-graph.ts';
import { countTokenBytes, readLastLogits, type TransformerGraph } from './transformer-graph.ts';

/** Growing moves most of a cache, whereas every run pays for the spare room. */
const GROWTH_TOKENS = 64;
/** Node 20's limit for a resizable buffer. */
const MAX_BUFFER_BYTES = 2 ** 32;

class LaneSequence implements Sequence {
  readonly ids: number[] = [];
  /** One tensor [1, heads, capacity, size] for each cache input. */
  tensors: readonly Tensor[];
  /** A resizable buffer takes only address space until it grows, and returns its memory as soon as it shrinks. */
  readonly buffers: readonly ArrayBuffer[];
  readonly #maxTokens: number;

  constructor(empty: readonly Tensor[], maxTokens: number) {
    this.tensors = empty;
    this.#maxTokens = maxTokens;
    this.buffers = empty.map(
      (tensor) =>
        new ArrayBuffer(0, {
          maxByteLength: Math.min(MAX_BUFFER_BYTES, maxTokens * countTokenBytes(tensor)),
        }),
    );
  }

  makeRoom(addedTokens: number): void {
    const needed = this.ids.length + addedTokens;
    if (needed <= this.tensors[0].dims[2]) return;
    const capacity = Math.max(needed, Math.min(this.#maxTokens, needed + GROWTH_TOKENS));
    // Resize all buffers before moving any data, so that a failure leaves the sequence intact.
    this.buffers.forEach((buffer, i) => buffer.resize(capacity * countTokenBytes(this.tensors[i])));
    this.tensors = this.tensors.map((old, i) => {
      const grown = viewAs(old, this.buffers[i], capacity);
      copyTokens(old, 0, this.ids.length, grown, 0);
      return grown;
    });
  }

  /** Appends tokens, whose keys and values are at the start of a row of `sources`. */
  push(ids: Int32Array | number[], sources: readonly Tensor[], row: number): void {
    sources.forEach((source, i) => copyTokens(source, row, ids.length, this.tensors[i], this.ids.length));
    for (const id of ids) this.ids.push(id);
  }

  free(): void {
    for (const buffer of this.buffers) buffer.resize(0);
  }
}

export class LaneDecoder implements Decoder {
  readonly graph: TransformerGraph;
  readonly batchLimits = { maxRows: LANES };
  readonly cacheCopies = 1;
  readonly #unusedLanes: Record<string, Tensor> = {};
  readonly #cacheNames: string[][] = [];

  constructor(graph: TransformerGraph) {
    this.graph = graph;
    for (let lane = 0; lane < LANES; lane++) {
      this.#cacheNames.push([...graph.cacheOutputs.keys()].map((name) => cacheInLane(lane, name)));
      this.#feedLane(this.#unusedLanes, lane, graph.emptyCache, 0, 0);
    }
  }

  start(maxTokens: number, ids: number[] = [], saved: SavedCache = []): LaneSequence {
    const sequence = new LaneSequence(this.graph.emptyCache, maxTokens);
    sequence.makeRoom(ids.length);
    sequence.push(ids, saved, 0);
    return sequence;
  }

  async append(steps: readonly Step<LaneSequence>[]): Promise<Float32Array[]> {
    const { graph } = this;
    const feeds = { ...this.#unusedLanes };
    const rows = steps.map(({ sequence, ids }, lane) => {
      sequence.makeRoom(ids.length);
      this.#feedLane(feeds, lane, sequence.tensors, sequence.ids.length, ids.length);
      return { ids, past: sequence.ids.length };
    });
    const outputs = await graph.run(
      rows,
      'right',
      steps[0].sequence.tensors,
      graph.session.outputNames,
      feeds,
    );
    const added = [...graph.cacheOutputs.values()].map((name) => outputs[name]);
    steps.forEach(({ sequence, ids }, row) => sequence.push(ids, added, row));
    return readLastLogits(outputs['logits'], steps.length);
  }

  /** Frees each tensor after copying it, so that the cache is never in memory twice. */
  async save({ ids, tensors, buffers }: LaneSequence): Promise<SavedCache> {
    return tensors.map((tensor, i) => {
      const copy = viewAs(tensor, new ArrayBuffer(ids.length * countTokenBytes(tensor)), ids.length);
      copyTokens(tensor, 0, ids.length, copy, 0);
      buffers[i].resize(0);
      return copy;
    });
  }

  release(): Promise<void> {
    return this.graph.session.release();
  }

  #feedLane(
    feeds: Record<string, Tensor>,
    lane: number,
    cache: readonly Tensor[],
    past: number,
    count: number,
  ): void {
    this.#cacheNames[lane].forEach((name, i) => (feeds[name] = cache[i]));
    feeds[nameInLane(lane, 'isUsed')] = new Tensor('bool', [count > 0]);
    feeds[nameInLane(lane, 'last')] = new Tensor('int32', [past + count - 1]);
    feeds[nameInLane(lane, 'total')] = new Tensor('int32', [past + count]);
    feeds[nameInLane(lane, 'positions')] = new Tensor(
      'int64',
      Array.from({ length: count }, (_, i) => past + i),
    );
  }
}

/** Returns a tensor on `buffer` that is like the given one, but has room for `tokens`. */
function viewAs({ type, dims: [, heads, , size] }: Tensor, buffer: ArrayBuffer, tokens: number): Tensor {
  const data = new (type === 'float16' ? Uint16Array : Float32Array)(buffer, 0, heads * tokens * size);
  return new Tensor(type, data, [1, heads, tokens, size]);
}

/** Copies a row's first tokens to a position in `target`. The last head goes first, so that the tensors may share a buffer. */
function copyTokens(source: Tensor, row: number, count: number, target: Tensor, position: number): void {
  const [, heads, width, size] = source.dims;
  const from = source.data as Float32Array | Uint16Array;
  const to = target.data as Float32Array | Uint16Array;
  for (let head = heads - 1; head >= 0; head--) {
    const start = (row * heads + head) * width * size;
    to.set(from.subarray(start, start + count * size), (head * target.dims[2] + position) * size);
  }
}
