/** The weights and the cache of one layer's attention. */
import type { Block, Matrix } from './layer.ts';
import { GATED_DELTA_MODELS, readSlidingWindow } from './layer-types.ts';
import { asValues, EstimateError, type ModelConfig } from './model-config.ts';

type AttentionType = 'full' | 'sliding' | 'chunked';

export function readAttention(model: ModelConfig, type: AttentionType, index: number): Block {
  const config = model.with(readOverrides(model, type, index));
  const heads = config.require('num_attention_heads', 'n_head', 'n_heads', 'num_heads');
  const { matrices, kvHeads, kvWidth, headWidth } =
    config.count('kv_lora_rank') === undefined ? readGrouped(config, heads) : readLatent(config, heads);
  if (sharesCache(config, index)) return { matrices: matrices.filter(({ name }) => !/[kv]_proj/.test(name)) };
  const window = readWindow(config, type);
  return {
    matrices,
    cache: { kind: 'tokens', heads, kvHeads, kvWidth, pairFlops: 2 * heads * headWidth, window },
  };
}

/** The last layers of a small Gemma 4 use the keys and values of earlier ones. */
export function sharesCache(config: ModelConfig, index: number): boolean {
  const shared = config.count('num_kv_shared_layers');
  return shared !== undefined && index >= Math.max(1, config.require('num_hidden_layers') - shared);
}

/** Returns the keys in which this layer differs from the model. */
function readOverrides(config: ModelConfig, type: AttentionType, index: number): object {
  const { values } = config;
  if (config.type === 'mimo_v2_flash' && type === 'sliding') {
    const own = Object.entries(values).filter(([key]) => key.startsWith('swa_'));
    const renamed = Object.fromEntries(own.map(([key, value]) => [key.slice('swa_'.length), value]));
    return { num_key_value_heads: 2 * config.require('num_key_value_heads'), ...renamed };
  }
  if (!config.type.startsWith('gemma4')) return {};
  if (type !== 'full') return { attention_k_eq_v: false };
  if ('per_layer_config' in values) {
    const layers = Object.entries(asValues(values['per_layer_config']));
    return asValues(layers.find(([key]) => Number(key) === index)?.[1]);
  }
  return {
    head_dim: config.count('global_head_dim') ?? 512,
    num_key_value_heads: config.flag('attention_k_eq_v')
      ? config.count('num_global_key_value_heads')
      : undefined,
  };
}

function readWindow(config: ModelConfig, type: AttentionType): number | undefined {
  if (type === 'full' || config.flag('use_sliding_window') === false) return undefined;
  // A token attends to its own chunk, so at most one chunk is needed.
  if (type === 'chunked') return config.require('attention_chunk_size');
  return readSlidingWindow(config) ?? config.require('sliding_window');
}

function readGrouped(config: ModelConfig, heads: number) {
  const { width } = config;
  const isMultiQuery = config.flag('multi_query') && !config.flag('new_decoder_architecture');
  const kvHeads = isMultiQuery
    ? 1
    : (config.count('num_key_value_heads', 'num_kv_heads', 'n_head_kv') ?? heads);
  if (heads % kvHeads !== 0)
    throw new EstimateError(`${kvHeads} KV heads do not divide ${heads} attention heads; correct the file`);
  const key = config.count('head_dim', 'attention_head_dim') ?? width / heads;
  const value = config.count('v_head_dim') ?? key;
  // These models compute a gate for the output together with the queries.
  const queries = GATED_DELTA_MODELS.test(config.type) ? 2 * key : key;
  const matrices: Matrix[] = [
    { name: 'self_attn.q_proj', weights: width * heads * queries },
    { name: 'self_attn.k_proj', weights: width * kvHeads * key, maxParts: kvHeads },
    { name: 'self_attn.o_proj', weights: width * heads * value },
  ];
  // Keys and values from one matrix are normalised differently, so the cache still holds both.
  if (!config.flag('attention_k_eq_v'))
    matrices.push({ name: 'self_attn.v_proj', weights: width * kvHeads * value, maxParts: kvHeads });
  return { matrices, kvHeads, kvWidth: key + value, headWidth: key + value };
}

function readLatent(config: ModelConfig, heads: number) {
  const { width } = config;
  const latent = config.require('kv_lora_rank');
  const rotary = config.require('qk_rope_head_dim');
  const plain = config.require('qk_nope_head_dim');
  const value = config.require('v_head_dim');
  const rank = config.count('q_lora_rank');
  const queryWidth = heads * (plain + rotary);
  const queries: Matrix[] =
    rank === undefined
      ? [{ name: 'self_attn.q_proj', weights: width * queryWidth }]
      : [
          { name: 'self_attn.q_a_proj', weights: width * rank, maxParts: 1 },
          { name: 'self_attn.q_b_proj', weights: rank * queryWidth },
        ];
  const matrices: Matrix[] = [
    ...queries,
    { name: 'self_attn.kv_a_proj_with_mqa', weights: width * (latent + rotary), maxParts: 1 },
    { name: 'self_attn.kv_b_proj', weights: latent * heads * (plain + value) },
    { name: 'self_attn.o_proj', weights: heads * value * width },
  ];
  return { matrices, kvHeads: 1, kvWidth: latent + rotary, headWidth: plain + rotary + value };
}
