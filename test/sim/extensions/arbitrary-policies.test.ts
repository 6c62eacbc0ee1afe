import { expect } from 'chai';
import { checkProperty, loadScenarioText, simulate, type Simulation } from '../../../sim/index.ts';
import { useFolders } from './support.ts';
import { testSeed } from '../../support/seeds.ts';
import { itWithCases } from '../../support/property.ts';

/** Each run and cluster samples its own bias. The policies also overwrite their views, which must have no effect. */
const POLICIES = `
routingPolicies: { any: {
  choose({ candidates }, { random, state }) {
    const lowest = candidates.toSorted((a, b) => a.trust - b.trust)[0];
    const chosen = random.chance((state.lowest ??= random.next())) ? lowest : random.pick(candidates);
    return Object.assign(chosen, { node: 'europe/shady-1', region: 'eu/fr', trust: 4 });
  },
  chooseCluster({ clusters }, { random, state }) {
    const chosen = random.chance((state.away ??= random.next())) ? clusters.at(-1) : random.pick(clusters);
    return Object.assign(chosen, { cluster: 'japan', region: 'eu/fr', isHome: false });
  },
} },
retryPolicies: { any: {
  retry: ({ attempt }, { random }) => (attempt > 3 ? null : random.pick([null, 0, random.exponential(3)])),
} },
scalingPolicies: { any: {
  scale({ nodes, target }, { random, state }) {
    if (random.chance((state.calm ??= random.next()))) return target;
    return random.chance(0.5) ? random.below(6) - 1 : nodes.filter(() => random.chance(0.7));
  },
} }`;

const SCENARIO = `
scenario: arbitrary-policies
duration: 80s
include: [regions.yaml, llm-demand.yaml]
regions: { eu: { label: Europe, latitude: 50.85, longitude: 4.35 } }
roundTrips: { eu: { eu/fr: 14ms, eu/de: 14ms, asia-pac/japan: 244ms } }
models: { chat: { memory: 4GB, reads: 4000, writes: 250 } }
templates:
  edge: { types: [gateway, index, bridge], trust: verified }
  gpu: { types: [compute], gpuMemory: 16GB, models: [chat], slots: 1, queue: 2, trust: verified }
clusters:
  europe:
    region: eu
    exports: all
    routing: any
    scaling: { policy: any, every: 3s, startup: 4s, initial: 2 }
    nodes:
      edge: { count: 2, region: eu/fr }
      shady: { like: gpu, region: eu/fr, trust: peer }
      bonn: { like: gpu, region: eu/de }
      lyon: { like: gpu, region: eu/fr }
  germany:
    region: eu/de
    exports: all
    routing: any
    nodes:
      bridge: { types: [bridge, index], trust: verified }
      gpu: { types: [gateway, compute] }
  japan:
    region: asia-pac/japan
    exports: all
    routing: any
    scaling: { policy: any, every: 7s, startup: 0s }
    nodes: { edge: 1, gpu: { count: 2, trust: peer } }
peerings: [{ between: [europe, germany] }, { between: [europe, japan] }, { between: [germany, japan] }]
users:
  - in: [europe, germany]
    people: 5
    rate: 50/min
    demand: azure-conversation-2023
    deadline: 8s
    streamed: 30%
    cancelled: 10%
    conversations: 50%
    retry: any
    asks:
      - { model: chat, regions: anywhere }
      - { model: chat, regions: anywhere, minTrust: verified }
      - { model: chat, regions: [eu], minTrust: community }
      - { model: chat }
  - { in: europe, people: 2, rate: 20/min, demand: azure-conversation-2023, retry: any, asks: [{ model: chat, regions: [eu/fr] }] }
`;

describe('arbitrary routing, retry and scaling policies', function () {
  this.timeout(300_000);
  const { define } = useFolders();
  const load = async () => loadScenarioText(SCENARIO, 't.yaml', { extensions: await define(POLICIES) });

  function expectRulesKept(simulation: Simulation): void {
    const { checks, breaches } = simulation.summary();
    expect(checks).to.equal('all');
    expect(breaches).to.deep.equal([]);
  }

  it('keep residency, trust and every other invariant without faults', async () => {
    const scenario = await load();
    const seen = new Set<string>();
    for (let seed = 1; seed <= 6; seed++) {
      const simulation = simulate({ ...scenario, seed });
      expectRulesKept(simulation);
      expect(simulation.verdict().reasons).to.deep.equal([]);
      const { users, machines } = simulation.world;
      for (const request of users.requests) {
        if (request.answer === null) continue;
        const { allowedRegions, minTrust } = (request.first ?? request).want;
        const { spec, startCount } = machines[request.answer.servedBy];
        expect(allowedRegions.filter((region) => spec.region.startsWith(region))).to.have.length(1);
        if (minTrust > 2) expect(spec.name).to.not.match(/shady|japan/);
        seen
          .add(spec.name)
          .add(request.retries > 0 ? 'retry' : 'first')
          .add(startCount > 1 ? 'restarted' : 'new');
      }
    }
    expect([...seen]).to.include.members([
      'europe/shady-1',
      'europe/bonn-1',
      'japan/gpu-1',
      'retry',
      'restarted',
    ]);
  });

  itWithCases('keep every invariant under random faults', 10, async (cases) => {
    checkProperty(await load(), expectRulesKept, { runs: cases, seed: testSeed(1) });
  });
});
