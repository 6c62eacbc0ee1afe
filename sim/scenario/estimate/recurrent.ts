/**
 * The weights and the state of a layer that replaces attention. The state has a matrix for each head, and the last
 * inputs of a short convolution, as in vLLM's `MambaStateShapeCalculator`.
 */
import type { Block } from './layer.ts';
import type { ModelConfig } from './model-config.ts';

/** The linear attention of Qwen3-Next and Qwen3.5. */
export function readGatedDelta(config: ModelConfig): Block {
  const { width } = config;
  const keyHeads = config.require('linear_num_key_heads');
  const keyWidth = config.require('linear_key_head_dim');
  const valueHeads = config.require('linear_num_value_heads');
  const values = valueHeads * config.require('linear_value_head_dim');
  const inputs = 2 * keyHeads * keyWidth + values;
  const stateBytes = values * keyWidth * (config.values['mamba_ssm_dtype'] === 'float32' ? 4 : 2);
  const convolutionBytes = 2 * inputs * (config.require('linear_conv_kernel_dim') - 1);
  const isFused = config.type === 'qwen3_next';
  return {
    matrices: [
      { name: isFused ? 'linear_attn.in_proj_qkvz' : 'linear_attn.in_proj_qkv', weights: width * inputs },
      { name: isFused ? 'linear_attn.in_proj_qkvz' : 'linear_attn.in_proj_z', weights: width * values },
      { name: isFused ? 'linear_attn.in_proj_ba' : 'linear_attn.in_proj_b', weights: width * 2 * valueHeads },
      { name: 'linear_attn.out_proj', weights: width * values },
    ],
    cache: { kind: 'state', heads: keyHeads, bytes: stateBytes + convolutionBytes },
  };
}

/** The Mamba-2 layer of Nemotron-H. */
export function readMamba(config: ModelConfig): Block {
  const { width } = config;
  const heads = config.require('mamba_num_heads');
  const values = heads * config.require('mamba_head_dim');
  const stateWidth = config.require('ssm_state_size');
  const inputs = values + 2 * config.require('n_groups', 'mamba_n_groups') * stateWidth;
  const isWide = (config.values['mamba_ssm_cache_dtype'] ?? 'float32') === 'float32';
  const convolutionBytes = 2 * inputs * (config.require('conv_kernel', 'mamba_d_conv') - 1);
  return {
    matrices: [
      { name: 'mixer.in_proj', weights: width * (values + inputs + heads) },
      { name: 'mixer.out_proj', weights: width * values },
    ],
    cache: { kind: 'state', heads, bytes: values * stateWidth * (isWide ? 4 : 2) + convolutionBytes },
  };
}
