import { expect } from 'chai';
import type { Node } from '../../../../core/node/node-state.ts';
import { withChecks } from '../../../../sim/checks/suspensions.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Watcher } from '../../../../sim/world/world.ts';
import { overflowScenario } from '../../support/overflow-scenario.ts';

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

  it('detects a queue and a quota that are reported as full too early', () => {
    expect(violationsOf((node) => override(node, 'queueLimit', 0))).to.contain('untrue reason queue-full');
    const parameters = { ...overflowScenario().parameters, maxSearches: 2 };
    expect(violationsOf((node) => override(node, 'parameters', parameters))).to.contain(
      'untrue reason too-many-requests',
    );
  });
});
