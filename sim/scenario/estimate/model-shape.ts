/** Counts the weights and the KV cache of a decoder-only transformer. Biases and norms are negligible. */
import { EstimateError, type ModelConfig } from './model-config.ts';

export interface ModelShape {
  readonly layers: number;
  readonly width: number;
  readonly heads: number;
  readonly kvHeads: number;
  /** The values that one token adds to the cache, per layer and KV head. */
  readonly kvWidth: number;
  /** The operations of all attention layers for one token of a prompt and one token that it attends to. */
  readonly pairFlops: number;
  readonly expertLayers: number;
  /** The layers' weights that every token uses. */
  readonly denseWeights: number;
  /** The weights of all routed experts, and the share of them that one token uses. */
  readonly expertWeights: number;
  readonly activeShare: number;
  /** The weights of the output layer, and of the input table unless both are tied. Neither is quantised. */
  readonly outputWeights: number;
  readonly inputWeights: number;
  readonly contextLimit: number | undefined;
  /** The features of this model that no validated model has. */
  readonly untested: readonly string[];
}

const LLAMA_LAYOUT = /^(llama|mistral|qwen[23](_5_vl|_vl)?|phi3|granite|olmo2?|smollm3)(_text)?$/;
const EXPERT_KEYS = ['num_local_experts', 'num_experts', 'n_routed_experts', 'moe_num_experts'];
const MAX_LAYERS = 1_000;

/** Keys that reveal layers whose cost this file cannot count. */
const UNSUPPORTED = [
  [
    /mamba|ssm_|^state_size|^linear_(attn|conv)|^conv_L_cache|^lru_width/,
    'recurrent or linear-attention layers',
  ],
  [
    /^(block_configs|global_head_dim|num_kv_shared_layers|cross_attention_layers)$/,
    'layers of several shapes',
  ],
  [/^compress_ratios$/, 'compressed attention'],
  [/^(ffn_config|moe_layers_enum)$/, 'an unknown layout of experts'],
] as const;

export function readShape(config: ModelConfig): ModelShape {
  checkKind(config);
  const width = config.require('hidden_size', 'n_embd', 'n_embed', 'd_model');
  const layers = config.require('num_hidden_layers', 'n_layer', 'n_layers', 'num_layers');
  if (layers > MAX_LAYERS)
    throw new EstimateError(`the model has ${layers} layers; the limit is ${MAX_LAYERS}`);
  const heads = config.require('num_attention_heads', 'n_head', 'n_heads', 'num_heads');
  const attention = readAttention(config, width, heads);
  const feedForward = readFeedForward(config, width, layers);
  const outputWeights = width * config.require('vocab_size');
  // transformers ties the embeddings by default, except in these families.
  const isTied = config.flag('tie_word_embeddings') ?? !/llama|mi[sx]tral|qwen|deepseek/.test(config.type);
  const contextLimit = readContextLimit(config);
  return {
    layers,
    width,
    heads,
    kvHeads: attention.kvHeads,
    kvWidth: attention.kvWidth,
    pairFlops: 2 * layers * heads * attention.headWidth,
    expertLayers: hasExperts(config) ? countExpertLayers(config, layers) : 0,
    denseWeights: layers * attention.weights + feedForward.denseWeights,
    expertWeights: feedForward.expertWeights,
    activeShare: feedForward.activeShare,
    outputWeights,
    inputWeights: isTied ? 0 : outputWeights,
    contextLimit,
    untested: listUntested(config, contextLimit),
  };
}

export function countWeights(shape: ModelShape): number {
  return shape.denseWeights + shape.expertWeights + shape.outputWeights + shape.inputWeights;
}

function checkKind(config: ModelConfig): void {
  const classes = config.list('architectures')?.join();
  const generates =
    classes === undefined ? !/bert|mpnet/.test(config.type) : /CausalLM|LMHead|Generation/.test(classes);
  if (!generates || config.flag('is_encoder_decoder'))
    throw new EstimateError(
      `this ${config.type} model is not a decoder-only language model, so it has no estimate; give it "reads" and "writes" in the scenario instead`,
    );
  for (const [pattern, feature] of UNSUPPORTED) {
    const key = config.findKey(pattern);
    if (key !== undefined)
      throw new EstimateError(
        `the model has ${feature} (${key}), which the estimate does not cover; measure a server with \`watershed profile URL\``,
      );
  }
}

/** Returns the figures of one layer. */
function readAttention(config: ModelConfig, width: number, heads: number) {
  const latent = config.count('kv_lora_rank');
  if (latent !== undefined) {
    const rotary = config.require('qk_rope_head_dim');
    const plain = config.require('qk_nope_head_dim');
    const value = config.require('v_head_dim');
    const rank = config.count('q_lora_rank');
    const queryWidth = heads * (plain + rotary);
    const queries = rank === undefined ? width * queryWidth : rank * (width + queryWidth);
    const keysAndValues = width * (latent + rotary) + latent * heads * (plain + value);
    return {
      weights: queries + keysAndValues + heads * value * width,
      kvHeads: 1,
      kvWidth: latent + rotary,
      headWidth: plain + rotary + value,
    };
  }
  const isMultiQuery = config.flag('multi_query') && !config.flag('new_decoder_architecture');
  const kvHeads = isMultiQuery
    ? 1
    : (config.count('num_key_value_heads', 'num_kv_heads', 'n_head_kv') ?? heads);
  if (heads % kvHeads !== 0)
    throw new EstimateError(`${kvHeads} KV heads do not divide ${heads} attention heads; correct the file`);
  const key = config.count('head_dim') ?? width / heads;
  const kvWidth = key + (config.count('v_head_dim') ?? key);
  return { weights: width * kvWidth * (heads + kvHeads), kvHeads, kvWidth, headWidth: kvWidth };
}

/** Returns the weights of all layers. */
function readFeedForward(config: ModelConfig, width: number, layers: number) {
  const isGated = hasGate(config);
  const weightsPerUnit = (isGated ? 3 : 2) * width;
  const keys = ['intermediate_size', 'n_inner', 'ffn_dim', 'ffn_hidden_size'];
  const units = isGated ? config.require(...keys) : (config.count(...keys) ?? 4 * width);
  if (!hasExperts(config))
    return { denseWeights: layers * units * weightsPerUnit, expertWeights: 0, activeShare: 1 };

  const experts = config.require(...EXPERT_KEYS);
  const active = config.require('num_experts_per_tok', 'num_experts_per_token', 'moe_k', 'moe_topk');
  if (active > experts)
    throw new EstimateError(`a token cannot use ${active} of ${experts} experts; correct the file`);
  const expertUnits = config.count('moe_intermediate_size') ?? units;
  // Llama 4 has one shared expert, which its file does not mention.
  const shared =
    config.count('n_shared_experts', 'num_shared_experts', 'moe_num_shared_experts') ??
    (config.type.startsWith('llama4') ? 1 : 0);
  const sharedUnits =
    config.count('shared_expert_intermediate_size', 'shared_intermediate_size') ?? shared * expertUnits;
  const denseUnits = config.count('intermediate_size_mlp', 'dense_intermediate_size') ?? units;
  const expertLayers = countExpertLayers(config, layers);
  return {
    denseWeights: ((layers - expertLayers) * denseUnits + expertLayers * sharedUnits) * weightsPerUnit,
    expertWeights: expertLayers * experts * expertUnits * weightsPerUnit,
    activeShare: active / experts,
  };
}

/** A gated feed-forward layer has three matrices instead of two. Only its activation function reveals that. */
function hasGate({ values, type }: ModelConfig): boolean {
  const activation = values['hidden_act'] ?? values['activation_function'];
  if (activation === undefined) return 'intermediate_size' in values;
  if (/silu|swish|glu/i.test(String(activation)) || type.startsWith('gemma')) return true;
  if (/elu/i.test(String(activation))) return false;
  throw new EstimateError(
    'the activation function is unknown; set hidden_act to "silu" if the layers are gated, and to "gelu" if not',
  );
}

/** Any mention counts, so that experts under unknown names are refused instead of being left out. */
function hasExperts(config: ModelConfig): boolean {
  return config.count(...EXPERT_KEYS) !== 1 && config.findKey(/experts|^moe_/) !== undefined;
}

function countExpertLayers(config: ModelConfig, layers: number): number {
  const pattern = config.list('moe_layer_freq');
  if (pattern !== undefined) return pattern.slice(0, layers).filter(Boolean).length;
  const step = config.count('moe_layer_freq', 'decoder_sparse_step', 'interleave_moe_layer_step') ?? 1;
  const dense =
    config.count('first_k_dense_replace', 'moe_layer_start_index') ??
    config.list('mlp_only_layers')?.length ??
    0;
  return Math.max(0, Math.floor((layers - dense) / step));
}

function readContextLimit(config: ModelConfig): number | undefined {
  const limit = config.count('max_position_embeddings', 'n_positions', 'max_seq_len');
  if (limit === 1)
    throw new EstimateError('a context of one token leaves no room for an answer; correct the file');
  return limit;
}

function listUntested(config: ModelConfig, contextLimit = Infinity): string[] {
  const untested: string[] = [];
  if (!LLAMA_LAYOUT.test(config.type)) untested.push(`the ${config.type} architecture`);
  if (hasExperts(config)) untested.push('experts');
  if (config.count('kv_lora_rank') !== undefined) untested.push('latent attention');
  const window = config.count('sliding_window', 'attention_chunk_size') ?? Infinity;
  if (window < contextLimit && config.flag('use_sliding_window') !== false)
    untested.push(`sliding windows (memory and time are overstated beyond ${window} tokens)`);
  if (config.findKey(/^(index_topk|sparse_attention_config)$/) !== undefined)
    untested.push('sparse attention (counted as full attention)');
  if (config.isMultimodal) untested.push('multimodal models (only the language model is counted)');
  return untested;
}
