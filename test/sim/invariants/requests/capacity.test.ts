import { expect } from 'chai';
import type { Node } from '../../../../core/node/node-state.ts';
import { withChecks } from '../../../../sim/checks/suspensions.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Watcher } from '../../../../sim/world/world.ts';
import { loadWithBundled, overflowScenario } from '../../support/overflow-scenario.ts';

/** Runs a scenario, corrupts each node after each of its steps, and returns the violations. */
function violationsOf(corrupt: (node: Node) => void, scenario = overflowScenario()): string {
  const watchers: Watcher[] = [{ onStep: (_, { node }) => corrupt(node) }];
  const { checker } = simulate(withChecks(scenario, 'guarantees'), { untilUs: 20e6, watchers });
  const { checked, breaches } = checker.invariants.find(({ name }) => name === 'capacity-used')!;
  expect(checked).to.be.above(0);
  return breaches.map(({ what }) => what).join('\n');
}

function override(node: Node, key: 'queueLimit' | 'parameters', value: unknown): void {
  if (node.config[key] !== value)
    node.config = Object.create(node.config, { [key]: { value } }) as Node['config'];
}

describe('capacity-used', () => {
  it('accepts refusals for full queues and quotas', () => {
    for (const options of [{ remote: 0 }, { parameters: 'maxSearches: 2' }])
      expect(violationsOf(() => {}, overflowScenario(options))).to.equal('');
  });

  it('detects a gateway that believes that it has asked its bridge', () => {
    const skipBridges = ({ gateway, config }: Node): void => {
      for (const search of gateway?.searcher.searches.entries() ?? [])
        search.crossed = config.record!.bridges.map(({ peer }) => peer);
    };
    expect(violationsOf(skipBridges)).to.contain('although big/helper-1 has room');
  });

  it('detects a gateway that sheds requests because requests for other regions found no room', () => {
    const scenario = loadWithBundled(`
duration: 40s
clusters: { small: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: { count: 1, queue: 1 } } } }
economy: { lifeline: 0 }
parameters: { lifelineRequests: 0 }
users:
  - { in: small, people: 1, rate: 5/s, from: 2s, until: 20s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1, weight: 4 }, { model: lifeos/memory-retriever-v1, regions: [eu] }] }
`);
    const widen = ({ gateway }: Node): void => {
      for (const entry of gateway?.full ?? []) entry.what = entry.what.replace('eu/fr', 'eu');
    };
    expect(violationsOf(() => {}, scenario)).to.equal('');
    expect(violationsOf(widen, scenario)).to.contain('untrue reason load-shed');
  });

  it('detects a node that overestimates the wait in its queue', () => {
    const scenario = loadWithBundled(`
duration: 40s
clusters: { small: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: { count: 1, slots: 4, queue: 99 } } } }
users:
  - { in: small, people: 4, rate: 8/s, from: 2s, until: 20s, deadline: 20s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }
`);
    const exaggerate = ({ compute }: Node): void => {
      for (const times of compute?.times ?? []) times.paceNs = 1_000_000;
    };
    expect(violationsOf(() => {}, scenario)).to.equal('');
    expect(violationsOf(exaggerate, scenario)).to.contain('untrue reason queue-too-slow');
  });

  it('detects a queue and a quota that are reported as full too early', () => {
    expect(violationsOf((node) => override(node, 'queueLimit', 0))).to.contain('untrue reason queue-full');
    const parameters = { ...overflowScenario().parameters, maxSearches: 2 };
    expect(violationsOf((node) => override(node, 'parameters', parameters))).to.contain(
      'untrue reason too-many-requests',
    );
  });
});
