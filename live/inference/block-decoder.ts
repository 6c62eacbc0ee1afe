/**
 * Runs a decoder's graph as it was exported: on WebGPU, or if lane-graph.ts cannot rewrite it.
 *
 * A run returns the caches of all its sequences in one block. If the next run has the same sequences, the block is its
 * input as it is, and stays on the device. Otherwise the sequences' rows are copied into a new block in main memory.
 */
import { Tensor } from 'onnxruntime-node';
import type { Decoder, SavedCache, Sequence, Step } from './decoder.ts';
import { GpuReader } from './gpu-reader.ts';
import { readLastLogits, type Padding, type TransformerGraph } from './transformer-graph.ts';

/** One tensor [rows, heads, width, size] for each cache input of the graph. The tensors are never modified. */
interface Block {
  readonly tensors: readonly Tensor[];
  readonly width: number;
  /** The sequences that still need the tensors. */
  users: number;
  inMemory?: Promise<Tensor[]>;
}

/** The location of one sequence's keys and values. */
interface CacheRow {
  readonly block: Block;
  readonly row: number;
  readonly start: number;
}

class BlockSequence implements Sequence {
  readonly ids: number[];
  #cache: CacheRow | null = null;

  constructor(ids: number[], cache: CacheRow | null) {
    this.ids = ids;
    this.moveTo(cache);
  }

  get cache(): CacheRow | null {
    return this.#cache;
  }

  free(): void {
    this.moveTo(null);
  }

  moveTo(cache: CacheRow | null): void {
    if (cache !== null) cache.block.users++;
    if (this.#cache !== null && --this.#cache.block.users === 0)
      for (const tensor of this.#cache.block.tensors) if (tensor.location !== 'cpu') tensor.dispose();
    this.#cache = cache;
  }
}

export class BlockDecoder implements Decoder {
  readonly graph: TransformerGraph;
  /** Beyond these sizes, a batch spends more on copying its cache than it saves on reading the weights. */
  readonly batchLimits = { maxPadding: 256, maxTokens: 8_192 };
  /** A run's input, its output, the copy of that in main memory, and a repacked or not yet collected block. */
  readonly cacheCopies = 4;
  readonly #reader = new GpuReader();

  constructor(graph: TransformerGraph) {
    this.graph = graph;
  }

  start(_maxTokens: number, ids: number[] = [], tensors?: SavedCache): BlockSequence {
    if (tensors === undefined) return new BlockSequence(ids, null);
    return new BlockSequence(ids, {
      block: { tensors, width: tensors[0].dims[2], users: 0 },
      row: 0,
      start: 0,
    });
  }

  async append(steps: readonly Step<BlockSequence>[], padding: Padding = 'left'): Promise<Float32Array[]> {
    const { graph } = this;
    const past = await this.#gather(
      steps.map(({ sequence }) => sequence),
      padding,
    );
    const rows = steps.map(({ sequence, ids }) => ({ ids, past: sequence.ids.length }));
    const outputs = await graph.run(rows, padding, past.tensors, graph.session.outputNames);
    const tensors = [...graph.cacheOutputs.values()].map((name) => outputs[name]);
    const block = { tensors, width: past.width + steps[0].ids.length, users: 0 };
    steps.forEach(({ sequence, ids }, row) => {
      for (const id of ids) sequence.ids.push(id);
      sequence.moveTo({ block, row, start: padding === 'left' ? block.width - sequence.ids.length : 0 });
    });
    return readLastLogits(outputs['logits'], steps.length);
  }

  async save(sequence: BlockSequence): Promise<SavedCache> {
    return (await this.#pack([sequence], sequence.ids.length, 'left')).tensors;
  }

  async release(): Promise<void> {
    await this.#reader.release();
    await this.graph.session.release();
  }

  async #gather(sequences: readonly BlockSequence[], padding: Padding): Promise<Block> {
    const width = Math.max(...sequences.map(({ ids }) => ids.length));
    if (width === 0) return { tensors: [], width, users: 0 };
    const { block } = sequences[0].cache!;
    const isUnchanged =
      block.width === width &&
      block.tensors[0].dims[0] === sequences.length &&
      sequences.every(({ cache }, row) => cache?.block === block && cache.row === row);
    return isUnchanged ? block : this.#pack(sequences, width, padding);
  }

  async #pack(sequences: readonly BlockSequence[], width: number, padding: Padding): Promise<Block> {
    const sources = await Promise.all(sequences.map(({ cache }) => this.#read(cache!.block)));
    const tensors = sources[0].map(({ type, dims: [, heads, , size] }, index) => {
      const count = sequences.length * heads * width * size;
      const packed = type === 'float16' ? new Uint16Array(count) : new Float32Array(count);
      for (const [target, { cache, ids }] of sequences.entries()) {
        const { block, row, start } = cache!;
        const source = sources[target][index].data as typeof packed;
        const offset = padding === 'left' ? width - ids.length : 0;
        for (let head = 0; head < heads; head++) {
          const from = ((row * heads + head) * block.width + start) * size;
          const to = ((target * heads + head) * width + offset) * size;
          packed.set(source.subarray(from, from + ids.length * size), to);
        }
      }
      return new Tensor(type, packed, [sequences.length, heads, width, size]);
    });
    return { tensors, width, users: 0 };
  }

  async #read(block: Block): Promise<Tensor[]> {
    if (block.tensors.some(({ dims }) => dims[2] !== block.width))
      throw new Error('the graph drops tokens from its KV cache');
    return (block.inMemory ??= Promise.all(block.tensors.map((tensor) => this.#reader.read(tensor))));
  }
}
