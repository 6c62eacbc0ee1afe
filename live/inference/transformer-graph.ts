/** Builds the inputs of an exported transformer from the names and types that its graph declares. */
import { Tensor, type InferenceSession } from 'onnxruntime-node';
import type { Config } from '../models/json-config.ts';
import { ADDED } from './lane-graph.ts';
import { findCount } from './model-folder.ts';
import { UnsupportedModel, exportCommand } from './model.ts';

type Metadata = Extract<InferenceSession['inputMetadata'][number], { isTensor: true }>;
type Tensors = Record<string, Tensor>;

/** One sequence of a batch: its new tokens, and the number of its tokens that are already in the cache. */
interface Row {
  readonly ids: Int32Array;
  readonly past: number;
}

/** The side on which shorter rows are padded. Plain attention needs `left` for its cache; fused attention, `right`. */
export type Padding = 'left' | 'right';

/** `past` and `count` are the longest row's cached and new tokens. */
interface Batch {
  readonly rows: readonly Row[];
  readonly padding: Padding;
  readonly past: number;
  readonly count: number;
}

type Feed = (input: Metadata, batch: Batch) => Tensor;

const lastOnly: Feed = (input) => integers(input, input.shape.length === 0 ? [] : [1], () => 1);
const perToken =
  (valueOf: (row: Row, i: number) => number): Feed =>
  (input, { rows, count }) =>
    integers(input, [rows.length, count], (i, row) => valueOf(rows[row], i));

const FEEDS: Readonly<Record<string, Feed>> = {
  input_ids: perToken(({ ids }, i) => ids[i] ?? 0),
  attention_mask: (input, { rows, padding, past, count }) =>
    integers(input, [rows.length, past + count], (i, row) =>
      Number(padding === 'left' ? i >= past - rows[row].past : i < rows[row].past + rows[row].ids.length),
    ),
  token_type_ids: perToken(() => 0),
  position_ids: perToken(({ past }, i) => past + i),
  cache_position: (input, { past, count }) => integers(input, [count], (i) => past + i),
  use_cache_branch: (_input, { past }) => new Tensor('bool', [past > 0], [1]),
  num_logits_to_keep: lastOnly,
  logits_to_keep: lastOnly,
};

const CACHE_INPUT = /^past_key_values\.\d+\.(?:key|value)$/;
/** The state of convolutional and state-space layers, e.g. in LFM2, hybrid Granite and Qwen3.5. */
const RECURRENT_INPUT = /^past.*(conv|ssm|recurrent)/;

export class TransformerGraph {
  readonly session: InferenceSession;
  /** The name of the output that replaces each input of the KV cache. Empty if the graph has no cache. */
  readonly cacheOutputs = new Map<string, string>();
  /** A tensor [1, heads, 0, size] for each key of `cacheOutputs`. */
  readonly emptyCache: Tensor[] = [];
  readonly #inputs: Metadata[] = [];

  constructor(session: InferenceSession, config: Config) {
    this.session = session;
    const inputs = session.inputMetadata.filter(({ name }) => !name.startsWith(ADDED));
    const unknown = inputs
      .map(({ name }) => name)
      .filter((name) => !Object.hasOwn(FEEDS, name) && !CACHE_INPUT.test(name));
    const recurrent = unknown.find((name) => RECURRENT_INPUT.test(name));
    if (recurrent !== undefined)
      throw new UnsupportedModel(
        `the model has recurrent layers (input ${recurrent}), which are not supported in any export; ` +
          'serve it with Ollama, llama.cpp or vLLM, and add that server as an upstream (docs/guides/models.md)',
        'MODEL_SIGNATURE',
      );
    if (unknown.length > 0 || !session.inputNames.includes('input_ids'))
      throw new UnsupportedModel(
        `the graph has ${unknown.length > 0 ? `unknown inputs (${unknown.slice(0, 4).join(', ')})` : 'no input_ids'}; ` +
          `only text encoders and decoder-only transformers are supported, as exported by ${exportCommand('text-generation-with-past')}`,
        'MODEL_SIGNATURE',
      );
    for (const input of inputs) {
      if (!input.isTensor)
        throw new UnsupportedModel(`input ${input.name} is not a tensor`, 'MODEL_SIGNATURE');
      if (!CACHE_INPUT.test(input.name)) this.#inputs.push(input);
      else {
        this.cacheOutputs.set(input.name, input.name.replace('past_key_values', 'present'));
        this.emptyCache.push(emptyCacheTensor(input, config));
      }
    }
  }

  /** The cached branch of a merged graph was traced for one token, and has no causal mask for more. */
  get isMerged(): boolean {
    return this.session.inputNames.includes('use_cache_branch');
  }

  get cacheBytesPerToken(): number {
    return this.emptyCache.reduce((sum, tensor) => sum + countTokenBytes(tensor), 0);
  }

  splitPrompt(prompt: Int32Array, pieceTokens: number): Int32Array[] {
    if (this.isMerged) return [prompt];
    return Array.from({ length: Math.ceil(prompt.length / pieceTokens) }, (_, i) =>
      prompt.subarray(i * pieceTokens, (i + 1) * pieceTokens),
    );
  }

  /**
   * @param cache a tensor for each key of `cacheOutputs`, or none if the rows have no past
   * @param feeds the inputs of the lanes, to which the others are added
   */
  async run(
    rows: readonly Row[],
    padding: Padding,
    cache: readonly Tensor[],
    outputs: readonly string[],
    feeds: Tensors = {},
  ): Promise<Tensors> {
    const past = Math.max(...rows.map((row) => row.past));
    const batch = { rows, padding, past, count: Math.max(...rows.map(({ ids }) => ids.length)) };
    for (const [i, name] of [...this.cacheOutputs.keys()].entries())
      feeds[name] = cache[i] ?? this.emptyCache[i].reshape(this.emptyCache[i].dims.with(0, rows.length));
    for (const input of this.#inputs) feeds[input.name] = FEEDS[input.name](input, batch);
    try {
      return await this.session.run(feeds, outputs, { logSeverityLevel: 4 });
    } catch (cause) {
      throw new GraphFailure('onnxruntime failed to run the model', { cause });
    }
  }
}

/** A graph run failed. onnxruntime's message may contain the request's token ids, so it is kept only as the `cause`. */
export class GraphFailure extends Error {}

function integers(
  input: Metadata,
  shape: number[],
  valueAt: (column: number, row: number) => number,
): Tensor {
  const columns = shape.at(-1) ?? 1;
  const values = new Int32Array(shape.reduce((product, size) => product * size, 1));
  for (let i = 0; i < values.length; i++) values[i] = valueAt(i % columns, Math.floor(i / columns));
  if (input.type === 'int32') return new Tensor('int32', values, shape);
  const data = new BigInt64Array(values.length);
  for (let i = 0; i < data.length; i++) data[i] = BigInt(values[i]);
  return new Tensor('int64', data, shape);
}

function emptyCacheTensor({ name, type, shape }: Metadata, config: Config): Tensor {
  // Some exports leave the number or the size of the heads symbolic.
  const queryHeads = findCount(config, 'num_attention_heads', 'n_head') ?? NaN;
  const width = findCount(config, 'hidden_size', 'n_embd') ?? NaN;
  const heads =
    typeof shape[1] === 'number' ? shape[1] : (findCount(config, 'num_key_value_heads') ?? queryHeads);
  const size =
    typeof shape[3] === 'number' ? shape[3] : (findCount(config, 'head_dim') ?? width / queryHeads);
  const isFloat = type === 'float32' || type === 'float16';
  if (!isFloat || shape.length !== 4 || typeof shape[2] === 'number' || !Number.isInteger(heads * size))
    throw new UnsupportedModel(
      `${name} is ${type} [${shape.join(', ')}], but a KV cache must be float32 or float16 ` +
        `[batch, heads, tokens, size]; export the model with ${exportCommand('text-generation-with-past')}`,
      'MODEL_SIGNATURE',
    );
  const dims = [1, heads, 0, size];
  return type === 'float16' ? new Tensor(type, new Uint16Array(), dims) : new Tensor(type, [], dims);
}

/** Returns the size of one token in one row of a cache tensor. */
export function countTokenBytes({ type, dims: [, heads, , size] }: Tensor): number {
  return heads * size * (type === 'float16' ? 2 : 4);
}

/** Returns the logits of each row's last token. */
export function readLastLogits(logits: Tensor, rows: number): Float32Array[] {
  return Array.from({ length: rows }, (_, row) => {
    const end = ((row + 1) * logits.size) / rows;
    return readFloats(logits, end - logits.dims.at(-1)!, end);
  });
}

/** Returns a range of a float tensor's values, without copying if they are float32. */
export function readFloats(tensor: Tensor, start: number, end: number): Float32Array {
  const { data } = tensor;
  if (data instanceof Float32Array) return data.subarray(start, end);
  if (tensor.type !== 'float16') throw new Error(`the output is ${tensor.type}, not float32 or float16`);
  const halves = (data as Uint16Array).subarray(start, end);
  const table = (halfValues ??= Float32Array.from({ length: 2 ** 16 }, (_, bits) => halfToFloat(bits)));
  const floats = new Float32Array(halves.length);
  for (let i = 0; i < floats.length; i++) floats[i] = table[halves[i]];
  return floats;
}

let halfValues: Float32Array | undefined;

function halfToFloat(bits: number): number {
  const sign = bits & 0x8000 ? -1 : 1;
  const exponent = (bits >> 10) & 0x1f;
  const fraction = bits & 0x3ff;
  if (exponent === 0x1f) return fraction === 0 ? sign * Infinity : NaN;
  return sign * (exponent === 0 ? fraction * 2 ** -24 : (fraction + 1024) * 2 ** (exponent - 25));
}
