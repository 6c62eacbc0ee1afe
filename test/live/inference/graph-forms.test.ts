import { expect } from 'chai';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { EXPECTED_CHAT, TINY_CHAT, TINY_EMBED, graphVariant, readJson } from './tiny-models.ts';
import { chat, embed, failureOf, generate, resultOf, useVariants } from './tiny-models.ts';

describe('forms of exported graphs', () => {
  const variant = useVariants();
  let accelerator: Accelerator;

  before(async () => {
    accelerator = await Accelerator.create({ models: [], provider: 'cpu' });
  });
  after(() => accelerator.close());

  for (const [name, form, tokens] of [
    ['fused', 'GroupQueryAttention, num_logits_to_keep and a symbolic head size', 32],
    ['merged', 'use_cache_branch', 32],
    // Rounding to fp16 changes a token sooner or later.
    ['half', 'fp16 logits and cache', 4],
  ] as const) {
    it(`equals PyTorch with ${form}`, async () => {
      const graph = `onnx/${name}.onnx`;
      await accelerator.load({ name, path: variant(TINY_CHAT, { [graph]: graphVariant(name) }), graph });
      for (const expected of EXPECTED_CHAT.chat) {
        const result = await generate(accelerator, name, chat(expected.messages), { maxTokens: tokens });
        if (tokens === 32) expect(result).to.include(resultOf(expected));
        else expect(result.text).to.equal(expected.text.slice(0, Math.max(tokens, result.text.length)));
      }
    });
  }

  it('runs attention with a bias, and notes that this is slower', async () => {
    const path = variant(TINY_CHAT, { 'onnx/model.onnx': graphVariant('biased') });
    await accelerator.load({ name: 'biased', path });
    const [expected] = EXPECTED_CHAT.chat;
    const result = await generate(accelerator, 'biased', chat(expected.messages), { maxTokens: 32 });
    expect(result).to.include(resultOf(expected));
    expect(accelerator.describe('biased').notes.join()).to.match(/copies the KV cache.*attention_bias/);
  });

  it("does not pass on onnxruntime's message when a run fails", async () => {
    // This graph has rotary tables for fewer positions than config.json claims.
    const path = variant(TINY_CHAT, { 'onnx/model.onnx': graphVariant('fused') });
    await accelerator.load({ name: 'short', path });
    const error = await failureOf(generate(accelerator, 'short', chat('~'.repeat(600))));
    expect(error).to.include({ code: 'INFERENCE_FAILED', message: 'onnxruntime failed to run the model' });
  });

  const dense = [
    ...readJson(TINY_EMBED, 'modules.json').slice(0, 2),
    { type: 'sentence_transformers.models.Dense' },
  ];

  it('uses the pooling and the Dense modules in a graph, and finds model.onnx', async () => {
    const changes = { 'onnx/model.onnx': null, 'model.onnx': graphVariant('pooled'), 'modules.json': dense };
    await accelerator.load({ name: 'pooled', path: variant(TINY_EMBED, changes) });
    expect(accelerator.describe('pooled').pooling).to.equal('graph');
    // The graph adds up the ids, and those of [CLS] and [SEP] are 2 and 3.
    expect((await embed(accelerator, 'pooled', [''])).vectors).to.deep.equal([Float32Array.of(5)]);
  });

  const graph = (name: string) => ({ 'onnx/model.onnx': graphVariant(name) });
  const classifier = {
    ...graph('no-cache'),
    'config.json': { architectures: ['BertForSequenceClassification'] },
  };
  const refusals: [string, string, Parameters<typeof variant>[1], RegExp][] = [
    [
      'an encoder-decoder',
      TINY_CHAT,
      { 'config.json': { is_encoder_decoder: true } },
      /encoder-decoder.*choose/,
    ],
    ['a classifier', TINY_EMBED, classifier, /SequenceClassification head.*commands for embedding models/],
    ['an unknown input', TINY_CHAT, graph('unknown-input'), /unknown inputs \(pixel_values\).*optimum-cli/],
    ['recurrent layers', TINY_CHAT, graph('recurrent'), /recurrent layers \(input past_conv\.0\).*upstream/],
    ['an unknown output', TINY_EMBED, graph('unknown-output'), /no last_hidden_state.*scores.*models.md/],
    ['no KV cache', TINY_CHAT, graph('no-cache'), /no KV cache.*text-generation-with-past/],
    ['missing weights', TINY_CHAT, { 'onnx/model.onnx_data': null }, /model\.onnx_data/],
    ['no tokenizer', TINY_CHAT, { 'tokenizer.json': null }, /no tokenizer\.json.*save_pretrained/],
    [
      'a broken tokenizer',
      TINY_CHAT,
      { 'tokenizer.json': '{}' },
      /tokenizer failed.*replace tokenizer\.json/,
    ],
    ['no configuration', TINY_CHAT, { 'config.json': null }, /no config\.json; copy/],
    [
      'a truncated configuration',
      TINY_CHAT,
      { 'config.json': '{"a":' },
      /config\.json is not valid JSON.*again/,
    ],
    ['a broken template', TINY_CHAT, { 'chat_template.jinja': '{% if %}' }, /cannot be parsed.*correct it/],
    ['a Dense module', TINY_EMBED, { 'modules.json': dense }, /Dense module.*models.md/],
    [
      'two poolings',
      TINY_EMBED,
      { '1_Pooling/config.json': { pooling_mode_cls_token: true } },
      /only one of/,
    ],
    ['no pooling file', TINY_EMBED, { '1_Pooling/config.json': null }, /no 1_Pooling\/config\.json; copy/],
    [
      'a module outside',
      TINY_EMBED,
      { 'modules.json': [{ type: 'Pooling', path: '..' }] },
      /outside the model/,
    ],
  ];
  for (const [title, source, changes, message] of refusals) {
    it(`refuses ${title}`, async () => {
      const error = await failureOf(accelerator.load({ name: 'refused', path: variant(source, changes) }));
      expect(error.name).to.equal('AcceleratorError');
      expect(error.message).to.match(message);
      expect(accelerator.modelNames).not.to.include('refused');
    });
  }

  it('asks for the folder when it is given only the graph', async () => {
    const error = await failureOf(accelerator.load({ name: 'file', path: `${TINY_EMBED}/onnx/model.onnx` }));
    expect(error.message).to.include('give the folder');
  });
});
