import { expect } from 'chai';
import fc from 'fast-check';
import { Batch, Sequence } from '../../../sim/devices/batch.ts';
import {
  decodeUs,
  prefillUs,
  requestDelayUs,
  sharedPassUs,
  steadyLatencyUs,
} from '../../../sim/devices/profile-times.ts';
import type { CacheLayers, Curve, Timings } from '../../../sim/scenario/base/profile-schema.ts';
import { testSeed } from '../../support/seeds.ts';

const upTo = (max: number, min = 0) => fc.integer({ min, max });
const curves = (step: number) =>
  fc.array(fc.tuple(upTo(step, 1), upTo(9)), { minLength: 1, maxLength: 4 }).map((steps): Curve => {
    let size = 0;
    let us = 1;
    return steps.map(([more, longer]) => [(size += more), (us += longer)]);
  });
const requests = fc.array(
  fc.record({
    atUs: upTo(300),
    prompt: upTo(40),
    tokens: upTo(30),
    stayUs: fc.option(upTo(200, 1), { freq: 2 }),
  }),
  { minLength: 1, maxLength: 8 },
);
type Request = { atUs: number; prompt: number; tokens: number; stayUs: number | null };

/** Shares are halves, so that sums are exact in any order. */
const layerLists = (longestWindow: number) =>
  fc.array(
    fc.record({
      share: fc.constantFrom(0.5, 1, 1.5),
      window: fc.oneof(fc.constant(undefined), fc.constant(1), upTo(longestWindow, 2)),
    }),
    { minLength: 1, maxLength: 3 },
  );

function cacheOf(layers: readonly CacheLayers[], tokens: number): number {
  return layers.reduce((sum, { share, window = Infinity }) => sum + share * Math.min(tokens, window), 0);
}

/** The reference: visits every microsecond and counts every token. Returns each request's end and tokens. */
function runStepByStep(timings: Timings, all: Request[], capacity: number): number[][] {
  const {
    decode,
    decodePer1000Tokens = 0,
    prefillPerMillionPairs = 0,
    cacheLayers = [{ share: 1 }],
  } = timings;
  const attending = cacheLayers.filter(({ window }) => window !== 1);
  const jobs = all.map((one) => ({ ...one, made: 0, endUs: -1, isCached: false, unread: 0 }));
  let backlog = 0;
  let pass = [] as typeof jobs;
  let freeAtUs = 0;
  for (let nowUs = 0; jobs.some(({ endUs }) => endUs < 0); nowUs++) {
    if (nowUs === freeAtUs)
      for (const job of pass) if (job.endUs < 0 && ++job.made >= job.tokens) job.endUs = nowUs;
    for (const job of jobs)
      if (job.endUs < 0 && nowUs === job.atUs + (job.stayUs ?? Infinity)) job.endUs = nowUs;
    if (nowUs < freeAtUs) continue;
    const present = jobs.filter(({ atUs, endUs }) => atUs <= nowUs && endUs < 0);
    // The oldest requests whose next token fits get the memory.
    let free = capacity;
    const fitting = present
      .sort((left, right) => left.atUs - right.atUs)
      .filter(
        ({ prompt, made, tokens }) =>
          (free -= Math.round(cacheOf(cacheLayers, prompt + Math.min(made + 1, tokens)))) >= 0,
      );
    if (!fitting.some(({ isCached, unread }) => isCached && unread > 0)) backlog = 0;
    for (const job of fitting) if (!job.isCached) job.unread = Math.max(1, job.prompt + job.made);
    for (const job of present) job.isCached = fitting.includes(job);
    const decoding = fitting.filter(({ unread }) => unread === 0);
    const context = decoding.reduce((sum, { prompt, made }) => sum + cacheOf(cacheLayers, prompt + made), 0);
    const stepUs =
      decoding.length && decodeUs(decode, decoding.length) + (context * decodePer1000Tokens) / 1_000;
    let read = 0;
    let pairsUs = 0;
    for (const job of fitting) {
      let pairs = 0;
      for (; job.unread > 0 && read < 2_048; read++)
        pairs += cacheOf(attending, job.prompt + job.made - --job.unread);
      pairsUs += Math.round((pairs * prefillPerMillionPairs) / 1e6);
    }
    pass = fitting.filter(({ unread }) => unread === 0);
    freeAtUs = nowUs + (read > 0 ? sharedPassUs(timings, stepUs, read, backlog) + pairsUs : stepUs);
    backlog += read;
  }
  return jobs.map(({ endUs, made, tokens }) => [endUs, Math.min(made, tokens)]);
}

/** Visits only arrivals, departures and the times that the batch asks for. */
function runByEvents(
  timings: Timings,
  all: Request[],
  capacity: number,
): { ends: number[][]; events: number; preemptions: number } {
  const batch = new Batch(timings, capacity);
  const jobs = all.map((one) => ({ ...one, sequence: new Sequence(one.prompt, one.tokens), endUs: -1 }));
  const times = all.flatMap(({ atUs, stayUs }) => [atUs, atUs + (stayUs ?? Infinity)]);
  let events = 0;
  let preemptions = 0;
  for (let nowUs = 0; nowUs < Infinity; events++) {
    const steps = batch.countEndedSteps(nowUs);
    const running = jobs.filter(({ sequence, endUs }) => sequence.phase === 'decode' && endUs < 0);
    const foreseen = running.map(({ sequence }) => sequence.tokensAfter(steps));
    batch.advance(nowUs);
    expect(running.map(({ sequence }) => sequence.tokens)).to.deep.equal(foreseen);
    for (const job of jobs) {
      if (job.atUs === nowUs) batch.join(job.sequence);
      const isOver = job.sequence.phase === 'done' || nowUs === job.atUs + (job.stayUs ?? Infinity);
      if (job.endUs >= 0 || !isOver) continue;
      job.endUs = nowUs;
      batch.leave(job.sequence);
    }
    nowUs = Math.min(batch.plan(), ...times.filter((atUs) => atUs > nowUs));
    preemptions += running.filter(({ sequence }) => sequence.phase === 'waiting').length;
  }
  return { ends: jobs.map(({ endUs, sequence }) => [endUs, sequence.tokens]), events, preemptions };
}

describe('continuous batching', () => {
  it('equals a token-by-token simulation at any KV capacity, with at most five events per request or preemption', () => {
    const timings = fc.record({
      prefill: curves(30),
      decode: curves(3),
      decodePer1000Tokens: fc.constantFrom(0, 1_000),
    });
    const capacities = fc.oneof(fc.constant(Infinity), upTo(120, 70));
    let preempted = 0;
    const property = fc.property(timings, requests, capacities, (profile, all, capacity) => {
      const { ends, events, preemptions } = runByEvents(profile, all, capacity);
      expect(ends).to.deep.equal(runStepByStep(profile, all, capacity));
      expect(events).to.be.at.most(1 + 5 * (all.length + preemptions));
      preempted += preemptions;
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 1_000 });
    expect(preempted).to.be.above(100);
  });

  it('equals it for prompts of many passes, with at most three events per request if memory is unlimited', () => {
    const timings = fc.record({ prefill: curves(3_000), decode: curves(3) });
    const capacities = fc.oneof(
      fc.constant(Infinity),
      upTo(60, 30).map((spare) => 40 * 256 + spare),
    );
    const property = fc.property(timings, requests, capacities, (profile, short, capacity) => {
      const all = short.map((one) => ({ ...one, prompt: one.prompt * 256 }));
      const { ends, events } = runByEvents(profile, all, capacity);
      expect(ends).to.deep.equal(runStepByStep(profile, all, capacity));
      const departures = all.filter(({ stayUs }) => stayUs !== null).length;
      if (capacity === Infinity) expect(events).to.be.at.most(1 + 3 * all.length + departures);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 1_000 });
  });

  for (const [scale, decodePer1000Tokens, prefillPerMillionPairs] of [
    [1, 2_000, 20_000],
    [256, 0, 5],
  ])
    it(`equals it with windows, fixed states and attention, for prompts of up to ${40 * scale} tokens`, () => {
      const timings = fc.record({
        prefill: curves(30 * scale),
        decode: curves(3),
        cacheLayers: layerLists(60 * scale),
      });
      const spares = fc.oneof(fc.constant(Infinity), upTo(30));
      let preempted = 0;
      const property = fc.property(timings, requests, spares, (drawn, short, spare) => {
        const profile = { ...drawn, decodePer1000Tokens, prefillPerMillionPairs };
        const all = short.map((one) => ({ ...one, prompt: one.prompt * scale }));
        const longest = Math.max(...all.map(({ prompt, tokens }) => prompt + tokens));
        const capacity = Math.ceil(cacheOf(profile.cacheLayers, longest)) + spare;
        const { ends, events, preemptions } = runByEvents(profile, all, capacity);
        expect(ends).to.deep.equal(runStepByStep(profile, all, capacity));
        if (scale === 1) expect(events).to.be.at.most(1 + 5 * (all.length + preemptions));
        preempted += preemptions;
      });
      fc.assert(property, { seed: testSeed(1), numRuns: 500 });
      if (scale === 1) expect(preempted).to.be.above(20);
    });

  it('times a billion tokens at once, although they cross a window', () => {
    const cacheLayers = [{ share: 1, window: 1_000 }];
    const timings: Timings = { prefill: [[1, 7]], decode: [[1, 1]], decodePer1000Tokens: 1_000, cacheLayers };
    const { ends, events } = runByEvents(
      timings,
      [{ atUs: 0, prompt: 0, tokens: 1e9 + 1, stayUs: null }],
      1_000,
    );
    // The first 1,000 steps read 1 to 1,000 tokens, and the others the whole window.
    expect(ends).to.deep.equal([[7 + 1e9 + 500_500 + (1e9 - 1_000) * 1_000, 1e9 + 1]]);
    expect(events).to.equal(3);
  });

  it('gives a lone request the time on the prefill curve', () => {
    const timings = fc.record({ prefill: curves(1_500), decode: curves(3) });
    const property = fc.property(timings, upTo(9_000), (profile, prompt) => {
      const atUs = requestDelayUs(profile, prompt);
      const [[endUs]] = runByEvents(profile, [{ atUs, prompt, tokens: 1, stayUs: null }], Infinity).ends;
      // Where the curve is flat, each further pass still takes a microsecond.
      expect(endUs - prefillUs(profile.prefill, prompt)).to.be.within(0, Math.floor(prompt / 2_048));
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });

  it('has the latency in a closed loop that aggregate mode assumes, within 5%', () => {
    const plain: Timings = {
      prefill: [
        [128, 36_400],
        [2_048, 132_400],
        [8_192, 560_000],
      ],
      decode: [
        [1, 30_000],
        [32, 36_000],
      ],
      decodePer1000Tokens: 100,
    };
    const cacheLayers = [{ share: 0.25 }, { share: 0.75, window: 200 }];
    for (const timings of [plain, { ...plain, cacheLayers, prefillPerMillionPairs: 50_000 }])
      for (const users of [1, 4, 32])
        for (const prompt of [128, 1_000, 5_000]) {
          const batch = new Batch(timings);
          let running: Sequence[] = [];
          let nowUs = 0;
          for (let sent = 0; sent < 100 * users;) {
            for (; running.length < users; sent++) {
              running.push(new Sequence(prompt, 150 + ((sent * 37) % 101)));
              batch.join(running.at(-1)!);
            }
            nowUs = batch.plan();
            batch.advance(nowUs);
            running = running.filter(({ phase }) => phase !== 'done');
          }
          const ratio = nowUs / 100 / steadyLatencyUs(timings, users, prompt, 200);
          expect(ratio, `${users} users, prompt ${prompt}`).to.be.closeTo(1, 0.05);
        }
  });

  it('interpolates between the points of a profile, and extrapolates beyond them', () => {
    const curve: Curve = [
      [10, 100],
      [20, 120],
      [40, 200],
    ];
    const sizes = [0, 10, 15, 30, 40, 80];
    expect(sizes.map((size) => prefillUs(curve, size))).to.deep.equal([100, 100, 110, 160, 200, 400]);
    expect(sizes.map((size) => decodeUs(curve, size))).to.deep.equal([100, 100, 110, 160, 200, 360]);
    expect(decodeUs([[1, 50]], 3)).to.equal(150);
  });
});
