import { join } from 'node:path';
import { expect } from 'chai';
import { trialIds } from '../../../live/inference/batcher.ts';
import { tryLanguageModel } from '../../../live/inference/decoder-trials.ts';
import { LANES } from '../../../live/inference/lane-graph.ts';
import type { Progress } from '../../../live/inference/model.ts';
import { relativeError } from '../../../live/inference/session.ts';
import { selectFiles } from '../../../live/models/hub-layout.ts';
import { answersOf, expectAnswers, withModel } from './builder-models.ts';
import { BUILDER, chat, complete, failureOf, readJson, useVariants } from './tiny-models.ts';

const LLAMA = join(BUILDER, 'llama-fp32-cpu');
/** Two layers have a key and a value for two heads of 16 floats. */
const TOKEN_BYTES = 512;

async function collect(job: AsyncIterable<Progress>): Promise<Progress[]> {
  const reports = [];
  for await (const report of job) reports.push(report);
  return reports;
}

describe("exports of onnxruntime-genai's builder", function () {
  this.timeout(120_000);
  const variant = useVariants();
  const task = complete('The river');

  for (const name of ['llama-fp32', 'llama-int4', 'qwen3-fp32', 'phi3-fp32', 'gemma2-fp32'])
    it(`${name} equals onnxruntime-genai alone, batched and from the prompt cache`, () =>
      withModel(join(BUILDER, `${name}-cpu`), {}, async (model) => {
        // Phi-3 changes its rotary frequencies after 256 tokens.
        expect(model.description).to.deep.include({
          notes: [],
          contextTokens: name === 'phi3-fp32' ? 256 : 512,
        });
        await expectAnswers(model, answersOf(name), name.endsWith('int4') ? 0.1 : 1e-3);
      }));

  it('run in lanes with an fp16 cache, as exported for CUDA', () =>
    withModel(join(BUILDER, 'llama-fp16-cuda'), {}, async (model) => {
      expect(model.parts.decoder.cacheCopies).to.equal(1);
      await expectAnswers(model, answersOf('llama-fp32'), 0.05);
    }));

  it('take their end tokens and sampling defaults from genai_config.json', async () => {
    const { model: settings } = readJson(LLAMA, 'genai_config.json');
    const changes = {
      model: { ...settings, eos_token_id: [answersOf('llama-fp32')[0].steps[1].id, 2] },
      search: { do_sample: true, temperature: 9 },
    };
    await withModel(variant(LLAMA, { 'genai_config.json': changes }), {}, async (model) => {
      const run = (sampling: object) =>
        collect(model.run({ task: complete('The river', sampling), maxTokens: 9 }));
      const greedy = await run({ temperature: 0 });
      expect(greedy.map(({ finishReason }) => finishReason)).to.deep.equal([undefined, undefined, 'stop']);
      expect(await run({ seed: 1 }))
        .to.deep.equal(await run({ seed: 1, temperature: 9 }))
        .and.not.deep.equal(greedy);
    });
  });

  it("follow a request's temperature despite the earlier default of top_k: 1", () =>
    withModel(
      variant(LLAMA, { 'genai_config.json': { search: { do_sample: false, top_k: 1 } } }),
      {},
      async (model) => {
        const run = (seed: number) =>
          collect(model.run({ task: complete('The river', { temperature: 1.5, seed }), maxTokens: 9 }));
        expect(await run(1)).not.to.deep.equal(await run(2));
      },
    ));

  it('start an answer with the <think> that their template leaves open', () =>
    withModel(
      variant(LLAMA, {
        'chat_template.jinja': "{{ '<think>\\n' }}{% if messages[0].content == 'no' %}</think>{% endif %}",
      }),
      {},
      async (model) => {
        const texts = [];
        for (const one of [chat('yes'), chat('no'), complete('<think>\n')])
          texts.push(
            (await collect(model.run({ task: one, maxTokens: 3 }))).map(({ text }) => text).join(''),
          );
        expect(texts.map((text) => text.lastIndexOf('<think>\n'))).to.deep.equal([0, -1, -1]);
      },
    ));

  it("show a device's error in the trial, although the logits share a large offset", () =>
    withModel(LLAMA, {}, async ({ parts: { decoder } }) => {
      const append = decoder.append.bind(decoder);
      const tryScaled = (scale: number) => {
        decoder.append = async (steps) =>
          (await append(steps)).map((row) => row.map((logit) => scale * logit + 100));
        return tryLanguageModel(decoder, trialIds(8), 64);
      };
      expect(relativeError(await tryScaled(0.5), await tryScaled(1))).to.be.closeTo(0.5, 0.01);
    }));

  it('run an unlimited answer in every slot at once, and leave room after a long prompt', () =>
    withModel(LLAMA, { kvCacheBytes: 40 * TOKEN_BYTES, kvCacheSlots: 4 }, async (model) => {
      const all = await Promise.all([1, 2, 3, 4].map(() => collect(model.run({ task, maxTokens: 0 }))));
      expect(all.flat().some(({ hasWaited }) => hasWaited)).to.equal(false);
      expect(all[0].at(-1)!.finishReason).to.equal('length');
      const reports = await collect(model.run({ task: complete('~'.repeat(20)), maxTokens: 0 }));
      expect(reports.filter(({ generatedTokens }) => generatedTokens > 0)).to.have.length(5);
    }));

  it("keep their own configuration in a repository's subfolder", () => {
    const companions = ['genai_config.json', 'tokenizer.json'];
    const names = [
      'config.json',
      'tokenizer.json',
      ...['model.onnx', ...companions].map((name) => `gpu/int4/${name}`),
    ];
    expect(selectFiles('a/b', names)).to.deep.equal({ prefix: 'gpu/int4/', graph: 'model.onnx', companions });
  });

  it('are refused on the CPU with the export command, if only a GPU can run them', async () => {
    const error = await failureOf(withModel(join(BUILDER, 'qwen3-int4-cuda'), {}, async () => undefined));
    expect(error.code).to.equal('MODEL_PROVIDER');
    expect(error.message).to.match(/exported for cuda.*\n.*builder .* \\\n.* -e cpu /);
  });

  it('decode a full batch of mixed lengths as they read each prompt, and return only the new keys', () =>
    withModel(LLAMA, {}, async ({ parts: { decoder } }) => {
      const { graph } = decoder;
      const run = graph.run.bind(graph);
      graph.run = async (rows, ...rest) => {
        const outputs = await run(rows, ...rest);
        expect(outputs['present.0.key'].dims).to.deep.equal([rows.length, 2, rows[0].ids.length, 16]);
        expect(outputs['logits'].dims).to.deep.equal([rows.length, 1, 512]);
        return outputs;
      };
      // Every cache has to grow during these steps.
      const steps = 70;
      const rows = Array.from({ length: LANES }, (_, i) => ({
        sequence: decoder.start(512),
        ids: trialIds(steps + 1 + 60 * i, i),
      }));
      for (const { sequence, ids } of rows) await decoder.append([{ sequence, ids: ids.slice(0, -steps) }]);
      let found: Float32Array[] = [];
      for (let i = -steps; i < 0; i++)
        found = await decoder.append(
          rows.map(({ sequence, ids }) => ({ sequence, ids: Int32Array.of(ids.at(i)!) })),
        );
      for (const [i, { ids }] of rows.entries()) {
        const [expected] = await decoder.append([{ sequence: decoder.start(512), ids }]);
        expect(relativeError(found[i], expected)).to.be.below(1e-4);
      }
    }));

  it('answer ten times as many requests as a batch holds', () =>
    withModel(LLAMA, {}, async (model) => {
      const ask = () => collect(model.run({ task, maxTokens: 12 }));
      const alone = await ask();
      for (const reports of await Promise.all(Array.from({ length: 10 * LANES }, ask)))
        expect(reports).to.deep.equal(alone);
    }));

  for (const limit of [{ contextLimit: 10 }, { kvCacheBytes: 10 * TOKEN_BYTES }])
    it(`shorten an answer and refuse a prompt beyond ${Object.keys(limit)[0]}`, () =>
      withModel(LLAMA, limit, async (model) => {
        const reports = await collect(model.run({ task, maxTokens: 0 }));
        expect(reports.reduce((sum, one) => sum + one.promptTokens + one.generatedTokens, 0)).to.equal(10);
        const error = await failureOf(collect(model.run({ task: complete('~'.repeat(10)), maxTokens: 1 })));
        expect(error.code).to.equal('context_length_exceeded');
      }));

  it('make requests wait for memory in order, until earlier ones end or are cancelled', () =>
    withModel(LLAMA, { kvCacheBytes: 100 * TOKEN_BYTES }, async (model) => {
      const jobs = [50, 50, 5, 50].map((maxTokens) => model.run({ task, maxTokens }));
      const waits = async (i: number) => {
        await jobs[i].next();
        return (await jobs[i].next()).value?.hasWaited === true;
      };
      for (const i of jobs.keys()) expect(await waits(i)).to.equal(i > 0);
      await jobs[1].return();
      expect([await waits(2), await waits(3)]).to.deep.equal([false, true]);
      await collect(jobs[0]);
      expect(await waits(3)).to.equal(false);
    }));
});
