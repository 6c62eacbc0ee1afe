/** Counts the weights and the caches of a decoder-only language model, layer by layer. */
import { sumOf } from '../../base/arithmetic.ts';
import { readAttention } from './attention.ts';
import { readActiveShare, readDense, readExperts, readFeedForward } from './feed-forward.ts';
import type { Block, LayerCache, Matrix } from './layer.ts';
import { readLayerTypes, readSlidingWindow, type LayerType } from './layer-types.ts';
import { asValues, EstimateError, type ModelConfig } from './model-config.ts';
import { readLeastBytes } from './quantised-modules.ts';
import { readGatedDelta, readMamba } from './recurrent.ts';

interface StoredMatrix extends Matrix {
  /** The bytes per weight that the checkpoint keeps whatever its precision: 2 if unquantised, and 0 for no minimum. */
  readonly leastBytes: number;
}

export interface ModelShape {
  /** The number of pairs of blocks. A layer of Nemotron-H has one block, so it counts as half. */
  readonly layers: number;
  readonly expertLayers: number;
  readonly width: number;
  readonly vocabulary: number;
  readonly matrices: readonly StoredMatrix[];
  /** One entry for each layer that has a cache. */
  readonly caches: readonly LayerCache[];
  /** The layers' weights that every token uses. */
  readonly denseWeights: number;
  /** The weights of all routed experts, and the share of them that one token uses. */
  readonly expertWeights: number;
  readonly activeShare: number;
  /** The weights of the output layer, and of the input tables unless they are tied to it. Neither is quantised. */
  readonly outputWeights: number;
  readonly inputWeights: number;
  /** The weights of the encoders for images and sound. They take memory, but no time for text. */
  readonly encoderWeights: number;
  /** The size of the table of rotary positions, of which every GPU has a copy. */
  readonly positionValues: number;
  readonly contextLimit: number | undefined;
  /** The features of this model that no validated model has. */
  readonly untested: readonly string[];
}

const LLAMA_LAYOUT = /^(llama|mistral|qwen[23](_5_vl|_vl)?|phi3|granite|olmo2?|smollm3)(_text)?$/;

export function readShape(config: ModelConfig): ModelShape {
  checkIsDecoder(config);
  const types = readLayerTypes(config);
  const contextLimit = readContextLimit(config);
  const layers = types.map((type, index) => readLayer(config, type, index));
  const blocks = layers.flat();
  const matrices = listStoredMatrices(config, layers);
  const routed = matrices.filter(({ isRouted }) => isRouted);
  const caches = blocks.flatMap(({ cache }) => (cache ? [dropIdleWindow(cache, contextLimit)] : []));
  const vocabulary = config.require('vocab_size');
  const outputWeights = config.width * vocabulary;
  // transformers ties the embeddings by default, except in these families.
  const isTied =
    config.flag('tie_word_embeddings') ?? !/llama|mi[sx]tral|qwen|deepseek|nemotron/.test(config.type);
  const shape = {
    layers: blocks.length / 2,
    expertLayers: routed.length,
    width: config.width,
    vocabulary,
    matrices,
    caches,
    denseWeights: sumWeights(matrices) - sumWeights(routed),
    expertWeights: sumWeights(routed),
    activeShare: routed.length === 0 ? 1 : readActiveShare(config),
    outputWeights,
    inputWeights: (isTied ? 0 : outputWeights) + types.length * countLayerInputs(config),
    encoderWeights:
      countEncoder(config.values['vision_config']) + countEncoder(config.values['audio_config']),
    positionValues: countPositionValues(config, contextLimit),
    contextLimit,
  };
  return { ...shape, untested: listUntested(config, shape) };
}

export function countWeights(shape: ModelShape): number {
  return (
    shape.denseWeights + shape.expertWeights + shape.outputWeights + shape.inputWeights + shape.encoderWeights
  );
}

function sumWeights(matrices: readonly Matrix[]): number {
  return sumOf(matrices, ({ weights }) => weights);
}

function checkIsDecoder(config: ModelConfig): void {
  const classes = config.list('architectures')?.join();
  const generates =
    classes === undefined ? !/bert|mpnet/.test(config.type) : /CausalLM|LMHead|Generation/.test(classes);
  if (!generates || config.flag('is_encoder_decoder'))
    throw new EstimateError(
      `this ${config.type} model is not a decoder-only language model, so it has no estimate; give it "reads" and "writes" in the scenario instead`,
    );
}

function readLayer(config: ModelConfig, type: LayerType, index: number): Block[] {
  if (type === 'mlp') return [readDense(config, index)];
  if (type === 'moe') return [readExperts(config)];
  if (type === 'mamba') return [readMamba(config)];
  const first = type === 'delta' ? readGatedDelta(config) : readAttention(config, type, index);
  return config.type === 'nemotron_h' ? [first] : [first, readFeedForward(config, index)];
}

function listStoredMatrices(config: ModelConfig, layers: readonly Block[][]): StoredMatrix[] {
  const leastBytesOf = readLeastBytes(config);
  return layers.flatMap((blocks, index) =>
    blocks.flatMap(({ matrices }) =>
      matrices.map((matrix) => {
        const name = config.type === 'nemotron_h' ? matrix.name.replace(/^\w+/, 'mixer') : matrix.name;
        return { ...matrix, leastBytes: leastBytesOf(`layers.${index}.${name}`) };
      }),
    ),
  );
}

/** A window that holds the longest context is full attention. */
function dropIdleWindow(cache: LayerCache, contextLimit = Infinity): LayerCache {
  return cache.kind === 'tokens' && (cache.window ?? 0) >= contextLimit
    ? { ...cache, window: undefined }
    : cache;
}

function readContextLimit(config: ModelConfig): number | undefined {
  const limit = config.count('max_position_embeddings', 'n_positions', 'max_seq_len');
  if (limit === 1)
    throw new EstimateError('a context of one token leaves no room for an answer; correct the file');
  return limit;
}

/** A small Gemma 4 has a further input table, and three narrow projections, for each layer. */
function countLayerInputs(config: ModelConfig): number {
  const width = config.count('hidden_size_per_layer_input');
  if (width === undefined) return 0;
  return width * (config.require('vocab_size_per_layer_input', 'vocab_size') + 3 * config.width);
}

/** Counts the transformer layers of an encoder. Returns 0 if the section does not give their sizes. */
function countEncoder(section: unknown): number {
  const values = asValues(section);
  const find = (...keys: string[]): number | undefined =>
    keys.map((key) => values[key]).find((value): value is number => typeof value === 'number' && value > 0);
  const width = find('embed_dim', 'hidden_size', 'vt_hidden_size', 'd_model', 'width') ?? 0;
  const layers = find('num_hidden_layers', 'depth', 'vt_num_hidden_layers', 'layers') ?? 0;
  const units = find('intermediate_size', 'vt_intermediate_size') ?? width * (find('mlp_ratio') ?? 4);
  const isGated = /silu|gemma4|pixtral|qwen2_5/.test(`${values['hidden_act']} ${values['model_type']}`);
  return layers * width * (4 * width + (isGated ? 3 : 2) * units);
}

/** vLLM computes the table for the model's whole context, times the factor of a linear scaling. */
function countPositionValues(config: ModelConfig, contextLimit = 0): number {
  const { rope_type: type, factor } = asValues(config.values['rope_scaling']);
  const stretch = type === 'linear' && typeof factor === 'number' && factor > 1 ? factor : 1;
  return contextLimit * stretch * (config.count('qk_rope_head_dim', 'head_dim') ?? 128);
}

function listUntested(config: ModelConfig, shape: Omit<ModelShape, 'untested'>): string[] {
  const { caches, expertLayers, encoderWeights, contextLimit = Infinity } = shape;
  const untested: string[] = [];
  if (!LLAMA_LAYOUT.test(config.type)) untested.push(`the ${config.type} architecture`);
  if (expertLayers > 0) untested.push('experts');
  if (config.count('kv_lora_rank') !== undefined) untested.push('latent attention');
  if (caches.some((cache) => cache.kind === 'tokens' && cache.window !== undefined))
    untested.push('sliding windows');
  else if ((readSlidingWindow(config) ?? Infinity) < contextLimit && !config.list('layer_types'))
    untested.push('sliding windows in unknown layers (counted as full attention)');
  if (caches.some(({ kind }) => kind === 'state')) untested.push('linear or recurrent layers');
  if (config.count('num_kv_shared_layers') !== undefined)
    untested.push('layers that share a cache (long contexts are predicted too fast)');
  if (config.findKey(/^(index_topk|sparse_attention_config)$/) !== undefined)
    untested.push('sparse attention (counted as full attention)');
  if (config.isMultimodal)
    untested.push(
      `multimodal models (${encoderWeights > 0 ? 'only text is timed' : 'only the language model is counted'})`,
    );
  return untested;
}
