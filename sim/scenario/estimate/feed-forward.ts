/** The weights of one layer's feed-forward network, with or without experts. */
import { sharesCache } from './attention.ts';
import type { Block, Matrix } from './layer.ts';
import { EstimateError, type ModelConfig } from './model-config.ts';

const EXPERT_KEYS = ['num_local_experts', 'num_experts', 'n_routed_experts', 'moe_num_experts'];
const UNIT_KEYS = ['intermediate_size', 'n_inner', 'ffn_dim', 'ffn_hidden_size'];

export function readFeedForward(config: ModelConfig, index: number): Block {
  return isExpertLayer(config, index) ? readExperts(config) : readDense(config, index);
}

export function readDense(config: ModelConfig, index: number): Block {
  const ownUnits = hasExperts(config)
    ? config.count('intermediate_size_mlp', 'dense_intermediate_size')
    : undefined;
  const isDoubled = config.flag('use_double_wide_mlp') && sharesCache(config, index);
  return { matrices: listMatrices(config, 'mlp', (ownUnits ?? readUnits(config)) * (isDoubled ? 2 : 1)) };
}

export function readExperts(config: ModelConfig): Block {
  const { width } = config;
  const experts = config.require(...EXPERT_KEYS);
  const units = config.count('moe_intermediate_size', 'expert_intermediate_size') ?? readUnits(config);
  const latent = config.count('moe_latent_size');
  const weights = experts * units * (latent ?? width) * (hasGate(config) ? 3 : 2);
  const router: Matrix = { name: 'mlp.gate', weights: width * experts, maxParts: 1 };
  // Gemma 4 has its experts beside a whole dense network.
  if (config.type.startsWith('gemma4')) {
    const routed: Matrix = { name: 'experts.0.up_proj', weights, isRouted: true };
    return { matrices: [routed, router, ...listMatrices(config, 'mlp', readUnits(config))] };
  }
  // Llama 4 has one shared expert, which its file does not mention.
  const shared =
    config.count('n_shared_experts', 'num_shared_experts', 'moe_num_shared_experts') ??
    (config.type.startsWith('llama4') ? 1 : 0);
  const sharedUnits =
    config.count(
      'shared_expert_intermediate_size',
      'shared_intermediate_size',
      'moe_shared_expert_intermediate_size',
    ) ?? shared * units;
  const projections = latent === undefined ? [] : ['mlp.fc1_latent_proj', 'mlp.fc2_latent_proj'];
  return {
    matrices: [
      { name: 'mlp.experts.0.up_proj', weights, isRouted: true },
      router,
      ...listMatrices(config, 'mlp.shared_expert', sharedUnits),
      ...projections.map((name) => ({ name, weights: width * latent!, maxParts: 1 })),
    ],
  };
}

/** Returns the share of the routed experts that one token uses. */
export function readActiveShare(config: ModelConfig): number {
  if (!hasExperts(config)) return 1;
  const experts = config.require(...EXPERT_KEYS);
  const active = config.require(
    'num_experts_per_tok',
    'num_experts_per_token',
    'moe_k',
    'moe_topk',
    'top_k_experts',
  );
  if (active > experts)
    throw new EstimateError(`a token cannot use ${active} of ${experts} experts; correct the file`);
  return active / experts;
}

/** Any mention counts, so that experts under unknown names are refused instead of being left out. */
function hasExperts(config: ModelConfig): boolean {
  if (config.flag('enable_moe_block') === false) return false;
  return config.count(...EXPERT_KEYS) !== 1 && config.findKey(/experts|^moe_/) !== undefined;
}

function isExpertLayer(config: ModelConfig, index: number): boolean {
  if (!hasExperts(config) || config.list('mlp_only_layers')?.includes(index)) return false;
  const pattern = config.list('moe_layer_freq');
  if (pattern !== undefined) return Boolean(pattern[index]);
  const types = config.list('mlp_layer_types');
  if (types !== undefined) return types[index] !== 'dense';
  const step = config.count('moe_layer_freq', 'decoder_sparse_step', 'interleave_moe_layer_step') ?? 1;
  const first = config.count('first_k_dense_replace', 'moe_layer_start_index') ?? 0;
  return index >= first && (index + 1 - first) % step === 0;
}

function readUnits(config: ModelConfig): number {
  if (!hasGate(config)) return config.count(...UNIT_KEYS) ?? 4 * config.width;
  // The first Qwen counts the units of the gate too.
  return config.require(...UNIT_KEYS) / (config.type === 'qwen' ? 2 : 1);
}

function listMatrices(config: ModelConfig, module: string, units: number): Matrix[] {
  const names = hasGate(config) ? ['gate_proj', 'up_proj', 'down_proj'] : ['up_proj', 'down_proj'];
  return names.map((name) => ({ name: `${module}.${name}`, weights: units * config.width }));
}

/** A gated feed-forward layer has three matrices instead of two. Only its activation function reveals that. */
function hasGate({ values, type }: ModelConfig): boolean {
  const activation = values['mlp_hidden_act'] ?? values['hidden_act'] ?? values['activation_function'];
  if (activation === undefined) return 'intermediate_size' in values && type !== 'nemotron_h';
  if (/silu|swish|glu/i.test(String(activation)) || type.startsWith('gemma')) return true;
  if (/elu/i.test(String(activation))) return false;
  throw new EstimateError(
    'the activation function is unknown; set hidden_act to "silu" if the layers are gated, and to "gelu" if not',
  );
}
