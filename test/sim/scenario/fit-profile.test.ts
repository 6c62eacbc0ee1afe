import { expect } from 'chai';
import fc from 'fast-check';
import { readFileSync } from 'node:fs';
import seedrandom from 'seedrandom';
import { parse } from 'yaml';
import { planLoad } from '../../../bench/llama.ts';
import { errorOf, holdOut, simulateBatch } from '../../../bench/profiles.ts';
import { comparePercentiles } from '../../../bench/servers/replay.ts';
import { replayVllm, VLLM_RUNS } from '../../../bench/vllm.ts';
import { readTimingTable } from '../../../sim/scenario/data/timing-table.ts';
import { fitProfile, formatProfile } from '../../../sim/scenario/models/fit-profile.ts';
import { median } from '../../../core/kernel/quantile.ts';
import { profileSchema } from '../../../sim/scenario/base/profile-schema.ts';
import { requireData } from '../../support/outside-data.ts';
import { testSeed } from '../../support/seeds.ts';

const [SHIPPED, SHIPPED_8B] = ['gpus', 'gpus-8b'].map(
  (name) => parse(readFileSync(new URL(`../../../scenarios/${name}.yaml`, import.meta.url), 'utf8')).profiles,
);
const HEADER = 'batch_size,prompt_size,prompt_time,token_time';

const fitLines = (...lines: string[]) => fitProfile(readTimingTable([HEADER, ...lines].join('\n')).rows);

describe('fitting an accelerator profile', () => {
  it('ignores an odd row, and leaves out a setting that contradicts the others', () => {
    const good = ['1,100,10,5', '1,100,10,5', '1,100,900,400', '2,100,20,6', '4,100,40,7', '8,100,80,8'];
    for (const odd of ['16,100,9,8', '16,100,160,1', '16,100,5000,9']) {
      const { prefill, decode, outliers } = fitLines(...good, odd);
      expect(prefill.flat()).to.deep.equal([100, 10_000, 200, 20_000, 400, 40_000, 800, 80_000]);
      expect(decode.flat()).to.deep.equal([1, 5_000, 2, 6_000, 4, 7_000, 8, 8_000]);
      expect(outliers.map(({ batch }) => batch)).to.deep.equal([16]);
    }
  });

  it('averages times that fall slightly', () => {
    const { decode } = fitLines('1,10,1,6', '2,10,2,5', '4,10,4,7');
    expect(decode.flat()).to.deep.equal([1, 5_500, 2, 5_500, 4, 7_000]);
  });

  it('separates the cost of context from that of the batch, unless only single requests show it', () => {
    const lines = ['1,1000,10,11', '1,4000,40,14', '2,1000,20,14'];
    expect(fitLines(...lines).decodePer1000Tokens).to.equal(undefined);
    const { decode, decodePer1000Tokens } = fitLines(...lines, '2,4000,80,20');
    expect([decodePer1000Tokens, ...decode.flat()]).to.deep.equal([1_000, 1, 10_000, 2, 12_000]);
  });

  it('gives a valid profile for any rows, in any order', () => {
    const size = fc.integer({ min: 1, max: 9 });
    const time = fc.integer({ min: 1, max: 3_600_000_000 });
    const row = fc.record({ batch: size, promptTokens: size, prefillUs: time, decodeUs: time });
    const property = fc.property(fc.array(row, { minLength: 1 }), (rows) => {
      const { prefill, decode, decodePer1000Tokens } = fitProfile(rows);
      const { profiles } = parse(formatProfile('p', 'a: "b"', fitProfile(rows.toReversed())));
      expect({ decodePer1000Tokens: undefined, ...profileSchema.parse(profiles.p) }).to.deep.equal({
        about: 'a: "b"',
        prefill,
        decode,
        decodePer1000Tokens,
      });
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 200 });
  });

  it('reads units and decimal commas', () => {
    const { rows } = readTimingTable(
      'Batch size;Prompt size;Prompt time (s);Token time (µs)\r\n2;100;0,25;1500\r\n',
    );
    expect(rows).to.deep.equal([{ batch: 2, promptTokens: 100, prefillUs: 250_000, decodeUs: 1_500 }]);
  });

  for (const [text, options, message] of [
    [`${HEADER}\n1,1,0,1`, {}, 'line 2: "0" in column "prompt_time" is not a time'],
    [`${HEADER} (h)\n1,1,1,1`, {}, 'has an unknown unit'],
    [`${HEADER}\n1,1,1,1`, { model: 'a' }, 'omit --model'],
    [`model,${HEADER}\na,1,1,1,1\nb,1,1,1,1`, {}, 'rows for "a", "b"; choose one with --model'],
    [`hardware,${HEADER}\na,1,1,1,1`, { hardware: 'c' }, 'no row matches --hardware "c"; choose one of "a"'],
  ] as const)
    it(`reports: ${message}`, () => {
      expect(() => readTimingTable(text, options)).to.throw(message);
    });
});

describe('the shipped GPU profiles', () => {
  it('reproduce the latency of Llama 2 70B on eight A100s within 5%', () => {
    const profile = profileSchema.parse(SHIPPED['llama2-70b-a100-tp8']);
    for (const [batch, seconds] of [
      [1, 5.8],
      [32, 10.3],
      [64, 16.5],
    ])
      expect(simulateBatch(profile, batch).latencyUs / 1e6).to.be.closeTo(seconds, 0.05 * seconds);
  });

  it('equal a fresh fit', function () {
    const table = readFileSync(requireData(this, 'gpu-timings.csv'), 'utf8');
    expect(Object.keys(SHIPPED)).to.have.length(8);
    for (const [name, written] of Object.entries(SHIPPED)) {
      const [, model, gpu, count] = /^(.+)-([ah]100)-tp(\d)$/.exec(name)!;
      const filter = { model, hardware: `${gpu}-80gb`, tensorParallel: Number(count) };
      const { prefill, decode } = fitProfile(readTimingTable(table, filter).rows);
      expect(profileSchema.parse(written), name).to.deep.include({ prefill, decode });
    }
  });

  it('predict held-out batch sizes with a median error below 10%', function () {
    const table = readFileSync(requireData(this, 'gpu-timings.csv'), 'utf8');
    const cases = holdOut(table, [[2, 4, 16, 32]]);
    expect(cases).to.have.length(32);
    expect(median(cases.map((one) => errorOf(one, 'latencyUs')))).to.be.below(0.1);
  });
});

describe('the llama-server benchmark', () => {
  it('offers its stated load with any seed', () => {
    // Every token occupies this server for 1 ms, whatever the batch.
    const profile = profileSchema.parse({ prefill: { 1: '1ms' }, decode: { 1: '1ms' } });
    for (const seed of ['1', '2', '3']) {
      const planned = planLoad(profile, 20, 0.8, seedrandom(seed));
      const workS = planned.reduce((sum, { prompt, answer }) => sum + prompt + answer, 0) / 1_000;
      expect(workS / planned.at(-1)!.atS).to.be.closeTo(0.8, 0.01);
    }
  });
});

describe('the shipped 8B profiles', () => {
  for (const run of VLLM_RUNS) {
    it(`equal a fresh fit: ${run.label}`, function () {
      const table = readFileSync(requireData(this, `vllm/${run.prefix}-timings.csv`), 'utf8');
      const { prefill, decode, decodePer1000Tokens } = fitProfile(readTimingTable(table).rows);
      expect(profileSchema.parse(SHIPPED_8B[run.profile])).to.deep.include({
        prefill,
        decode,
        decodePer1000Tokens,
      });
    });

    it(`predict the p50 and p95 timings of a vLLM run within 10%, or first tokens up to 15% early: ${run.label}`, function () {
      const comparisons = comparePercentiles(replayVllm(requireData(this, 'vllm'), run));
      expect(comparisons).to.have.length(6);
      // The profiles omit the engine's overhead, and a queue multiplies that error.
      for (const { name, error } of comparisons)
        expect(error, name).to.be.within(name.includes('first token') ? -0.15 : -0.1, 0.1);
    });
  }
});
