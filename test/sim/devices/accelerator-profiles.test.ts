import { expect } from 'chai';
import { OK } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { readGauges } from '../../../sim/record/gauges.ts';
import { listSlotNotes } from '../../../sim/scenario/models/slot-notes.ts';
import { listProfileNotes } from '../../../sim/scenario/resolve-serving.ts';
import { World } from '../../../sim/world/world.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';

const MS = 1_000;

/** Runs a scenario under all invariants. */
function run(...args: Parameters<typeof scenarioOf>) {
  const simulation = simulate(scenarioOf(...args));
  expect(simulation.verdictOfChecks().reasons).to.deep.equal([]);
  return simulation.world;
}

/** Compares the compute times of the requests, to within one decode step. Null stands for a request without an answer. */
function expectTimes({ users }: World, expectedMs: (number | null)[]) {
  expect(users.requests.map(({ code }) => code === OK)).to.deep.equal(expectedMs.map((ms) => ms !== null));
  for (const [i, ms] of expectedMs.entries())
    if (ms !== null) expect(users.requests[i].answer!.computedUs / MS, `request ${i}`).to.be.closeTo(ms, 21);
}

describe('a compute node with an accelerator profile', () => {
  it('takes the prefill time and one decode step for each further token', () => {
    expect(run([ask(10_000)]).users.requests[0].answer!.computedUs).to.equal(1_100 * MS);
  });

  it('slows a request down when another joins, and speeds the other up when it leaves', () => {
    // The first has 50 steps left, and shares them at 20 ms each. The second's prompt adds 100 ms.
    expectTimes(run([ask(10_000), ask(10_600)]), [600 + 100 + 1_000, 100 + 1_000 + 500]);
  });

  it("delays a running request only by the marginal cost of another's prompt", () => {
    // A prompt takes a fixed 200 ms, a step of 10 ms, and 0.1 ms per token.
    const profiles = { gpu: { prefill: { 100: '220ms', 1000: '310ms' }, decode: { 1: '10ms', 4: '10ms' } } };
    const [first, second] = run([ask(10_000), ask(10_600)], { profiles }).users.requests;
    expect(first.answer!.computedUs).to.equal((220 + 1_000 + 10) * MS);
    expect(second.answer!.computedUs / MS).to.be.within(1_220, 1_230);
  });

  it('needs about the same number of events for 10 times as many tokens', () => {
    const [short, long] = [6, 60].map((tokens) =>
      run([ask(10_000), ask(10_050)], { tokens, duration: '12s' }),
    );
    expect(long.events - short.events).to.be.within(-10, 20);
  });

  it('applies speed, perRequest and slow versions', () => {
    expectTimes(run([ask(10_000)], { gpu: { speed: '50%' }, model: { perRequest: '100ms' } }), [2_400]);
    expectTimes(run([ask(10_000)], { model: { size: '1MB', versions: [{ slow: '300%' }] } }), [3_300]);
  });

  it('fails the requests of a failing version', () => {
    expectTimes(run([ask(10_000)], { model: { size: '1MB', versions: [{ fails: '100%' }] } }), [null]);
  });

  for (const kind of ['slowAccelerator', 'slowNode'])
    it(`changes the speed of a running batch during a ${kind} fault`, () => {
      const faults = [{ at: '10.5s', for: '1s', [kind]: { nodes: 'lab/gpu', to: '10%' } }];
      expectTimes(run([ask(10_000)], { faults }), [1_100 + 900]);
    });

  it('streams the first token after the prefill', () => {
    const [{ askedUs, firstTokenUs, answer }] = run([ask(10_000, { streamed: '100%' })]).users.requests;
    expect((firstTokenUs! - askedUs) / MS).to.be.within(100, 115);
    expect(answer).to.include({ computedUs: 1_100 * MS, generatedTokens: 101 });
  });

  it('removes a request from the batch at its deadline', () => {
    // After two prefills, the requests share 20 steps. The first then has 80 steps alone.
    expectTimes(run([ask(10_000), ask(10_050, { deadline: '550ms' })]), [200 + 400 + 800, null]);
  });

  it('removes a cancelled request from the batch', () => {
    const world = run([ask(10_000), ask(10_050, { cancelled: '100%', cancelWithin: '2s' })]);
    const sharedMs = world.users.requests[1].cancelAtUs! / MS - 10_210;
    expect(sharedMs).to.be.within(100, 1_900);
    expectTimes(world, [200 + 1_000 + sharedMs / 2, 160 + sharedMs]);
    expect(world.users.requests[1].answer!.generatedTokens).to.be.closeTo(1 + sharedMs / 20, 1);
  });

  it('computes while the node is paused', () => {
    const world = run([ask(10_000)], { faults: [{ at: '10.5s', for: '1s', pause: 'lab/gpu' }] });
    expectTimes(world, [1_100]);
    expect(world.users.requests[0].endedUs / MS).to.be.within(11_500, 11_520);
  });

  it('loses its batch in a crash', () => {
    const faults = [{ at: '10.5s', for: '100ms', crash: 'lab/gpu' }];
    const { requests } = run([ask(10_000, { streamed: '100%' }), ask(17_000)], {
      faults,
      tokens: 1_001,
    }).users;
    expect(requests.map(({ answer }) => answer?.computedUs)).to.deep.equal([undefined, 10_100 * MS]);
  });

  it('continues a running batch from a checkpoint', () => {
    const world = new World(scenarioOf([ask(10_000), ask(10_600, { streamed: '100%' })]));
    world.start();
    world.run(10_900 * MS);
    const checkpoint = world.checkpoint();
    world.run(20_000 * MS);
    const restored = World.restore(checkpoint);
    restored.run(20_000 * MS);
    expectTimes(restored, [1_700, 1_600]);
    expect(restored.digest()).to.equal(world.digest());
  });

  it('ends an answer at the context limit, and rejects a prompt that fills it', () => {
    for (const key of ['contextLimit', 'kvCapacity']) {
      const [cut, rejected] = [111, 100].map(
        (limit) => run([ask(10_000)], { gpu: { [key]: limit } }).users.requests[0],
      );
      expect(cut.answer).to.include({ generatedTokens: 11, computedUs: 200 * MS });
      expect(rejected.refused!.reason!.code).to.equal('prompt-too-long');
    }
  });

  it('decodes more slowly as the context grows', () => {
    const profiles = {
      gpu: { prefill: { 100: '100ms' }, decode: { 1: '10ms' }, decodePer1000Tokens: '100ms' },
    };
    // The 100 steps read 101 to 200 tokens.
    expect(run([ask(10_000)], { profiles }).users.requests[0].answer!.computedUs).to.equal(
      (1_100 + 1_505) * MS,
    );
  });

  it('counts the wait for KV memory as queueing', () => {
    const pair = [ask(10_000), ask(10_600)];
    expectTimes(run(pair, { gpu: { kvCapacity: 402 } }), [1_700, 1_600]);
    const world = run(pair, { gpu: { kvCapacity: 201 } });
    expectTimes(world, [1_100, 1_100]);
    expect(world.users.requests[1].answer!.queuedUs / MS).to.be.closeTo(500, 21);
    const waiting = new World(scenarioOf(pair, { gpu: { kvCapacity: 201 } }));
    waiting.start();
    waiting.run(10_900 * MS);
    expect(readGauges(waiting).queues!.map(([, jobs]) => jobs)).to.deep.equal([1]);
  });

  it('preempts the newest request when the memory runs out, and recomputes its cache', () => {
    const world = run([ask(10_000), ask(10_050, { streamed: '100%' })], { gpu: { kvCapacity: 302 } });
    // After 50 shared steps, the first finishes alone. The second then rereads 151 tokens, and has 49 steps left.
    expectTimes(world, [200 + 1_000 + 500, 150 + 1_000 + 151 + 490]);
    expect(world.users.requests[1].answer).to.include({ queuedUs: 500 * MS, generatedTokens: 101 });
    expect(world.serving.read()[0]).to.include({ promptTokens: 200, outputTokens: 202 });
  });

  for (const gpu of [{}, { profile: undefined }])
    it(`counts tokens as they are generated, even if it then crashes${'profile' in gpu ? ' and has no profile' : ''}`, () => {
      const faults = [{ at: '10.9s', crash: 'lab/gpu' }];
      const world = new World(
        scenarioOf([ask(10_000)], { gpu, faults, model: { reads: 1_000, writes: 100 } }),
      );
      world.start();
      for (const [ms, tokens] of [
        [10_050, 0],
        [10_400, 30],
        [10_700, 60],
        [12_000, 80],
      ]) {
        world.run(ms * MS);
        expect(world.serving.read()[0].outputTokens).to.be.closeTo(tokens, 2);
      }
    });

  /** Requests at 10 s, 20 s, 30 s and 40 s, in conversations of three turns. */
  const chat = ask(10_000, { rate: '6/min', from: '0s', until: '45s', turns: 3 });
  const cachedOf = ({ users }: World) => users.requests.map(({ cachedTokens }) => cachedTokens);

  it('skips the prefill of earlier turns only if it has a prefix cache', () => {
    expectTimes(run([chat]), [1_100, 1_301, 1_502, 1_100]);
    const world = run([chat], { gpu: { prefixCache: 1_000 } });
    expect(cachedOf(world)).to.deep.equal([0, 200, 401, 0]);
    expectTimes(world, [1_100, 1_101, 1_101, 1_100]);
    expect(world.users.byPrompt.size).to.equal(0);
  });

  it("reuses a trace's prefixes and sessions, but never those of another user", () => {
    const rows = [
      { t: 0, who: 'a', chat: 'x', input: 200, hashes: [1, 2] },
      { t: 5, who: 'b', chat: 'y', input: 300, hashes: [1, 2, 3] },
      { t: 9, who: 'a', chat: 'x', input: 300, hashes: [1, 4, 5] },
    ];
    const text = rows.map((row) => JSON.stringify({ ...row, output: 11 })).join('\n');
    const cachedWith = (more: object, fields = {}) => {
      const columns = { time: 't', contextTokens: 'input', generatedTokens: 'output', ...more };
      const traces = [{ text, in: 'lab', model: 'llm', unit: 's', columns, ...fields }];
      return cachedOf(run([], { gpu: { prefixCache: 1_000 }, traces }));
    };
    expect(cachedWith({ prefix: 'hashes' }, { prefixBlock: 100 })).to.deep.equal([0, 200, 100]);
    expect(cachedWith({ prefix: 'hashes', user: 'who' }, { prefixBlock: 100 })).to.deep.equal([0, 0, 100]);
    expect(cachedWith({ session: 'chat' })).to.deep.equal([0, 0, 210]);
  });

  it('loses its prefix cache in a crash', () => {
    const faults = [{ at: '12s', for: '1s', crash: 'lab/gpu' }];
    expect(cachedOf(run([chat], { gpu: { prefixCache: 1_000 }, faults }))).to.deep.equal([0, 0, 401, 0]);
  });

  it('gets a warning if its profile times two models', () => {
    const models = {
      llm: { memory: '1GB', reads: 1, writes: 150 },
      big: { memory: '2GB', reads: 1, writes: 15 },
    };
    expect(listProfileNotes(scenarioOf([], { models }))).to.deep.equal([]);
    const [note] = listProfileNotes(scenarioOf([], { models, gpu: { models: ['llm', 'big'] } }));
    expect(note).to.include('profile gpu gives big and llm the same times');
  });

  it("gets a note if its slots exceed the profile's largest batch", () => {
    expect(listSlotNotes(scenarioOf([], { gpu: { slots: 2 } }))).to.deep.equal([]);
    const notes = listSlotNotes(scenarioOf([], { gpu: { slots: 3, count: 2 } }));
    expect(notes).to.have.length(1);
    expect(notes[0]).to.include('has 3 slots, but profile gpu ends at a batch of 2');
  });

  const withCurve = (decode: unknown) => ({ profiles: { gpu: { prefill: { 1: '1ms' }, decode } } });
  for (const [mistake, changes, message] of [
    ['an unknown profile', { gpu: { profile: 'gpus' } }, 'there is no profile "gpus"'],
    [
      'a profile without compute',
      { gpu: { types: ['index'] } },
      'profile on a node that is not of type compute',
    ],
    [
      'memory but no profile',
      { gpu: { profile: undefined, kvCapacity: 9 } },
      'kvCapacity on a node without a profile',
    ],
    ['power without a unit', { gpu: { power: { idle: 100, busy: '1kW' } } }, '100W'],
    ['less power when busy', { gpu: { power: { idle: '2kW', busy: '1kW' } } }, 'at least the idle power'],
    ['an unknown carbon series', { lab: { carbon: 'grid' } }, 'there is no series "grid"'],
    ['an empty objective', { objective: {} }, 'the objective has no limit'],
    ['falling times', withCurve({ 1: '9ms', 2: '8ms' }), 'no shorter than the time for 1'],
    ['a curve without points', withCurve({}), '1 to 1000 points'],
    ['a batch size of 0', withCurve({ 0: '1ms' }), 'a map from batch sizes to times'],
  ] as const)
    it(`is refused with ${mistake}`, () => {
      expect(() => scenarioOf([], changes)).to.throw(message);
    });
});
