import { expect } from 'chai';
import { FIND_UNMET } from '../../../../sim/checks/unmet.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';

const MODEL = 'town/small-v1';

/** Publishes version 2 and lets both nodes run it. Then returns what is unmet if one of them is put back on version 1. */
function unmetWithLaggard(proposals: string): string[] {
  const text = `
scenario: approval
duration: 50s
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
models:
  town/small-v1: { memory: 4GB, reads: 16000, writes: 120, size: 1MB, versions: [{}, {}, {}] }
clusters:
  north:
    region: eu
    nodes:
      hub: { types: [gateway, index, compute], count: 1, trust: verified, gpuMemory: 12GB, publishes: [town/small-v1] }
      gpu: { types: [compute], count: 2, trust: verified, gpuMemory: 12GB, follows: [town/small-v1] }
    governance: { ballot: 2s, proposals: [${proposals}] }
rollouts:
  - { at: 5s, model: town/small-v1, version: 2 }
parameters: { trial: 2s, canaryWait: 2s }
`;
  const { world } = simulate(loadScenarioText(text, 'approval.yaml'));
  const [first, second] = [1, 2].map((version) => world.library!.versionOf(MODEL, version).id);
  const [leader, laggard] = world.machines.slice(1).map(({ node }) => node.models!);
  expect(leader.currents.get(MODEL)).to.include({ id: second, isTrial: false });
  laggard.currents.set(MODEL, { ...laggard.currents.get(MODEL)!, id: first });
  laggard.registry.verdicts.set(first, laggard.registry.verdicts.get(second)!);
  return FIND_UNMET['versions-converge'](world, world.machines);
}

describe('the goal versions-converge', () => {
  it('reports a node that lags behind a release that it may run', () => {
    expect(unmetWithLaggard('')).to.deep.equal([`north/gpu-2 runs ${MODEL} in version 1`]);
  }).timeout(30_000);

  it('does not expect nodes to agree on a release that their cluster has not approved', () => {
    expect(unmetWithLaggard(`{ at: 30s, name: only-third, models: { ${MODEL}@3: true } }`)).to.deep.equal([]);
  }).timeout(30_000);
});
