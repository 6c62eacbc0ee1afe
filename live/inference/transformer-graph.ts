/** Builds the inputs of an exported transformer from the names and types that its graph declares. */
import { Tensor, type InferenceSession } from 'onnxruntime-node';
import { findCount, type Config } from './model-folder.ts';
import { UnsupportedModel, exportCommand } from './model.ts';

type Metadata = Extract<InferenceSession['inputMetadata'][number], { isTensor: true }>;
export type Tensors = Record<string, Tensor>;

/** Makes one input from the new tokens and the number of tokens that are already in the cache. */
type Feed = (input: Metadata, ids: Int32Array, past: number) => Tensor;

const positions = (ids: Int32Array, past: number): number[] => Array.from(ids, (_, i) => past + i);
const lastOnly: Feed = (input) => integers(input, [1], input.shape.length === 0 ? [] : [1]);

const FEEDS: Readonly<Record<string, Feed>> = {
  input_ids: (input, ids) => integers(input, ids, [1, ids.length]),
  attention_mask: (input, ids, past) => repeated(input, 1, past + ids.length),
  token_type_ids: (input, ids) => repeated(input, 0, ids.length),
  position_ids: (input, ids, past) => integers(input, positions(ids, past), [1, ids.length]),
  cache_position: (input, ids, past) => integers(input, positions(ids, past), [ids.length]),
  use_cache_branch: (_input, _ids, past) => new Tensor('bool', [past > 0], [1]),
  num_logits_to_keep: lastOnly,
  logits_to_keep: lastOnly,
};

const CACHE_INPUT = /^past_key_values\.\d+\.(?:key|value)$/;

export class TransformerGraph {
  readonly session: InferenceSession;
  /** The name of the output that replaces each input of the KV cache. Empty if the graph has no cache. */
  readonly cacheOutputs = new Map<string, string>();
  readonly emptyCache: Tensors = {};
  readonly #inputs: Metadata[] = [];

  constructor(session: InferenceSession, config: Config) {
    this.session = session;
    const unknown = session.inputNames.filter(
      (name) => !Object.hasOwn(FEEDS, name) && !CACHE_INPUT.test(name),
    );
    if (unknown.length > 0 || !session.inputNames.includes('input_ids'))
      throw new UnsupportedModel(
        `the graph has ${unknown.length > 0 ? `unknown inputs (${unknown.slice(0, 4).join(', ')})` : 'no input_ids'}; ` +
          `only text encoders and decoder-only transformers are supported, as exported by ${exportCommand('text-generation-with-past')}`,
        'MODEL_SIGNATURE',
      );
    for (const input of session.inputMetadata) {
      if (!input.isTensor)
        throw new UnsupportedModel(`input ${input.name} is not a tensor`, 'MODEL_SIGNATURE');
      if (!CACHE_INPUT.test(input.name)) this.#inputs.push(input);
      else {
        this.cacheOutputs.set(input.name, input.name.replace('past_key_values', 'present'));
        this.emptyCache[input.name] = emptyCacheTensor(input, config);
      }
    }
  }

  /** Runs the graph on the tokens that follow the `past` tokens in `cache`. */
  async run(ids: Int32Array, past: number, cache: Tensors, outputs: readonly string[]): Promise<Tensors> {
    const feeds = { ...cache };
    for (const input of this.#inputs) feeds[input.name] = FEEDS[input.name](input, ids, past);
    try {
      return await this.session.run(feeds, outputs, { logSeverityLevel: 4 });
    } catch (cause) {
      throw new GraphFailure('onnxruntime failed to run the model', { cause });
    }
  }
}

/** A graph run failed. onnxruntime's message may contain the request's token ids, so it is kept only as the `cause`. */
export class GraphFailure extends Error {}

function integers(input: Metadata, values: Int32Array | number[], shape: number[]): Tensor {
  if (input.type === 'int32') return new Tensor('int32', Int32Array.from(values), shape);
  const data = new BigInt64Array(values.length);
  for (let i = 0; i < data.length; i++) data[i] = BigInt(values[i]);
  return new Tensor('int64', data, shape);
}

function repeated(input: Metadata, value: number, count: number): Tensor {
  return input.type === 'int32'
    ? new Tensor('int32', new Int32Array(count).fill(value), [1, count])
    : new Tensor('int64', new BigInt64Array(count).fill(BigInt(value)), [1, count]);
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

/** Returns a float tensor's values from `start` on, without copying if they are float32. */
export function readFloats(tensor: Tensor, start = 0): Float32Array {
  const { data } = tensor;
  if (data instanceof Float32Array) return data.subarray(start);
  if (tensor.type !== 'float16') throw new Error(`the output is ${tensor.type}, not float32 or float16`);
  const halves = (data as Uint16Array).subarray(start);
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
