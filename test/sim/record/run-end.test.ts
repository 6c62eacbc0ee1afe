import { expect } from 'chai';
import type { Summary } from '../../../sim/record/summary.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { measure } from '../../../sim/study/measures.ts';
import { followAdvice, lengthWarningsIn, timesTen, type RunTimes } from '../../support/length-advice.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';

const STREAMED = { streamed: '100%' };
const SHARES = ['demand within objective, %', 'within objective, %'];

const summaryOf = (...args: Parameters<typeof scenarioOf>): Summary =>
  simulate(scenarioOf(...args)).summary();

describe('requests that are open at the end of a run', () => {
  // Alone, an answer takes 20 s at 10 ms per token. Two together take 20 ms per token. The run ends at 60 s.
  const run = (objective: object, ...lateMs: number[]): Summary =>
    summaryOf(
      [10_000, ...lateMs].map((atMs) => ask(atMs, { ...STREAMED, name: 'chat' })),
      { tokens: 2_001, objective },
    );

  it('are no failures, in total or in their group', () => {
    const summary = run({ perToken: '15ms' }, 45_000);
    expect(summary.requests).to.include({ total: 2, ok: 1, open: 1 });
    expect(summary.serving!.clusters['lab'].demand).to.include({ wanted: 2, answered: 1, open: 1 });
    const measures = measure(summary);
    for (const name of ['answered, %', 'demand met, %', ...SHARES])
      expect(measures[name], name).to.equal(100);
    expect(measures['chat: demand met, %']).to.equal(100);
    expect(measures['chat: demand within objective, %']).to.equal(100);
  });

  it('are left out if it is too early to judge them', () => {
    const { demand, judged } = run({ firstToken: '1s' }, 59_950).serving!.total;
    expect(demand).to.include({ wanted: 2, judged: 1, withinObjective: 1 });
    expect(judged).to.equal(1);
  });

  for (const objective of [{ perToken: '15ms' }, { latency: '25s' }])
    it(`miss ${JSON.stringify(objective)} if their pace is too slow for it`, () => {
      const measures = measure(run(objective, 45_000, 45_100));
      for (const name of SHARES) expect(measures[name], name).to.be.closeTo(100 / 3, 0.01);
    });

  it('miss the objective if their first token is overdue', () => {
    const users = [50_000, 51_000].map((atMs) => ask(atMs, STREAMED));
    const summary = summaryOf(users, { tokens: 2_001, gpu: { slots: 1 }, objective: { firstToken: '1s' } });
    expect(summary.requests.open).to.equal(2);
    for (const name of SHARES) expect(measure(summary)[name], name).to.equal(50);
  });

  it('violate a latency level only if they have already exceeded it', () => {
    const users = [10_000, 32_000, 32_100].map((atMs) => ask(atMs, STREAMED));
    const verdictOf = (p95: string): string =>
      summaryOf(users, { tokens: 2_001, expect: { levels: [{ ok: '100%', p95 }] } }).verdict;
    expect(verdictOf('25s')).to.equal('violated');
    expect(verdictOf('30s')).to.equal('unknown');
  });

  it('give a warning, unless the run was stopped early', () => {
    const scenario = scenarioOf([ask(45_000, STREAMED)], { tokens: 2_001 });
    expect(simulate(scenario).summary().warnings!.join()).to.match(/still open.*Set "duration: \d+min"/);
    expect(simulate(scenario, { untilUs: 50e6 }).summary().warnings).to.equal(undefined);
  });
});

describe('the advice for a run that is too short', () => {
  // Answers take a minute and arrive every 10 s, so they need six slots, but only after the first minute.
  const SHORT = { warmUp: '15s', until: '45s', duration: '60s' };
  const run = (slots: number, { warmUp, until, duration }: RunTimes): Summary =>
    simulate(
      scenarioOf([ask(10_000, { ...STREAMED, people: 20, rate: '6/min', until })], {
        tokens: 5_500,
        gpu: { slots },
        profiles: { gpu: { prefill: { 100: '100ms' }, decode: { 1: '10ms', 8: '11ms' } } },
        objective: { firstToken: '1s' },
        warmUp,
        duration,
      }),
      { fast: true },
    ).summary();
  const passes = (summary: Summary): boolean => measure(summary)['demand within objective, %']! >= 99;

  for (const [slots, isEnough] of [
    [5, false],
    [7, true],
  ] as const)
    it(`leads to the result of a run ten times as long, and no warning, with ${slots} slots`, () => {
      const short = run(slots, SHORT);
      expect(passes(short), 'the short run').to.equal(true);
      expect(lengthWarningsIn(short.warnings).join()).to.include('too little time to build up');
      const times = followAdvice(SHORT, short.warnings!);
      const advised = run(slots, times);
      expect(lengthWarningsIn(advised.warnings)).to.deep.equal([]);
      expect(advised.requests.open).to.equal(0);
      expect([advised, run(slots, timesTen(times))].map(passes)).to.deep.equal([isEnough, isEnough]);
    });

  it('is given if only the warm-up is too short', () => {
    const { warnings, requests } = run(7, { warmUp: '15s', until: '10min', duration: '15min' });
    expect(requests.open).to.equal(0);
    expect(lengthWarningsIn(warnings).join()).to.include('"warmUp: ').and.not.include('still open');
  });
});
