import { expect } from 'chai';
import { PASSED } from '../../../../core/governance/documents/documents.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { decisionsOf } from '../../../../sim/invariants/governance/decision-logs.ts';
import { load } from '../../support/scenario-text.ts';

/** Three regions whose operators have a council, and decide quickly. */
const SCENARIO = `
scenario: federated
duration: 60s
regions:
  eu/fr: { label: France, latitude: 49, longitude: 2 }
  americas/br: { label: Brazil, latitude: -15, longitude: -47 }
  asia/jp: { label: Japan, latitude: 35, longitude: 139 }
roundTrips: { eu/fr: { americas/br: 200ms, asia/jp: 230ms }, americas/br: { asia/jp: 280ms } }
clusters:
  france: { region: eu/fr, operators: { count: 4 }, nodes: { node: { types: [gateway, index, bridge], count: 4 } } }
  brazil: { region: americas/br, operators: { count: 3 }, nodes: { node: { types: [gateway, index, bridge], count: 3 } } }
  japan: { region: asia/jp, operators: { count: 3 }, nodes: { node: { types: [gateway, index, bridge], count: 3 } } }
peerings: full-mesh
governance:
  ballot: 6s
  regions: { eu: { proposals: [{ at: 24s, elect: [4] }, { at: 42s, recall: 1 }] } }
  council: {}
`;

describe('operators of several clusters', () => {
  it('R8.2-9: elect and recall a council member', () => {
    const { world } = simulate(load(SCENARIO));
    const japan = world.machines.at(-1)!;
    const [eu, council] = ['region eu', 'council'].map(
      (name) =>
        decisionsOf(
          japan,
          world.scopes.find((one) => one.name === name),
        )!.archive.chain,
    );
    expect([...eu.outcomes.values()]).to.deep.equal([PASSED, PASSED]);
    const fourth = world.identities.find('operator 4 of france')!;
    const taken = council.effects.filter(({ change }) => change.name.startsWith('eu.1@'));
    expect(taken.map(({ change }) => change.subject === fourth)).to.deep.equal([true, false]);
    expect(council.rules.seats).to.have.length(8);
  }).timeout(20_000);
});
