import { expect } from 'chai';
import { LLAMA_CONFIGS, llamaServer } from '../../../../bench/estimate/published.ts';
import { cacheLayersOf, kvBytesOf } from '../../../../sim/scenario/estimate/kv-cache.ts';
import { describeMemory } from '../../../../sim/scenario/estimate/memory-fit.ts';
import { EstimateError, ModelConfig } from '../../../../sim/scenario/estimate/model-config.ts';
import { countWeights, readShape } from '../../../../sim/scenario/estimate/model-shape.ts';

const LLAMA = LLAMA_CONFIGS['Llama-3.1-8B'];
const serverOf = (json: object) => ({
  ...llamaServer('Llama-3.1-8B', 'h100', 1),
  shape: readShape(new ModelConfig(json)),
});
const repeat = (count: number, ...types: string[]): string[] =>
  Array.from({ length: count }, () => types).flat();

const GEMMA_3 = {
  model_type: 'gemma3_text',
  num_hidden_layers: 48,
  hidden_size: 3_840,
  intermediate_size: 15_360,
  num_attention_heads: 16,
  num_key_value_heads: 8,
  sliding_window: 1_024,
};
const QWEN_3_5 = {
  model_type: 'qwen3_5_text',
  num_hidden_layers: 64,
  hidden_size: 5_120,
  intermediate_size: 17_408,
  num_attention_heads: 24,
  num_key_value_heads: 4,
  head_dim: 256,
  vocab_size: 248_320,
  layer_types: repeat(16, ...repeat(3, 'linear_attention'), 'full_attention'),
  linear_num_key_heads: 16,
  linear_key_head_dim: 128,
  linear_num_value_heads: 48,
  linear_value_head_dim: 128,
  linear_conv_kernel_dim: 4,
  mamba_ssm_dtype: 'float32',
};
const GEMMA_4 = {
  model_type: 'gemma4_text',
  num_hidden_layers: 30,
  hidden_size: 2_816,
  intermediate_size: 2_112,
  num_attention_heads: 16,
  num_key_value_heads: 8,
  head_dim: 256,
  global_head_dim: 512,
  num_global_key_value_heads: 2,
  attention_k_eq_v: true,
  vocab_size: 262_144,
  sliding_window: 1_024,
  enable_moe_block: true,
  num_experts: 128,
  top_k_experts: 8,
  moe_intermediate_size: 704,
};
const NEMOTRON_H = {
  model_type: 'nemotron_h',
  hybrid_override_pattern: `${'M-'.repeat(44)}${'M*-'.repeat(10)}`,
  hidden_size: 8_192,
  intermediate_size: 32_768,
  mlp_hidden_act: 'relu2',
  num_attention_heads: 64,
  num_key_value_heads: 8,
  mamba_num_heads: 256,
  mamba_head_dim: 64,
  ssm_state_size: 256,
  n_groups: 8,
  conv_kernel: 4,
  vocab_size: 131_072,
};

/** `billions` counts the language model. `kvBytes` is the sum of layers × KV heads × 2 × `head_dim` × 2 bytes. */
const MODELS = [
  {
    name: 'Gemma 3 12B, whose pattern of windows is a default',
    config: GEMMA_3,
    billions: 11.77,
    kvBytes: 48 * 8 * 1_024,
    layers: [{ share: 0.8333, window: 1_024 }, { share: 0.1667 }],
  },
  {
    name: 'Gemma 4 26B, whose full layers have another shape',
    config: GEMMA_4,
    billions: 25.2,
    kvBytes: 25 * 8 * 1_024 + 5 * 2 * 2_048,
    layers: [{ share: 0.9091, window: 1_024 }, { share: 0.09091 }],
  },
  {
    name: 'Qwen3.5 27B, whose 48 linear layers each have a state of 3.2 MB',
    config: QWEN_3_5,
    billions: 26.9,
    kvBytes: 16 * 4 * 1_024,
    layers: [{ share: 2_349, window: 1 }, { share: 1 }],
  },
  {
    name: 'Nemotron-H 56B, whose 54 Mamba layers are padded to 60 states of 16.9 MB',
    config: NEMOTRON_H,
    billions: 56.3,
    kvBytes: 10 * 8 * 512,
    layers: [{ share: 24_760, window: 1 }, { share: 1 }],
  },
];

describe("the cache rule of a model's layers", () => {
  for (const { name, config, billions, kvBytes, layers } of MODELS)
    it(`is read for ${name}`, () => {
      const server = serverOf(config);
      expect(countWeights(server.shape) / 1e9).to.be.closeTo(billions, billions / 200);
      expect(kvBytesOf(server)).to.equal(kvBytes);
      expect(cacheLayersOf(server)).to.deep.equal(layers);
    });

  it('is omitted if no window is shorter than the context', () => {
    expect(cacheLayersOf(serverOf(LLAMA))).to.equal(undefined);
    expect(cacheLayersOf(serverOf({ ...GEMMA_3, sliding_window: 131_072 }))).to.equal(undefined);
  });

  it('counts a window as full attention, and says so, if the layers that use it are unknown', () => {
    const server = serverOf({ ...LLAMA, model_type: 'novel', sliding_window: 512 });
    expect(cacheLayersOf(server)).to.equal(undefined);
    expect(server.shape.untested.join()).to.include('counted as full attention');
  });

  it('keeps the size of a state when the KV cache has 8 bits', () => {
    expect(cacheLayersOf({ ...serverOf(QWEN_3_5), kvBits: 8 })![0].share).to.equal(2 * 2_349);
  });

  it('gives the room in requests, because it depends on their length', () => {
    expect(describeMemory(serverOf(GEMMA_3)).join(' ')).to.match(
      /room for 103 requests of 2,048 tokens, or 5 requests of 131,072 tokens/,
    );
  });

  it('is refused if a type of layer is not understood', () => {
    for (const [config, cause] of [
      [{ ...LLAMA, layer_types: repeat(16, 'conv', 'full_attention') }, 'the type "conv"'],
      [{ ...LLAMA, layer_types: repeat(16, 'linear_attention', 'attention') }, 'the type "linear_attention"'],
      [{ ...LLAMA, layer_types: ['full_attention'] }, 'types for only 1'],
      [{ ...LLAMA, layer_types: 'full_attention' }, 'must be a list'],
      [{ ...LLAMA, layer_types: repeat(32, 'sliding_attention') }, 'no sliding_window'],
      [{ ...LLAMA, compress_ratios: [4] }, 'compressed attention'],
      [{ ...LLAMA, layer_group_size: 5 }, 'an unknown pattern of layer types (layer_group_size)'],
      [{ ...LLAMA, full_attention_interval: 4 }, 'an unknown pattern of layer types'],
      [{ ...LLAMA, model_type: 'bailing_moe_linear' }, 'of an unknown kind (bailing_moe_linear)'],
      [{ ...NEMOTRON_H, hybrid_override_pattern: 'M*X' }, 'the type "X"'],
      [{ ...NEMOTRON_H, hybrid_override_pattern: 'M-' }, 'no layer with attention'],
    ] as const)
      expect(() => serverOf(config)).to.throw(EstimateError, cause);
  });
});
