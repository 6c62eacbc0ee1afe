import { expect } from 'chai';
import { simulate } from '../../../sim/run/simulate.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';

function run(...args: Parameters<typeof scenarioOf>) {
  const simulation = simulate(scenarioOf(...args));
  const { warnings = [], typedWarnings = [] } = simulation.summary();
  return {
    request: simulation.world.users.requests[0],
    warnings,
    kinds: typedWarnings.map(({ kind }) => kind),
  };
}

describe('warnings about the context of a request', () => {
  // The request has 100 prompt tokens and 101 answer tokens.
  const users = [ask(10_000)];

  for (const [key, other] of [
    ['contextLimit', 'kvCapacity'],
    ['kvCapacity', 'contextLimit'],
  ]) {
    it(`says that ${key} cut answers`, () => {
      const { request, warnings, kinds } = run(users, { gpu: { [key]: 200, [other]: 1_000 } });
      expect(request.answer!.generatedTokens).to.equal(100);
      expect(kinds).to.deep.equal(['answers-cut']);
      expect(warnings[0]).to.include(`in lab: ${key} allows 200 tokens`).and.include(`Raise ${key}`);
    });

    it(`says that ${key} refused prompts`, () => {
      const { warnings, kinds } = run(users, { gpu: { [key]: 100, [other]: 1_000 } });
      expect(kinds).to.deep.equal(['prompts-refused']);
      expect(warnings[0]).to.include(`in lab: ${key} allows 100 tokens`).and.include(`Raise ${key}`);
    });
  }

  it('is silent if the answer just fits, or the user limits or cancels it', () => {
    expect(run(users, { gpu: { contextLimit: 201 } }).warnings).to.deep.equal([]);
    for (const fields of [{ maxTokens: 100 }, { streamed: '100%', cancelled: '100%', cancelWithin: '500ms' }])
      expect(run([ask(10_000, fields)], { gpu: { contextLimit: 200 } }).warnings).to.deep.equal([]);
  });

  it('ignores the warm-up', () => {
    const shorter = {
      equal: { contextTokens: 100, generatedTokens: 101 },
      short: { contextTokens: 5, generatedTokens: 5 },
    };
    const both = [
      ask(10_000, { until: '10010ms' }),
      ask(30_000, { demand: 'short', rate: '1/s', until: '50s' }),
    ];
    for (const [contextLimit, kind] of [
      [100, 'prompts-refused'],
      [200, 'answers-cut'],
    ]) {
      const sections = { gpu: { contextLimit }, demands: shorter };
      expect(run(both, sections).kinds).to.include(kind);
      expect(run(both, { ...sections, warmUp: '20s' }).kinds).to.not.include(kind);
    }
  });
});

describe('the warning about the time limit of a stream', () => {
  /** Each token takes one second. */
  const runStream = (tokens: number, duration: string, fields: object = { streamed: '100%' }) =>
    run([ask(10_000, fields)], {
      tokens,
      duration,
      profiles: { gpu: { prefill: { 100: '100ms' }, decode: { 1: '1s' } } },
    });

  it('names the limit when a stream fails on an idle server', () => {
    const { request, warnings, kinds } = runStream(620, '11min');
    expect(request.refused).to.not.equal(null);
    expect(kinds).to.deep.equal(['stream-limit']);
    expect(warnings[0]).to.include('10 minutes after its first token').and.not.include('would have');
  });

  it('covers an open stream that is on course to exceed it', () => {
    expect(runStream(620, '2min').warnings.join()).to.include('would have if the run had continued');
    expect(runStream(580, '2min').kinds).to.deep.equal(['too-short']);
  });

  it('is silent about a request that misses its own deadline', () => {
    const { request, warnings } = runStream(620, '2min', { deadline: '20s' });
    expect(request.refused).to.not.equal(null);
    expect(warnings).to.deep.equal([]);
  });
});
