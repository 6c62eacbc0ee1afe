import { expect } from 'chai';
import { compareModes, loadAgreementScenario, MODES, runWorld } from '../../../bench/agreement.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { OK } from '../../../core/schema/outcomes.ts';
import { FAST_GUARANTEES, listObstacles, withFastMode } from '../../../sim/base/fast-mode.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { World } from '../../../sim/world/world.ts';
import { itLong } from '../../support/long.ts';
import { useFolders } from '../extensions/support.ts';

/** Five minutes in which one server streams an answer of about 100 s every 20 s. */
function longStreams(more = ''): ResolvedScenario {
  const rows = Array.from({ length: 11 }, (_, i) => `${20 * i},500,2200`);
  const text = `
scenario: long-streams
duration: 5min
parameters: { piece: 100ms }
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]
clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, a100: 1 } }
traces:
  - { text: "time,input_tokens,output_tokens\\n${rows.join('\\n')}", model: meta/llama-2-70b, streamed: 100% }
${more}`;
  return loadScenarioText(text, 'long-streams.yaml');
}

describe('fast mode', function () {
  this.timeout(120_000);
  const { define } = useFolders();

  it('completes long streams at the same times from a fraction of the events', () => {
    const [full, fast] = [false, true].map((isFast) => runWorld(withFastMode(longStreams(), isFast)));
    const answered = full.users.requests.filter(({ code }) => code === OK);
    expect(answered.length).to.be.above(7);
    for (const { index, endedUs, firstTokenUs } of answered) {
      expect(fast.users.requests[index]).to.include({ code: OK, sends: 1 });
      expect(fast.users.requests[index].endedUs).to.be.closeTo(endedUs, 100_000);
      expect(fast.users.requests[index].firstTokenUs).to.be.closeTo(firstTokenUs!, 50_000);
    }
    expect(fast.events).to.be.below(full.events / 5);
  });

  for (const node of ['a100-1', 'gateway-1'])
    it(`detects a frozen ${node} as quickly as the full simulation`, () => {
      for (const at of [140, 149]) {
        const scenario = longStreams(`faults: [{ at: ${at}s, for: 45s, pause: fr/${node} }]`);
        const [full, fast] = [false, true].map((isFast) =>
          runWorld(withFastMode(scenario, isFast)).users.requests.filter(({ code }) => code > OK),
        );
        expect(full.length).to.be.above(2);
        expect(fast.map(({ index, code }) => [index, code])).to.deep.equal(
          full.map(({ index, code }) => [index, code]),
        );
        fast.forEach(({ endedUs }, i) => expect(endedUs).to.be.closeTo(full[i].endedUs, SECOND_US));
      }
    });

  it('keeps every message if a timeout can occur at any time', () => {
    const scenario = longStreams('network: { loss: 1% }');
    expect(listObstacles(scenario)).to.deep.equal(['background message loss']);
    expect(runWorld(withFastMode(scenario)).tally.sent).to.deep.equal(runWorld(scenario).tally.sent);
  });

  it('gives the same digest after a checkpoint and with determinism checks', () => {
    const scenario = withFastMode(longStreams('faults: [{ at: 150s, for: 10s, crash: fr/a100-1 }]'));
    const world = new World(scenario);
    world.start();
    world.run(95 * SECOND_US);
    const copy = World.restore(world.checkpoint());
    for (const one of [world, copy]) one.run(scenario.durationUs);
    expect(copy.digest()).to.equal(world.digest());
    expect(simulate(scenario, { isChecking: true }).world.digest()).to.equal(world.digest());
  });

  it('checks only the cheap guarantees, and says so in the summary', () => {
    const { invariants, fast } = simulate(longStreams(), { fast: true }).summary();
    expect(invariants).to.have.all.keys(FAST_GUARANTEES);
    expect(invariants['regions-honoured'].checked).to.be.above(0);
    expect(fast!.omits.join()).to.match(/stream pieces.*invariants except/);
    expect(() => simulate(longStreams(), { fast: true, checks: 'all' })).to.throw(/skips most checks/);
  });

  it('finds no fault in a run that ends during a healthy stream, as the full simulation does', () => {
    for (const fast of [false, true]) {
      const simulation = simulate(longStreams(), { fast });
      expect(simulation.summary().requests.open).to.be.above(0);
      expect(simulation.verdictOfChecks().verdict).to.equal('pass');
    }
  });

  it('agrees with the full simulation while a peered cluster scales to zero and back', async () => {
    const extensions = await define(
      'scalingPolicies: { x: { scale: (_, { time }) => (time % 90 < 50 ? 2 : 0) } }',
    );
    const text = `
scenario: scaled
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, bridge: 1 } }
  de: { region: eu/de, exports: all, nodes: { index: 1, bridge: 1, helper: 2 }, scaling: { policy: x, startup: 5s } }
peerings: full-mesh
users:
  - { in: fr, people: 9, rate: 1/s, streamed: 100%, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }] }`;
    expectAgreement(loadScenarioText(text, 'scaled.yaml', { extensions }), [MODES.fast]);
  });

  it('agrees with the full simulation at a steady load, as coarse pieces do', () => {
    expectAgreement(
      { ...loadAgreementScenario('steady'), durationUs: 120 * SECOND_US },
      Object.values(MODES),
    );
  });

  itLong('agrees with the full simulation despite pauses', () => {
    expectAgreement(loadAgreementScenario('pauses'), [MODES.fast]);
  });

  itLong('agrees with the full simulation despite loss', function () {
    this.timeout(900_000);
    // The first token's p95 differs by 10% or more in some seeds, so eight seeds give too wide an interval.
    expectAgreement(loadAgreementScenario('loss'), [MODES.fast], 24);
  });
});

function expectAgreement(...args: Parameters<typeof compareModes>): void {
  for (const { differences, eventShare } of compareModes(...args)) {
    expect(differences.filter(({ agrees }) => !agrees)).to.deep.equal([]);
    expect(eventShare).to.be.below(0.85);
  }
}
