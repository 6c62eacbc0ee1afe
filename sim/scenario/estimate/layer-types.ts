/** Finds the type of each layer, with the defaults of the configuration classes in transformers. */
import { EstimateError, type ModelConfig } from './model-config.ts';

/** Only Nemotron-H has the types `mlp` and `moe`. In other models, every layer ends with a feed-forward network. */
export type LayerType = 'full' | 'sliding' | 'chunked' | 'delta' | 'mamba' | 'mlp' | 'moe';
type TypeNames = ReadonlyMap<unknown, LayerType>;

export const GATED_DELTA_MODELS = /^qwen3_(next|5)/;
const MAX_LAYERS = 1_000;

const ATTENTION_NAMES: TypeNames = new Map([
  ['full_attention', 'full'],
  ['attention', 'full'],
  ['deepseek_sparse_attention', 'full'],
  ['sliding_attention', 'sliding'],
  ['chunked_attention', 'chunked'],
]);
const DELTA_NAMES: TypeNames = new Map([...ATTENTION_NAMES, ['linear_attention', 'delta']]);
const NEMOTRON_NAMES: TypeNames = new Map([
  ['*', 'full'],
  ['attention', 'full'],
  ['full_attention', 'full'],
  ['M', 'mamba'],
  ['mamba', 'mamba'],
  ['linear_attention', 'mamba'],
  ['-', 'mlp'],
  ['mlp', 'mlp'],
  ['E', 'moe'],
  ['moe', 'moe'],
]);
const MIMO_NAMES: TypeNames = new Map([
  [0, 'full'],
  [1, 'sliding'],
]);

/** In these families, every nth layer has full attention, and the others have a sliding window. */
const FULL_ATTENTION_PERIODS = [
  [/^(gemma2|gpt_oss)$/, 2],
  [/^cohere2$/, 4],
  [/^gemma[34]/, 6],
  [/^(mistral|mixtral|phi3|phimoe|starcoder2)$/, Infinity],
] as const;

/** Keys that reveal layers whose cost is unknown, and the models in which it is known. */
const UNSUPPORTED: readonly (readonly [keys: RegExp, feature: string, except?: RegExp])[] = [
  [
    /mamba|ssm_|^state_size|^(linear|lightning|kda)_|^conv_L_cache|^lru_width/,
    'recurrent or linear-attention layers of an unknown kind',
    /^(qwen3_(next|5)|nemotron_h$)/,
  ],
  [
    /^(layer_group_size|full_attention_interval|attn_layer_|hybrid_|(mixer|block)_types|layers_block_type)/,
    'an unknown pattern of layer types',
    /^(qwen3_(next|5)|nemotron_h$|mimo_v2_flash$)/,
  ],
  [/^(global_head_dim|num_kv_shared_layers|per_layer_config)$/, 'layers of several shapes', /^gemma4/],
  [/^(block_configs|cross_attention_layers)$/, 'layers of several shapes'],
  [/^compress_ratios$/, 'compressed attention'],
  [/^(ffn_config|moe_layers_enum)$/, 'an unknown layout of experts'],
];

export function readLayerTypes(config: ModelConfig): LayerType[] {
  for (const [pattern, feature, except] of UNSUPPORTED) {
    const key = config.findKey(pattern);
    if (key !== undefined && !except?.test(config.type)) throw notCovered(`${feature} (${key})`);
  }
  if (config.list('attn_type_list')?.includes(0)) throw notCovered('lightning attention (attn_type_list)');
  if (/linear|hybrid|rwkv/.test(config.type))
    throw notCovered(`recurrent or linear-attention layers of an unknown kind (${config.type})`);
  const listed = readListedTypes(config);
  const keys = ['num_hidden_layers', 'n_layer', 'n_layers', 'num_layers'];
  const count = config.count(...keys) ?? listed?.length ?? config.require(...keys);
  if (count > MAX_LAYERS)
    throw new EstimateError(`the model has ${count} layers; the limit is ${MAX_LAYERS}`);
  if (listed !== undefined && listed.length < count)
    throw new EstimateError(
      `the model has ${count} layers, but types for only ${listed.length}; correct the file`,
    );
  // Further entries describe the layers for speculative decoding.
  const types = listed?.slice(0, count) ?? Array.from({ length: count }, (_, i) => defaultTypeOf(config, i));
  if (!types.some((type) => /full|sliding|chunked/.test(type))) throw notCovered('no layer with attention');
  return types;
}

/** Returns the sliding window that the file sets, whether or not a layer uses it. */
export function readSlidingWindow(config: ModelConfig): number | undefined {
  return config.flag('use_sliding_window') === false ? undefined : config.count('sliding_window');
}

function notCovered(feature: string): EstimateError {
  return new EstimateError(
    `the model has ${feature}, which the estimate does not cover; measure a server with \`watershed profile URL\``,
  );
}

function readListedTypes(config: ModelConfig): LayerType[] | undefined {
  const translate = (key: string, names: TypeNames): LayerType[] | undefined => {
    const value = config.values[key];
    if (value === undefined) return undefined;
    const list = key === 'hybrid_override_pattern' ? String(value).split('') : config.list(key);
    if (list === undefined) throw new EstimateError(`${key} must be a list with one entry for each layer`);
    return list.map((name) => {
      const type = names.get(name);
      if (type !== undefined) return type;
      throw notCovered(`a layer of the type ${JSON.stringify(name).slice(0, 40)} (${key})`);
    });
  };
  if (config.type !== 'nemotron_h')
    return (
      translate('layer_types', GATED_DELTA_MODELS.test(config.type) ? DELTA_NAMES : ATTENTION_NAMES) ??
      (config.type === 'mimo_v2_flash' ? translate('hybrid_layer_pattern', MIMO_NAMES) : undefined)
    );
  const types =
    translate('layer_types', NEMOTRON_NAMES) ??
    translate('layers_block_type', NEMOTRON_NAMES) ??
    translate('hybrid_override_pattern', NEMOTRON_NAMES);
  if (types !== undefined) return types;
  throw new EstimateError('the configuration has no hybrid_override_pattern; give the published config.json');
}

function defaultTypeOf(config: ModelConfig, index: number): LayerType {
  const fullEvery = (period: number, other: LayerType): LayerType =>
    (index + 1) % period === 0 ? 'full' : other;
  if (GATED_DELTA_MODELS.test(config.type))
    return fullEvery(config.count('full_attention_interval') ?? 4, 'delta');
  if (config.type.startsWith('llama4') && config.count('attention_chunk_size') !== undefined) {
    if (config.list('no_rope_layers')?.length)
      return config.list('no_rope_layers')![index] ? 'chunked' : 'full';
    return fullEvery(config.count('no_rope_layer_interval') ?? 4, 'chunked');
  }
  if (readSlidingWindow(config) === undefined) return 'full';
  if (/^qwen[23]$/.test(config.type) && config.flag('use_sliding_window'))
    return index < (config.count('max_window_layers') ?? 0) ? 'full' : 'sliding';
  const period = FULL_ATTENTION_PERIODS.find(([family]) => family.test(config.type))?.[1];
  return period === undefined
    ? 'full'
    : fullEvery(config.count('sliding_window_pattern') ?? period, 'sliding');
}
