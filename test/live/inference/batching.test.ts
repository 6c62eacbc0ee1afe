import { expect } from 'chai';
import fc from 'fast-check';
import '../../../live/base/no-telemetry.ts';
import { Batcher, UNBATCHED_NOTE, canBatch } from '../../../live/inference/batcher.ts';
import { DEFAULT_TOKENIZER_LIMITS } from '../../../live/inference/isolated-tokenizer.ts';
import { loadFolder } from '../../../live/inference/load-folder.ts';
import type { LoadedModel, ModelJob, Progress } from '../../../live/inference/model.ts';
import { TransformerGraph } from '../../../live/inference/transformer-graph.ts';
import { EXPECTED_EMBED, TINY_CHAT, TINY_EMBED, complete, expectSameChoices } from './tiny-models.ts';
import { failureOf, graphVariant, largestDifference, useVariants } from './tiny-models.ts';
import { testSeed } from '../../support/seeds.ts';

const SETTINGS = { provider: 'cpu', cpuThreads: 1, tokenizerLimits: DEFAULT_TOKENIZER_LIMITS } as const;

/** Runs a job, and cancels it after `maxReports`. */
async function collect(job: AsyncIterable<Progress>, maxReports = Infinity) {
  const reports: Progress[] = [];
  for await (const report of job) if (reports.push(report) >= maxReports) break;
  return {
    text: reports.map(({ text }) => text ?? '').join(''),
    logprobs: reports.flatMap(({ logprobs }) => logprobs ?? []),
    vectors: reports.flatMap(({ vectors }) => vectors ?? []),
    promptTokens: reports.reduce((sum, { promptTokens }) => sum + promptTokens, 0),
    cachedTokens: reports[0].cachedTokens ?? 0,
  };
}

const jobOf = (prompt: string, maxTokens: number): ModelJob => ({
  task: complete(prompt, { logprobs: 2 }),
  maxTokens,
});

describe('batching and prefix reuse', function () {
  this.timeout(120_000);
  const variant = useVariants();
  const { run } = TransformerGraph.prototype;
  /** The batch size of each graph run, by outcome. */
  let sizes: { passed: number[]; failed: number[] };
  let model: LoadedModel;

  before(() => {
    TransformerGraph.prototype.run = function (...args) {
      const result = run.apply(this, args);
      result.then(
        () => sizes?.passed.push(args[0].length),
        () => sizes?.failed.push(args[0].length),
      );
      return result;
    };
  });
  after(() => void (TransformerGraph.prototype.run = run));
  afterEach(() => model.release());

  async function load(folder: string, form = 'plain', promptCacheBytes = 1e8): Promise<void> {
    const path = form === 'plain' ? folder : variant(folder, { 'onnx/model.onnx': graphVariant(form) });
    model = await loadFolder(path, undefined, { ...SETTINGS, promptCacheBytes });
    sizes = { passed: [], failed: [] };
  }

  /** Starts the jobs one by one, and pauses each after its first report. They then continue in the same round. */
  async function prepare(jobs: ModelJob[]): Promise<AsyncGenerator<Progress, void>[]> {
    const started = jobs.map((job) => model.run(job));
    for (const job of started) await job.next();
    return started;
  }

  const turn = fc.record({
    dropped: fc.oneof(fc.constant(0), fc.nat(30)),
    added: fc.oneof(
      fc.string({ minLength: 1, maxLength: 2 }),
      fc.string({ minLength: 1, maxLength: 100, size: 'max' }),
    ),
    maxTokens: fc.integer({ min: 1, max: 16 }),
    maxReports: fc.option(fc.integer({ min: 1, max: 8 }), { nil: Infinity, freq: 2 }),
  });
  const conversations = fc.array(fc.array(turn, { minLength: 2, maxLength: 3 }), {
    minLength: 2,
    maxLength: 6,
  });

  for (const form of ['plain', 'fused', 'half', 'merged', 'quantised']) {
    // This merged graph accepts only one row.
    const isUnbatched = form === 'merged' || form === 'quantised';

    it(`keeps the greedy output of a ${form} graph while conversations start, end and are cancelled`, async () => {
      await load(TINY_CHAT, form);
      let hits = 0;
      const property = fc.asyncProperty(conversations, async (all) => {
        const finished: [ModelJob, Awaited<ReturnType<typeof collect>>][] = [];
        await Promise.all(
          all.map(async (turns, i) => {
            let history = '';
            for (const { dropped, added, maxTokens, maxReports } of turns) {
              history = history.slice(0, Math.max(0, history.length - dropped)) + added;
              const job = jobOf(history, maxTokens);
              const result = await collect(
                model.run({ ...job, cachePartition: `caller ${i % 2}` }),
                maxReports,
              );
              if (maxReports === Infinity) finished.push([job, result]);
              history += result.text;
            }
          }),
        );
        for (const [job, found] of finished) {
          const alone = await collect(model.run(job));
          expect(alone).to.include({ cachedTokens: 0, promptTokens: found.promptTokens });
          expectSameChoices(found.logprobs, alone.logprobs, form === 'half' ? 0.05 : 1e-3);
          if (found.cachedTokens > 0) hits++;
        }
      });
      await fc.assert(property, { seed: testSeed(1), numRuns: 24 });
      expect(hits > 0).to.equal(form !== 'merged');
      expect(sizes.failed).to.deep.equal([]);
    });

    it(`decodes prompts of unequal length ${isUnbatched ? 'one by one' : 'in one batch'} with a ${form} graph`, async () => {
      await load(TINY_CHAT, form);
      const jobs = ['The river', 'A', 'Where does the water go when it rains?'].map((text, i) =>
        jobOf(text, 8 - 2 * i),
      );
      const results = await Promise.all((await prepare(jobs)).map((job) => collect(job)));
      expect(model.description.notes.includes(UNBATCHED_NOTE)).to.equal(isUnbatched);
      expect(sizes.passed.slice(3)).to.deep.equal(isUnbatched ? Array(15).fill(1) : [3, 3, 3, 2, 2, 1, 1]);
      for (const [i, job] of jobs.entries())
        expectSameChoices(results[i].logprobs, (await collect(model.run(job))).logprobs, 0.05);
    });
  }

  it('fails only the job that breaks a batch', async () => {
    // This graph has rotary tables for 512 positions.
    await load(TINY_CHAT, 'fused');
    const healthy = jobOf('~'.repeat(460), 12);
    const [good, bad] = await prepare([healthy, jobOf('~'.repeat(509), 12)]);
    const [result, error] = await Promise.all([collect(good), failureOf(collect(bad))]);
    expect(error.message).to.equal('onnxruntime failed to run the model');
    expect(sizes.failed).to.deep.equal([2, 1]);
    expectSameChoices(result.logprobs, (await collect(model.run(healthy))).logprobs, 1e-3);
  });

  for (const [bytes, cachedTokens, runs] of [
    [1e8, 300, 1],
    [0, 0, 5],
  ]) {
    it(`skips ${cachedTokens} tokens of a second turn with a cache of ${bytes} bytes`, async () => {
      await load(TINY_CHAT, 'plain', bytes);
      const ask = (length: number) =>
        collect(model.run({ ...jobOf('~'.repeat(length), 1), cachePartition: 'a' }));
      await ask(300);
      sizes.passed = [];
      expect(await ask(310)).to.include({ cachedTokens, promptTokens: 310 });
      expect(sizes.passed).to.have.lengthOf(runs);
    });
  }

  it('embeds the texts of concurrent jobs in shared batches, as sentence-transformers does', async () => {
    await load(TINY_EMBED);
    const { texts, vectors } = EXPECTED_EMBED;
    // The first text fills a job's first turn.
    const jobs = [...texts, ...texts].map((text): ModelJob => ({
      task: { kind: 'embed', inputs: ['a '.repeat(254), text] },
      maxTokens: 0,
    }));
    const results = await Promise.all((await prepare(jobs)).map((job) => collect(job)));
    expect(
      largestDifference(
        results.flatMap((result) => result.vectors),
        [...vectors, ...vectors],
      ),
    ).to.be.below(1e-5);
    expect(Math.max(...sizes.passed)).to.be.above(2);
  });
});

describe('batcher', () => {
  it('groups inputs within the limits on padding and size', async () => {
    const batches: number[][] = [];
    const batcher = new Batcher<number, number>({
      maxPadding: 2,
      maxTokens: 30,
      // A tokenizer that hangs must not block the round.
      prepared: () => new Promise(() => undefined),
      lengthOf: (length) => length,
      run: async (inputs) => {
        batches.push(inputs);
        return inputs;
      },
    });
    const inputs = [1, Infinity, 10, 9, 50, 3, 10, Infinity, 8];
    expect(await Promise.all(inputs.map((input) => batcher.submit(input)))).to.deep.equal(inputs);
    expect(batches).to.deep.equal([[Infinity], [Infinity], [50], [10, 10, 9], [8], [3, 1]]);
  });

  it("rejects a graph whose output depends on padding or, however slightly, on another row's tokens", async () => {
    const withError = (errorOf: (first: Int32Array) => number) =>
      canBatch(async (inputs) => inputs.map((ids) => Float32Array.of(ids[0] + errorOf(inputs[0]))));
    expect(await withError((first) => first.length * 1e-5)).to.equal(true);
    expect(await withError((first) => first.length)).to.equal(false);
    expect(await withError((first) => first[0] * 1e-5)).to.equal(false);
  });
});
