import { expect } from 'chai';
import fc from 'fast-check';
import { simulate } from '../../../sim/run/simulate.ts';
import { RunViews } from '../../../sim/extensions/run-view.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { matchesWord } from '../../../sim/study/analysis.ts';
import { measure, measureRun } from '../../../sim/study/measures.ts';
import { servingMetrics } from '../../../viz/data/series/serving-metrics.ts';
import type { View } from '../../../viz/data/view.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';
import { load, SMALL } from '../support/scenario-text.ts';
import { testSeed } from '../../support/seeds.ts';

const STREAMED = { streamed: '100%' };
const gpu = { gpus: 6, power: { idle: '600W', busy: '3.6kW' } };
const totalOf = (...args: Parameters<typeof scenarioOf>) =>
  simulate(scenarioOf(...args)).summary().serving!.total;

describe('serving metrics', () => {
  // The first request runs alone for 1.1 s. The others overlap: they take 1.7 s and 1.6 s, and 2.2 s together.
  // They share 48 of their 100 steps, at 20 ms instead of 10 ms. The later prompt adds 100 ms to one more step.
  const users = [10_000, 20_000, 20_600].map((atMs) => ask(atMs, STREAMED));
  const inputs = { gpu, lab: { carbon: 500 }, objective: { perToken: '12ms' } };
  const joules = 60 * 600 + 3.3 * 3_000;

  for (const mode of [{}, { fast: true }])
    it(`match the values computed by hand${'fast' in mode ? ' in fast mode' : ''}`, () => {
      const measures = measure(simulate(scenarioOf(users, inputs), mode).summary());
      for (const [name, value] of Object.entries({
        'time per output token p50, ms': 14.8,
        'time per output token p99, ms': 15.8,
        'within objective, %': 100 / 3,
        'goodput, requests/s': 1 / 12.2,
        'prompt throughput, tokens/s': 300 / 12.2,
        'output throughput, tokens/s': 303 / 12.2,
        'utilisation, %': 330 / 60,
        'slot occupancy, %': 440 / 240,
        'GPU hours': 0.1,
        'energy, kWh': joules / 3.6e6,
        'carbon, kg': joules / 7.2e6,
      }))
        expect(measures[name], name).to.be.closeTo(value, value / 100);
    });

  it('leave the digest unchanged, and are null without their inputs', () => {
    const [plain, metered] = [{}, inputs].map((one) => simulate(scenarioOf(users, one)).summary());
    expect(metered.digest).to.equal(plain.digest);
    expect(plain.serving!.total).to.include({
      goodput: null,
      energyKwh: null,
      carbonKg: null,
      cacheHitPercent: null,
    });
  });

  it('count neither the warm-up nor the time in which a node is down', () => {
    const faults = [{ at: '10.5s', for: '30s', crash: 'lab/gpu' }];
    const total = totalOf([users[0]], { ...inputs, start: 'settled', faults });
    expect(total).to.include({ gpuHours: 0.05, judged: 1, withinObjective: 0 });
    expect(total.energyKwh! * 3.6e6).to.be.closeTo(30 * 600 + 0.5 * 3_000, 30);
  });

  it('weigh energy by the carbon intensity of its time', () => {
    const series = { grid: { text: 'time (s),value\n0,1000\n15,0\n' } };
    const { carbonKg } = totalOf(users, { gpu, lab: { carbon: 'grid' }, series });
    expect(carbonKg! * 3.6e6).to.be.closeTo(15 * 600 + 1.1 * 3_000, 1);
  });

  it('apply each limit of the objective, and leave out cancelled requests', () => {
    const mixed = [users[0], ask(20_000), ask(30_000, { cancelled: '100%', cancelWithin: '1s' })];
    for (const [objective, withinObjective] of [
      [{ firstToken: '90ms' }, 0],
      [{ firstToken: '200ms' }, 1],
      [{ latency: '1s' }, 0],
      [{ latency: '2s' }, 2],
    ] as const)
      expect(totalOf(mixed, { objective })).to.include({ judged: 2, withinObjective });
  });

  it('count a cancelled request against the net demand only if it was already late', () => {
    const mixed = [ask(40_000), ask(30_000, { cancelled: '100%', cancelWithin: '1s' })];
    const demandOf = (latency: string, more = {}) =>
      totalOf(mixed, { objective: { latency }, ...more }).demand;
    expect(demandOf('2s')).to.include({ judged: 2, withinObjective: 1, cancelledInTime: 1 });
    expect(demandOf('1ms')).to.include({ judged: 2, withinObjective: 0, cancelledInTime: 0 });
    expect(demandOf('2s', { warmUp: '35s' })).to.include({ judged: 1, cancelledInTime: 0 });
  });

  it('come with a note if an input cannot take effect', () => {
    const notes = scenarioOf([ask(10_000)], {
      ...inputs,
      gpu: {},
      objective: { firstToken: '1s' },
    }).notes!.join('\n');
    expect(notes)
      .to.contain('total energy is not reported; set "power" on lab/gpu-1')
      .and.contain('streamed: 100%');
  });

  it('agree with the requests that extensions see, on generated workloads', () => {
    const nodes = fc.constantFrom<object>({ profile: undefined }, { prefixCache: 2_000, kvCapacity: 700 });
    const property = fc.property(fc.nat(), fc.integer({ min: 1, max: 60 }), nodes, (seed, tokens, node) => {
      const chat = ask(10_000, { ...STREAMED, rate: '2/s', until: '20s', people: 4, turns: 3 });
      const model = { reads: 1_000, writes: 100 };
      const sections = {
        seed,
        tokens,
        model,
        gpu: { ...node, trust: 'verified' },
        objective: { firstToken: '150ms' },
      };
      const simulation = simulate(scenarioOf([chat], sections));
      const { requests } = new RunViews().run(simulation.world);
      const sumOf = (key: keyof (typeof requests)[0]) =>
        requests.reduce((sum, one) => sum + Number(one[key]), 0);
      const [counters] = simulation.world.serving.read();
      expect(counters).to.include({
        promptTokens: sumOf('contextTokens'),
        cachedTokens: sumOf('cachedTokens'),
        outputTokens: sumOf('generatedTokens'),
        good: sumOf('isWithinObjective'),
        judged: 20,
      });
      const computedUs = simulation.world.users.requests.reduce(
        (sum, { answer }) => sum + answer!.computedUs,
        0,
      );
      expect(counters.busySlotMs).to.be.closeTo(computedUs / 1_000, 5);
      for (const { firstToken, perToken, latency } of requests)
        if (tokens > 1) expect(firstToken! + perToken! * (tokens - 1)).to.be.closeTo(latency!, 1e-4);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 12 });
  });

  it('count work for the serving cluster, and goodput for the home cluster', () => {
    const text = SMALL.replace(', helper: 2', '').replace('weight: 2', 'regions: anywhere');
    const summary = simulate(load(`${text}objective: { latency: 30s }\n`)).summary();
    const { france, 'us-east': east } = summary.serving!.clusters;
    expect(france).to.include({
      withinObjective: summary.requests.ok,
      outputTokensPerSecond: 0,
      gpuHours: 0,
    });
    expect(east.judged).to.equal(0);
    expect(east.outputTokensPerSecond).to.be.above(0);
    const select = (word: string) =>
      measureRun(summary).flatMap(({ metric }) => (matchesWord(metric, word) ? [metric.name] : []));
    expect(select('GPU')).to.deep.equal(['GPU hours']);
    expect(select(': GPU')).to.deep.equal(['france: GPU hours', 'us-east: GPU hours']);
  });

  it('are charted over time from the frames', async () => {
    const scenario = scenarioOf(users, inputs);
    const frames: Frame[] = [];
    const run = simulate(scenario, { reel: { frame: (one) => frames.push(one), story() {}, fact() {} } });
    expect(run.summary().serving!.total).to.deep.equal(totalOf(users, inputs));
    const metrics = await servingMetrics({
      header: headerOf(scenario),
      frames: () => frames,
    } as unknown as View);
    const power = metrics.find(({ info }) => info.id === 'power')!;
    const points = (await power.read({ fromUs: 0, untilUs: 60e6, parts: 4 })).get('lab')!;
    expect(points.map(([us, kw]) => `${us / 1e6} ${kw!.toFixed(2)}`)).to.deep.equal([
      '15 0.82',
      '30 1.04',
      '45 0.60',
      '60 0.60',
    ]);
    expect(metrics.map(({ info }) => info.id)).not.to.contain('cache-hits');
  });
});
