import { expect } from 'chai';
import { LLAMA_CONFIGS, llamaServer } from '../../../../bench/estimate/published.ts';
import { formatEstimate } from '../../../../sim/scenario/estimate/include-file.ts';
import { weightBytesOf, type Server } from '../../../../sim/scenario/estimate/memory.ts';
import { checkServer, describeTightFit } from '../../../../sim/scenario/estimate/memory-fit.ts';
import { EstimateError, ModelConfig } from '../../../../sim/scenario/estimate/model-config.ts';
import { readShape } from '../../../../sim/scenario/estimate/model-shape.ts';
import { readPrecision } from '../../../../sim/scenario/estimate/precision.ts';

/** Llama 3.1 8B has these weights in each of its 32 layers. */
const ATTENTION_WEIGHTS = 4_096 * (2 * 4_096 + 2 * 1_024);
const MLP_WEIGHTS = 3 * 4_096 * 14_336;

function bytesWith(changes: object): number {
  const config = new ModelConfig({ ...LLAMA_CONFIGS['Llama-3.1-8B'], ...changes });
  const server = llamaServer('Llama-3.1-8B', 'h100', 1);
  return weightBytesOf({ ...server, shape: readShape(config), precision: readPrecision(config) });
}

describe('the weights of an estimated server', () => {
  const fp8With = (settings: object): number =>
    bytesWith({ quantization_config: { quant_method: 'fp8', ...settings } });

  it('stay in 16 bits where the checkpoint skips a module, in any notation', () => {
    for (const [settings, weights] of [
      [{ modules_to_not_convert: ['model.layers.*.self_attn'] }, 32 * ATTENTION_WEIGHTS],
      [{ ignore: ['lm_head', 're:.*self_attn.*'] }, 32 * ATTENTION_WEIGHTS],
      [{ llm_int8_skip_modules: ['mlp'] }, 32 * MLP_WEIGHTS],
      [{ exclude_modules: ['model.layers.1'] }, ATTENTION_WEIGHTS + MLP_WEIGHTS],
      [{ ignored_layers: ['model.language_model.layers.3.mlp.down_proj'] }, MLP_WEIGHTS / 3],
      [{ ignore: ['model.visual.blocks.0.mlp', 're:vision_tower.*'] }, 0],
    ] as const)
      expect(fp8With(settings) - fp8With({}), JSON.stringify(settings)).to.equal(weights);
  });

  it('have the format of each module in a mixed checkpoint', () => {
    const quantized_layers = {
      'model.layers.0.mlp': { quant_algo: 'NVFP4' },
      'model.layers.0.self_attn': { quant_algo: 'FP8' },
    };
    const mixed = bytesWith({ quantization_config: { quant_algo: 'MIXED_PRECISION', quantized_layers } });
    expect(bytesWith({}) - mixed).to.equal((2 - 4.5 / 8) * MLP_WEIGHTS + ATTENTION_WEIGHTS);
  });

  it('include the scales of small groups', () => {
    const int4With = (group_size: number): number =>
      bytesWith({ quantization_config: { bits: 4, group_size } });
    expect(int4With(16) - int4With(32)).to.equal((32 * (ATTENTION_WEIGHTS + MLP_WEIGHTS)) / 16);
    expect(int4With(-1)).to.equal(int4With(128));
  });

  it("include a vision encoder, such as Gemma 3's with 0.42 billion weights", () => {
    const vision_config = { num_hidden_layers: 27, hidden_size: 1_152, intermediate_size: 4_304 };
    expect((bytesWith({ vision_config }) - bytesWith({})) / 2).to.be.closeTo(0.42e9, 0.01e9);
  });

  it('are refused if a pattern of skipped modules cannot be read', () => {
    expect(() => fp8With({ ignore: ['re:('] })).to.throw(EstimateError, '"re:("');
  });
});

describe('the fit of an estimated server', () => {
  const shape = readShape(
    new ModelConfig({ ...LLAMA_CONFIGS['Llama-3.1-70B'], intermediate_size: 29_568, vocab_size: 152_064 }),
  );
  /** vLLM's log for Qwen2.5-72B on two H100s implies no cache at a share of 0.9, and 4,300 tokens at 0.92. */
  const qwenAt = (memoryShare: number): Server => ({
    ...llamaServer('Llama-3.1-70B', 'h100', 2),
    shape,
    memoryShare,
  });

  it('is refused if the reserve leaves no cache, and names a share that leaves some', () => {
    expect(() => checkServer(qwenAt(0.9))).to.throw(
      /does not fit[^]*It would fit with:\n.*--memory-share 0.95\n/,
    );
  });

  it('is not advised to use several GPUs whose file has no link', () => {
    const server = qwenAt(0.9);
    const alone = { ...server, gpus: 1, gpuName: 'mine.yaml', gpu: { ...server.gpu, link: undefined } };
    expect(() => checkServer(alone))
      .to.throw('--gpu mine.yaml --gpus 1 --precision int4')
      .with.property('message')
      .that.does.not.match(/mine\.yaml --gpus [2-9]/);
  });

  it('is called uncertain on either side of the limit', () => {
    expect(() => checkServer(qwenAt(0.91))).to.throw("shortfall is within the estimate's error");
    checkServer(qwenAt(0.92));
    expect(describeTightFit(qwenAt(0.92))).to.include('may not start');
  });

  it('gives the error of a small cache in the profile, so that runs repeat it', () => {
    const file = formatEstimate(qwenAt(0.95), { name: 'server', model: 'llm' }).replace(/\s+/g, ' ');
    expect(file).to.match(/KV cache may be 4\d% smaller or larger/);
    expect(describeTightFit(llamaServer('Llama-3.1-8B', 'h100', 1))).to.equal(undefined);
  });
});
