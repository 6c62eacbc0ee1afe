import { expect } from 'chai';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { EXPECTED_EMBED, TINY_EMBED, readJson } from './tiny-models.ts';
import { chat, embed, failureOf, largestDifference, useVariants } from './tiny-models.ts';

describe('sentence embeddings', () => {
  const variant = useVariants();
  const { texts, tokens, vectors, unnormalised } = EXPECTED_EMBED;
  let accelerator: Accelerator;

  before(async () => {
    accelerator = await Accelerator.create({
      models: [{ name: 'embed', path: TINY_EMBED }],
      provider: 'cpu',
    });
  });
  after(() => accelerator.close());

  it('equals sentence-transformers, and counts its tokens', async () => {
    const result = await embed(accelerator, 'embed', texts);
    expect(largestDifference(result.vectors, vectors)).to.be.below(1e-5);
    expect(result).to.include({ promptTokens: tokens.reduce((a, b) => a + b), generatedTokens: 0 });
    expect(accelerator.describe('embed')).to.deep.include({ contextTokens: 256, pooling: 'mean', notes: [] });
  });

  for (const [mode, pooler] of Object.entries({
    cls: { pooling_mode_cls_token: true, pooling_mode_mean_tokens: false },
    max: { pooling_mode_max_tokens: true, pooling_mode_mean_tokens: false },
    lasttoken: { pooling_mode: 'lasttoken' },
  })) {
    it(`pools by ${mode}, and does not normalise unless asked to`, async () => {
      const modules = readJson(TINY_EMBED, 'modules.json').slice(0, 2);
      const path = variant(TINY_EMBED, { 'modules.json': modules, '1_Pooling/config.json': pooler });
      await accelerator.load({ name: mode, path });
      const result = await embed(accelerator, mode, texts);
      expect(largestDifference(result.vectors, unnormalised[mode])).to.be.below(1e-5);
    });
  }

  it('assumes mean pooling and normalisation without a configuration, and says so', async () => {
    const absent = { 'modules.json': null, '1_Pooling/config.json': null, 'sentence_bert_config.json': null };
    await accelerator.load({ name: 'bare', path: variant(TINY_EMBED, absent) });
    expect(largestDifference((await embed(accelerator, 'bare', texts)).vectors, vectors)).to.be.below(1e-5);
    const { notes, contextTokens } = accelerator.describe('bare');
    expect(notes.join()).to.include('mean pooling and normalisation are assumed');
    expect(contextTokens).to.equal(512);
  });

  it('refuses an overlong input and does not truncate it', async () => {
    expect((await embed(accelerator, 'embed', ['a '.repeat(254)])).promptTokens).to.equal(256);
    const error = await failureOf(embed(accelerator, 'embed', ['a', 'a '.repeat(255)]));
    expect(error).to.include({ name: 'InvalidRequest', code: 'context_length_exceeded' });
    expect(error.message).to.include('257 tokens').and.include('256');
  });

  it('truncates on request, and keeps the closing special token', async () => {
    const full = 'a '.repeat(254);
    const inputs = [texts[1], `${full}b`, full + 'b '.repeat(100_000)];
    const found = await embed(accelerator, 'embed', [], { task: { kind: 'embed', inputs, truncate: true } });
    const expected = await embed(accelerator, 'embed', [texts[1], full, full]);
    expect(found).to.deep.include({ vectors: expected.vectors, promptTokens: expected.promptTokens });
  });

  for (const [key, value, refused, allowed] of [
    ['is_matryoshka', true, 33, 'at most 32'],
    ['matryoshka_dimensions', [8, 16, 32], 12, '8 or 16 or 32'],
  ] as const) {
    it(`shortens and normalises the vectors of a model with ${key}`, async () => {
      await accelerator.load({ name: key, path: variant(TINY_EMBED, { 'config.json': { [key]: value } }) });
      const ask = (dimensions: number) =>
        embed(accelerator, key, [], { task: { kind: 'embed', inputs: texts, dimensions } });
      const expected = vectors.map((vector) =>
        vector.slice(0, 8).map((one, _, all) => one / Math.hypot(...all)),
      );
      expect(largestDifference((await ask(8)).vectors, expected)).to.be.below(1e-5);
      expect((await failureOf(ask(refused))).message).to.include(allowed);
    });
  }

  it('refuses other dimensions, chat and a budget that is too small', async () => {
    const withDimensions = (dimensions: number) =>
      embed(accelerator, 'embed', [], { task: { kind: 'embed', inputs: ['a'], dimensions } });
    expect((await withDimensions(32)).vectors[0]).to.have.lengthOf(32);
    expect((await failureOf(withDimensions(16))).code).to.equal('unsupported_parameter');
    expect((await failureOf(embed(accelerator, 'embed', [], { task: chat('a') }))).code).to.equal(
      'invalid_value',
    );
    expect((await failureOf(embed(accelerator, 'embed', ['a'], { budgetTokens: 2 }))).code).to.equal(
      'over_budget',
    );
  });

  it('cancels a batch with the vectors and tokens so far', async () => {
    const controller = new AbortController();
    const batch = embed(accelerator, 'embed', Array(2_048).fill('a '.repeat(126)), {
      signal: controller.signal,
    });
    await embed(accelerator, 'embed', texts);
    controller.abort();
    const result = await batch;
    expect(result.vectors.length).to.be.within(1, 2_047);
    expect(result.promptTokens).to.equal(result.vectors.length * 128);
  });
});
