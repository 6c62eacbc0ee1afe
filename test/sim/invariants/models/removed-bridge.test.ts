import { expect } from 'chai';
import { isWithinReach } from '../../../../sim/checks/unmet.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';

/** Returns true if the recovery conditions expect `west` to get the model that `north` publishes. */
function isExpectedInWest(proposals: string): boolean {
  const text = `
scenario: removed-bridge
duration: 20s
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
models:
  town/small-v1: { memory: 4GB, reads: 16000, writes: 120, size: 1MB, versions: [{}] }
clusters:
  north:
    region: eu
    exports: all
    nodes:
      hub: { types: [gateway, index, bridge, compute], count: 1, trust: verified, gpuMemory: 12GB, publishes: [town/small-v1] }
  west:
    region: eu
    exports: all
    nodes:
      hub: { types: [gateway, index], count: 3, trust: verified }
      bridge: { types: [bridge, compute], count: 1, trust: verified, gpuMemory: 12GB, follows: [town/small-v1] }
    governance: { ballot: 2s, proposals: [${proposals}] }
peerings:
  - { between: [north, west] }
`;
  const { world } = simulate(loadScenarioText(text, 'removed-bridge.yaml'));
  return isWithinReach(world, 1, world.library!.versionOf('town/small-v1', 1).id);
}

describe('the recovery conditions for models', () => {
  it('expect a cluster to get a version through its bridge', () => {
    expect(isExpectedInWest('')).to.equal(true);
  }).timeout(30_000);

  it('count a removed bridge neither as a holder nor as a path to a partner', () => {
    expect(isExpectedInWest('{ at: 10s, name: removal, nodes: { west/bridge-1: false } }')).to.equal(false);
  }).timeout(30_000);
});
