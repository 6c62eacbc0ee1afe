import { expect } from 'chai';
import { parse } from 'yaml';
import { simulate } from '../../../sim/run/simulate.ts';
import { profileSchema, type Timings } from '../../../sim/scenario/base/profile-schema.ts';
import { formatProfile } from '../../../sim/scenario/models/fit-profile.ts';
import { measure } from '../../../sim/study/measures.ts';
import { World } from '../../../sim/world/world.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';

const MS = 1_000;
const TIMES = { prefill: { 100: '100ms' }, decode: { 1: '10ms', 2: '20ms' } };
const WINDOWED = [{ share: 0.5 }, { share: 0.5, window: 20 }];

/** Runs a scenario under all invariants, with further keys in its profile. */
function run(users: object[], profile: object, sections: object = {}) {
  const simulation = simulate(
    scenarioOf(users, { profiles: { gpu: { ...TIMES, ...profile } }, ...sections }),
  );
  expect(simulation.verdictOfChecks().reasons).to.deep.equal([]);
  return { requests: simulation.world.users.requests, summary: simulation.summary() };
}

describe('a profile with cacheLayers or prefillPerMillionPairs', () => {
  it('limits a request by the size of its cache', () => {
    const runWith = (kvCapacity: number, cacheLayers: object[]) =>
      run([ask(10_000)], { kvCapacity, cacheLayers }).requests[0];
    // 120 tokens take 60 + 10.
    expect(runWith(70, WINDOWED).answer!.generatedTokens).to.equal(20);
    expect(runWith(60, WINDOWED).refused!.reason!.code).to.equal('prompt-too-long');
    expect(runWith(30, [{ share: 30, window: 1 }]).answer!.generatedTokens).to.equal(101);
    expect(runWith(29, [{ share: 30, window: 1 }]).refused!.reason!.code).to.equal('prompt-too-long');
  });

  it("applies the layers of a model's own profile", () => {
    const profiles = { gpu: TIMES, own: { ...TIMES, cacheLayers: WINDOWED } };
    const gpu = { kvCapacity: 222, modelProfiles: { llm: 'own' } };
    const { summary } = run([ask(10_000), ask(10_050)], {}, { profiles, gpu });
    expect(summary.requests.ok).to.equal(2);
    expect(summary.serving!.total).to.include({ memoryWaitSeconds: 0, preemptions: 0 });
  });

  it('prices the tokens after a cached prefix by their position', () => {
    const chat = ask(10_000, { rate: '6/min', from: '0s', until: '25s', turns: 2 });
    const [plain, priced] = ['0s', '1s'].map((prefillPerMillionPairs) =>
      run([chat], { prefixCache: 1_000, prefillPerMillionPairs }).requests.map(
        ({ answer }) => answer!.computedUs,
      ),
    );
    // The first turn reads positions 1 to 100, and the second 201 to 301.
    expect(priced.map((us, i) => us - plain[i])).to.deep.equal([5_050, 101 * 251]);
  });

  it('is written and read back unchanged', () => {
    const timings: Timings = {
      prefill: [[1, 5]],
      decode: [[1, 7]],
      prefillPerMillionPairs: 853,
      cacheLayers: [{ share: 1 / 6 }, { share: 2_300.5, window: 1 }],
    };
    expect(profileSchema.parse(parse(formatProfile('p', 'a', timings)).profiles.p)).to.deep.include(timings);
  });

  it('is refused if a group has no share', () => {
    expect(() => run([], { cacheLayers: [{ share: 0 }] })).to.throw('a number above 0');
    expect(() => run([], { cacheLayers: [] })).to.throw('a list of 1 to 100 groups');
  });
});

describe('a run that is limited by KV memory', () => {
  const pair = [ask(10_000), ask(10_050)];

  it('reports the wait and the preemptions, and warns with the remedy', () => {
    const { requests, summary } = run(pair, { kvCapacity: 302 });
    expect(requests[1].answer!.queuedUs).to.equal(500 * MS);
    expect(measure(summary)).to.include({ 'memory wait, s': 0.25, preemptions: 1 });
    expect(summary.warnings).to.have.lengthOf(1);
    expect(summary.warnings![0]).to.match(/^memory was a limit in lab: .* Add servers/);
  });

  it('does not warn if the memory suffices, or lacks only during the warm-up', () => {
    const later = [...pair, ask(30_000)];
    for (const { summary } of [
      run(pair, { kvCapacity: 402 }),
      run(later, { kvCapacity: 302 }, { warmUp: '20s' }),
    ]) {
      expect(measure(summary)).to.include({ 'memory wait, s': 0, preemptions: 0 });
      expect(summary.warnings).to.equal(undefined);
    }
  });

  it('counts the memory that jobs hold or wait for, also between the events of the batch', () => {
    const world = new World(scenarioOf([ask(10_000), ask(10_600)], { gpu: { kvCapacity: 201 } }));
    const gpu = world.machines.find(({ spec }) => spec.profile !== undefined)!;
    world.start();
    for (const [ms, tokens] of [
      [9_000, 0],
      [10_400, 130],
      [10_900, 180 + 100],
      [13_000, 0],
    ]) {
      world.run(ms * MS);
      expect(world.stepper.batches.countWantedMemory(gpu), `at ${ms} ms`).to.be.closeTo(tokens, 2);
    }
  });

  it('has no such metrics without a kvCapacity', () => {
    expect(measure(run(pair, {}).summary)).to.not.have.any.keys('memory wait, s', 'preemptions');
  });
});
