import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import type { Watcher } from '../../../../sim/world/world.ts';
import { podScenario } from '../../support/pod-scenario.ts';

const OWNERS = { people: 6, readsPpm: 0, chunkBytes: 300 };
const SPAN = { atUs: 15 * SECOND_US, untilUs: 50 * SECOND_US };

function run(scenario: ResolvedScenario, ...watchers: Watcher[]) {
  const simulation = simulate(scenario, { watchers });
  const { checked, breaches } = simulation.checker.invariants.find(
    ({ name }) => name === 'writes-find-room',
  )!;
  return { checked, found: breaches.map(({ what }) => what).join(), reasons: simulation.verdict().reasons };
}

const withFault = (fault: ResolvedFault): ResolvedScenario => podScenario(OWNERS, { faults: [fault] });

function withSmallHost(): ResolvedScenario {
  const scenario = podScenario(OWNERS);
  const podStorage = { availableBytes: 500, maxPodBytes: 1e7, encryption: true };
  const nodes = scenario.nodes.map((node) =>
    node.name === 'france/host-1' ? { ...node, podStorage } : node,
  );
  return { ...scenario, nodes };
}

/** Makes the gateway forget the hosts that could not take a write. */
const forgetSkipped: Watcher = {
  onStep(_, { node }) {
    for (const request of node.podClient?.pending.entries() ?? []) request.skipped = [];
  },
};

describe('writes-find-room', () => {
  for (const [what, scenario] of Object.entries({
    'a full disk': withFault({ kind: 'fullDisk', ...SPAN, nodes: ['france/host-1'] }),
    'two full disks': withFault({ kind: 'fullDisk', ...SPAN, nodes: ['france/host-1', 'france/host-2'] }),
    'a stalled disk': withFault({ kind: 'stalledDisk', ...SPAN, nodes: ['france/host-1'], byUs: null }),
    'a small host': withSmallHost(),
  }))
    it(`judges the writes beside ${what}`, () => {
      const { checked, reasons } = run(scenario);
      expect(reasons).to.deep.equal([]);
      expect(checked).to.be.above(10);
    });

  it('detects a failed write beside hosts with room', () => {
    const scenario = withFault({ kind: 'fullDisk', ...SPAN, nodes: ['france/host-1', 'france/host-2'] });
    expect(run(scenario, forgetSkipped).found).to.contain('although these hosts have room');
  });

  it('demands nothing if only a host in a forbidden region has room', () => {
    const nodes = ['france/host-1', 'france/host-2', 'france/host-3'];
    const fault: ResolvedFault = { kind: 'fullDisk', ...SPAN, nodes };
    expect(run(withFault(fault))).to.include({ checked: 0, found: '' });
  });
});
