import { expect } from 'chai';
import { LLAMA_CONFIGS, llamaServer } from '../../../../bench/estimate/published.ts';
import { kvBytesOf } from '../../../../sim/scenario/estimate/kv-cache.ts';
import { kvCapacityOf } from '../../../../sim/scenario/estimate/memory.ts';
import { checkServer } from '../../../../sim/scenario/estimate/memory-fit.ts';
import { EstimateError, ModelConfig } from '../../../../sim/scenario/estimate/model-config.ts';
import { countWeights, readShape } from '../../../../sim/scenario/estimate/model-shape.ts';
import { readPrecision } from '../../../../sim/scenario/estimate/precision.ts';
import { estimateTimings } from '../../../../sim/scenario/estimate/roofline.ts';

const LLAMA = LLAMA_CONFIGS['Llama-3.1-8B'];
const SERVER = llamaServer('Llama-3.1-8B', 'h100', 1);
const shapeOf = (json: unknown) => readShape(new ModelConfig(json));
const MIXTRAL = {
  ...LLAMA,
  model_type: 'mixtral',
  vocab_size: 32_000,
  num_local_experts: 8,
  num_experts_per_tok: 2,
};

/** `billions` is the published number of parameters, and `kvBytes` the 16-bit cache of one token. */
const MODELS = [
  { name: 'Llama 3.1 8B', billions: 8.03, kvBytes: 131_072, untested: /^$/, config: LLAMA },
  { name: 'Mixtral', billions: 46.7, kvBytes: 131_072, untested: /experts/, config: MIXTRAL },
  {
    name: 'GPT-2, with its own names',
    billions: 0.124,
    kvBytes: 36_864,
    untested: /gpt2/,
    config: { model_type: 'gpt2', n_embd: 768, n_layer: 12, n_head: 12, n_inner: null, vocab_size: 50_257 },
  },
  {
    name: 'Qwen3 0.6B, with tied embeddings, wide heads and a disabled window',
    billions: 0.596,
    kvBytes: 114_688,
    untested: /^$/,
    config: {
      model_type: 'qwen3',
      hidden_size: 1_024,
      intermediate_size: 3_072,
      num_hidden_layers: 28,
      num_attention_heads: 16,
      num_key_value_heads: 8,
      head_dim: 128,
      vocab_size: 151_936,
      tie_word_embeddings: true,
      sliding_window: 4_096,
      use_sliding_window: false,
    },
  },
  {
    name: 'Gemma 3 4B, which is nested and omits defaults',
    billions: 3.88,
    // vLLM pads the 34 layers to 35.
    kvBytes: 143_360,
    untested: /sliding windows.*multimodal/,
    config: {
      model_type: 'gemma3',
      text_config: {
        model_type: 'gemma3_text',
        hidden_size: 2_560,
        intermediate_size: 10_240,
        num_hidden_layers: 34,
        sliding_window: 1_024,
      },
    },
  },
  {
    name: 'DeepSeek-V2-Lite, with shared experts and latent attention',
    billions: 15.7,
    kvBytes: 31_104,
    untested: /experts,latent attention/,
    config: {
      model_type: 'deepseek_v2',
      hidden_size: 2_048,
      intermediate_size: 10_944,
      num_hidden_layers: 27,
      num_attention_heads: 16,
      vocab_size: 102_400,
      kv_lora_rank: 512,
      qk_nope_head_dim: 128,
      qk_rope_head_dim: 64,
      v_head_dim: 128,
      n_routed_experts: 64,
      n_shared_experts: 2,
      num_experts_per_tok: 6,
      moe_intermediate_size: 1_408,
      first_k_dense_replace: 1,
    },
  },
];

describe("a model's config.json", () => {
  for (const { name, billions, kvBytes, untested, config } of MODELS)
    it(`gives the size of ${name}`, () => {
      const shape = shapeOf(config);
      expect(countWeights(shape) / 1e9).to.be.closeTo(billions, billions / 200);
      expect(kvBytesOf({ ...SERVER, shape })).to.equal(kvBytes);
      expect(shape.untested.join()).to.match(untested);
    });

  it('is refused with the cause if its weights cannot be counted', () => {
    for (const [change, cause] of [
      [{ architectures: ['BertForMaskedLM'] }, 'not a decoder-only'],
      [{ is_encoder_decoder: true }, 'not a decoder-only'],
      [{ mamba_d_state: 16 }, 'recurrent'],
      [{ novel_experts: 16 }, 'no num_local_experts'],
      [{ hidden_size: '4096' }, 'hidden_size is "4096"'],
      [{ hidden_act: '' }, 'activation function is unknown'],
      [{ vocab_size: null }, 'no vocab_size'],
      [{ tie_word_embeddings: 'false' }, 'true or false'],
    ] as const)
      expect(() => shapeOf({ ...LLAMA, ...change })).to.throw(EstimateError, cause);
  });

  it('gives the precision of quantised weights', () => {
    const read = (settings?: object) => readPrecision(new ModelConfig({ quantization_config: settings }));
    expect(() => readPrecision(new ModelConfig(LLAMA), 'Llama-FP8')).to.throw('--precision');
    expect(read()).to.equal('bf16');
    expect(read({ quant_method: 'awq', bits: 4 })).to.equal('int4');
    expect(read({ quant_method: 'mxfp4' })).to.equal('fp4');
    expect(read({ load_in_4bit: false, load_in_8bit: true })).to.equal('int8');
    expect(read({ config_groups: { all: { weights: { type: 'float', num_bits: 8 } } } })).to.equal('fp8');
    expect(() => read({ quant_method: 'gptq', bits: 3 })).to.throw('--precision');
  });
});

describe('an estimated server', () => {
  it('has about the KV capacity that vLLM reported on an RTX 4090', () => {
    expect(kvCapacityOf(llamaServer('Llama-3.1-8B', 'RTX 4090', 1))).to.be.closeTo(41_408, 2_000);
  });

  it('lists what would fit if the model does not', () => {
    expect(() => checkServer(llamaServer('Llama-3.1-70B', 'l40s', 1))).to.throw(
      /141\.\d+ GB[^]*l40s --gpus 4 --precision bf16\n.*l40s --gpus 2 --precision fp8\n.*int4\n.*b200 --gpus 1/,
    );
  });

  it('needs a number of GPUs that divides the heads, and replicates too few KV heads', () => {
    expect(() => checkServer({ ...SERVER, gpus: 3 })).to.throw('one of 1, 2, 4, 8, 16');
    expect(kvBytesOf({ ...SERVER, gpus: 16 })).to.equal(2 * kvBytesOf(SERVER));
  });

  it('reads prompts faster with FP8 only if the GPU has it, and slower over PCIe', () => {
    const promptUs = (gpu: string, bits: number): number =>
      estimateTimings(llamaServer('Llama-3.1-8B', gpu, 2, bits)).prefill.at(-1)![1];
    expect(promptUs('h100', 8)).to.be.below(0.7 * promptUs('h100', 16));
    expect(promptUs('a100', 8)).to.equal(promptUs('a100', 16));
    expect(promptUs('a100-pcie', 16)).to.be.above(1.2 * promptUs('a100', 16));
  });

  it('reads more experts in a larger batch', () => {
    const steps = new Map(estimateTimings({ ...SERVER, shape: shapeOf(MIXTRAL) }).decode);
    expect(steps.get(16)! / steps.get(1)!).to.be.within(2.5, 4);
  });
});
