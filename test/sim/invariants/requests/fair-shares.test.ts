import { expect } from 'chai';
import fc from 'fast-check';
import type { Node } from '../../../../core/node/node-state.ts';
import { CANCELLED, OK } from '../../../../core/schema/outcomes.ts';
import { withChecks } from '../../../../sim/checks/suspensions.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { loadWithBundled } from '../../support/overflow-scenario.ts';
import { testSeed } from '../../../support/seeds.ts';

const ASKS =
  'demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1, regions: anywhere }]';
const HUB = 'hub: { types: [gateway, index, bridge], trust: verified }';
const clusterWith = (helper: string): string =>
  `clusters: { home: { region: eu/fr, nodes: { ${HUB}, helper: { ${helper} } } } }`;
const ABROAD = `clusters:
  home: { region: eu/fr, nodes: { ${HUB} } }
  away: { region: eu/de, exports: all, nodes: { ${HUB}, helper: { slots: 4, queue: 4 } } }`;
const SHORT_QUEUE = clusterWith('slots: 4, queue: 4');

const BOTTLENECKS = {
  'a short queue': SHORT_QUEUE,
  'a queue that only deadlines limit': clusterWith('slots: 4, queue: 500'),
  'a gateway that sheds load': `${SHORT_QUEUE}\neconomy: { lifeline: 0 }\nparameters: { lifelineRequests: 0 }`,
  "a gateway's table": `${clusterWith('slots: 4, queue: 500')}\nparameters: { maxSearches: 24 }`,
  'the queue of another cluster': `${ABROAD}\npeerings: full-mesh`,
  "a peering's limit": `${ABROAD}\npeerings: [{ between: [home, away], inFlight: 4 }]`,
};

function flood(setup: string, seed = 1, lightHabits = ''): ResolvedScenario {
  return loadWithBundled(`
seed: ${seed}
duration: 70s
${setup}
users:
  - { in: home, people: 1, think: 1s, from: 20s, until: 40s, deadline: 20s, ${lightHabits} ${ASKS} }
  - { in: home, people: 1, rate: 7/s, from: 10s, until: 40s, deadline: 20s, ${ASKS} }
`);
}

function expectFair(scenario: ResolvedScenario): void {
  const run = simulate(scenario);
  const light = run.world.users.requests.filter(({ workload }) => workload === 0);
  const heavy = run.world.users.requests.filter(({ workload }) => workload === 1);
  expect([...new Set(light.map(({ code }) => code))]).to.deep.equal([OK]);
  expect(heavy.filter(({ code }) => code !== OK).length).to.be.above(heavy.length / 4);
  // No slot becomes free while the light request waits. The margins cover the network.
  for (const { askedUs, endedUs, answer } of light) {
    const startedUs = endedUs - answer!.computedUs;
    const passed = heavy.filter(
      (one) => one.code === OK && one.endedUs > askedUs + 100e3 && one.endedUs < startedUs - 100e3,
    );
    expect(passed).to.have.length(0);
  }
  expect(run.checker.invariants.flatMap(({ breaches }) => breaches)).to.deep.equal([]);
}

describe('beside a flood', () => {
  for (const [name, setup] of Object.entries(BOTTLENECKS))
    it(`a light user gets the next free slot despite ${name}`, () => expectFair(flood(setup)));

  it('R2-13: a light user gets the next free slot, whatever the slots and the queue', () => {
    const sizes = [fc.integer({ min: 1, max: 4 }), fc.integer({ min: 1, max: 30 }), fc.nat(999)] as const;
    const property = fc.property(...sizes, (slots, queue, seed) =>
      expectFair(flood(clusterWith(`slots: ${slots}, queue: ${queue}`), seed)),
    );
    fc.assert(property, { seed: testSeed(85), numRuns: 6, examples: [[1, 1, 1]], endOnFailure: true });
  });

  it('a request that waits for a place in a peering can be cancelled without a violation', () => {
    const scenario = flood(
      BOTTLENECKS["a peering's limit"],
      1,
      'streamed: 100%, cancelled: 100%, cancelWithin: 200ms,',
    );
    const { world, checker } = simulate(scenario, { untilUs: 40e6 });
    expect(world.users.requests.map(({ code }) => code)).to.include(CANCELLED);
    expect(checker.breaches()).to.deep.equal([]);
  });

  it('a refusal for overload does not claim that no node is reachable', () => {
    const { requests } = simulate(flood(SHORT_QUEUE), { untilUs: 20e6 }).world.users;
    const details = requests.flatMap(({ refused }) => refused?.detail ?? []);
    expect(details.length).to.be.above(0);
    expect(details.join()).not.to.contain('reachable');
  });
});

describe('shares-fair', () => {
  function violationsOf(setup: string, corrupt: (node: Node) => void): string {
    const { checker } = simulate(withChecks(flood(setup), 'guarantees'), {
      untilUs: 40e6,
      watchers: [{ onStep: (_, { node }) => corrupt(node) }],
    });
    const { breaches } = checker.invariants.find(({ name }) => name === 'shares-fair')!;
    return breaches.map(({ what }) => what).join('\n');
  }

  it('detects a single slot that stays with one member', () => {
    const postponeLight = ({ compute }: Node): void => {
      for (const job of compute?.jobs ?? []) job.priority = job.origin === compute!.jobs[0].origin ? null : 2;
    };
    expect(violationsOf(clusterWith('slots: 1, queue: 500'), postponeLight)).to.contain('gets no turn');
  });

  it('detects a node that keeps a heavy backlog', () => {
    const protectAll = ({ compute }: Node): void => {
      for (const job of compute?.jobs ?? []) job.priority = 0;
    };
    expect(violationsOf(SHORT_QUEUE, protectAll)).to.contain('sheds it before a heavier backlog');
  });

  it('detects a bridge that leaves a peering to one member', () => {
    const protectAll = ({ bridge }: Node): void => {
      for (const search of bridge?.inward.searches.entries() ?? []) search.priority = 0;
    };
    expect(violationsOf(BOTTLENECKS["a peering's limit"], protectAll)).to.contain('a whole peering');
  });
});
