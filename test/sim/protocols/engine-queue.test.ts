import { expect } from 'chai';
import { wouldMissDeadline } from '../../../core/inference/queue-limits.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { World } from '../../../sim/world/world.ts';

const overload = (streamed: number) =>
  loadScenarioText(
    `
scenario: engine-queue
duration: 3min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]
parameters: { piece: 5s }
clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, h100: { count: 1, kvCapacity: 20000 } } }
users:
  - { in: fr, people: 50, rate: 3/s, streamed: ${streamed}%, demand: azure-conversation-2023, asks: [{ model: meta/llama-2-70b }] }`,
    'engine-queue.yaml',
  );

describe('a node with free slots whose engine is out of KV memory', () => {
  for (const streamed of [0, 100])
    it(`refuses requests without violating a check, with ${streamed} % streamed`, () => {
      const { verdict, reasons, requests } = simulate(overload(streamed)).summary();
      expect(verdict, reasons[0]).to.equal('pass');
      expect(requests.errors['OVERLOADED']).to.be.above(50);
    });

  it('accepts a request once its newest job has begun to stream, or from a light member', () => {
    const world = new World(overload(0));
    world.start();
    world.run(120_000_000);
    const { node } = world.machines.find(({ spec }) => spec.compute !== null)!;
    const newest = node.compute!.jobs.at(-1)!;
    const want = { ...newest.want, timeLeftUs: 5_000_000 };
    expect(wouldMissDeadline(node, node.compute!, want, newest)).to.equal(true);
    newest.pieces = [];
    expect(wouldMissDeadline(node, node.compute!, want, newest)).to.equal(false);

    // A member without a job is not refused for one other member's flood.
    newest.pieces = null;
    for (const job of node.compute!.jobs) job.origin = newest.origin;
    expect(wouldMissDeadline(node, node.compute!, want, newest)).to.equal(true);
    expect(wouldMissDeadline(node, node.compute!, want, { ...newest, origin: node.self })).to.equal(false);
  });
});
