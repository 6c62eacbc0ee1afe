import { expect } from 'chai';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { LedgerReplicationCheck } from '../../../../sim/invariants/economy/ledger/replication.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';

/** France removes one of its two bridges and readmits it. The other bridge records crossings meanwhile. */
const SCENARIO = `
scenario: readmitted-bridge
duration: 90s
boards: true
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france:
    region: eu/fr
    nodes: { gateway: 1, index: 1, bridge: 2 }
    governance:
      ballot: 2s
      tracks: { membership: { timelock: 2s } }
      proposals:
        - { at: 10s, name: out, track: membership, nodes: { france/bridge-2: false } }
        - { at: 45s, name: back, track: membership, nodes: { france/bridge-2: true } }
  germany:
    region: eu/de
    exports: all
    nodes: { index: 1, bridge: 1, helper: 1 }
peerings: [{ between: [france, germany], price: 0.01EUR }]
users:
  - in: france
    people: 3
    rate: 1/s
    until: 20s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]
`;

describe('usage-replication for border crossings', () => {
  it('excuses those from while the other bridge was removed, and detects a later one that is not sent', () => {
    const simulation = new Simulation(loadScenarioText(SCENARIO, 'readmitted-bridge.yaml'));
    const { world } = simulation;
    const [staying, readmitted] = world.machines.filter(
      ({ cluster, node }) => cluster === 0 && node.bridge !== null,
    );
    const check = new LedgerReplicationCheck(new Lineage());
    let wasBehind = false;
    const countAt = ({ node }: typeof staying): number =>
      [...(node.features.settlement?.accounts.values() ?? [])]
        .flatMap(({ batches }) => [...batches.values()])
        .flat().length;
    while (!simulation.isDone) {
      simulation.advance();
      check.onTick(world);
      wasBehind ||=
        world.nowUs > 45e6 && world.operators.isMember(readmitted) && countAt(readmitted) < countAt(staying);
    }
    expect(wasBehind, 'the readmitted bridge lacked crossings').to.equal(true);
    expect(check.breaches).to.deep.equal([]);
    expect(countAt(readmitted), 'anti-entropy has repaired them').to.equal(countAt(staying));

    const [{ batches, growing }] = staying.node.features.settlement!.accounts.values();
    const entries = batches.get(growing)!;
    batches.set(growing, [...entries, { ...entries[0], id: 'unsent' }]);
    check.onTick(world);
    expect(check.breaches.map(({ what }) => what)).to.deep.equal([
      'france/bridge-1 does not replicate 1 border crossings to france/bridge-2',
    ]);
  });
});
