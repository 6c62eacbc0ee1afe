import { expect } from 'chai';
import { INVALID_REQUEST, OK } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { timeToFirstToken } from '../../../sim/people/users/user-request.ts';
import { summarize } from '../../../sim/record/summary.ts';
import type { ResolvedScenario, ResolvedStreaming } from '../../../sim/scenario/resolved.ts';
import { measure } from '../../../sim/study/measures.ts';
import { Checkpoint } from '../../../sim/world/checkpoint.ts';
import { World } from '../../../sim/world/world.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

const ALL_PPM = 1_000_000;

/** Every prompt takes 1 s to read, and every answer 100 tokens and 4 s to write. Requests never queue. */
function scenarioOf(
  streaming: Partial<ResolvedStreaming>,
  changes: Partial<ResolvedScenario> = {},
): ResolvedScenario {
  const tiny = tinyScenario({ faults: [], expectations: { okAtLeastPpm: 0, sometimes: [], never: [] } });
  const [workload] = tiny.workloads;
  return {
    ...tiny,
    models: tiny.models.map((model) => ({ ...model, readTokensPerSecond: 100, writeTokensPerSecond: 25 })),
    workloads: [
      {
        ...workload,
        meanGapUs: 6e6,
        gapQuantiles: [1e6, 1e6],
        contextTokens: [100, 100],
        generatedTokens: [100, 100],
        deadlineUs: 3e6,
        asks: workload.asks.slice(0, 2),
        streaming: {
          streamedPpm: ALL_PPM,
          cancelledPpm: 0,
          cancelWithinUs: 3e6,
          invalidPpm: 0,
          ...streaming,
        },
      },
    ],
    ...changes,
  };
}

function run(scenario: ResolvedScenario) {
  const simulation = simulate(scenario);
  expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  const { world } = simulation;
  expect(world.users.requests.length).to.be.above(3);
  return { world, requests: world.users.requests, summary: summarize(world, 'pass', [], 0) };
}

describe('streams in the simulator', () => {
  const SHARED = {
    computers: [{ name: 'box', nodes: ['france/compute'], cores: 2, models: 'cpu' as const }],
  };

  for (const [where, changes] of [
    ['an accelerator', {}],
    ['a shared processor', SHARED],
  ] as const)
    it(`follow the token rates of the model on ${where}, and report the time to first token`, () => {
      const { requests, summary } = run(scenarioOf({}, changes));
      for (const request of requests) {
        expect(request.code).to.equal(OK);
        expect(timeToFirstToken(request)).to.be.within(1.04e6, 1.4e6);
        expect(request.endedUs - request.askedUs).to.be.within(5e6, 5.3e6);
      }
      expect(summary.firstTokenMs!.count).to.equal(requests.length);
      expect(measure(summary)['time to first token p50, s']).to.be.within(1.04, 1.4);
    });

  it('end with the tokens that were written until the user cancelled', () => {
    for (const { askedUs, cancelAtUs, answer } of run(scenarioOf({ cancelledPpm: ALL_PPM })).requests) {
      const expected = Math.max(0, ((cancelAtUs! - askedUs) / 1e6 - 1) * 25);
      expect(answer?.generatedTokens ?? 0).to.be.closeTo(expected, 4);
    }
  });

  it('are refused if the prompt is invalid, and a run without streams reports no time to first token', () => {
    const { requests, summary } = run(scenarioOf({ streamedPpm: 0, invalidPpm: ALL_PPM }));
    expect(requests.map(({ code }) => code)).to.deep.equal(requests.map(() => INVALID_REQUEST));
    expect(summary).not.to.have.property('firstTokenMs');
  });

  it('have the same digest when every message is encoded, and after a checkpoint in mid-stream', () => {
    const scenario = scenarioOf({ cancelledPpm: ALL_PPM / 2, cancelWithinUs: 5e6 });
    const [plain, checking] = [false, true].map((isChecking) => new World(scenario, null, isChecking));
    for (const world of [plain, checking]) world.start();
    while (!plain.users.requests.some(({ code, firstTokenUs }) => code < 0 && firstTokenUs !== null))
      plain.run(plain.nowUs + 100_000);
    const worlds = [plain, checking, new Checkpoint(plain, null).copy()];
    for (const world of worlds) world.run(scenario.durationUs);
    expect(new Set(worlds.map((world) => world.digest())).size).to.equal(1);
  });
});
