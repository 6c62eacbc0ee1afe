import { expect } from 'chai';
import { simulate } from '../../../../sim/run/simulate.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';

describe('voucher-single-use', () => {
  it('reports a gateway that forgets a withdrawal and a closure', () => {
    const orders = [{ kind: 'refuseMember', atUs: 10e6, nodes: ['france/front'] }] as const;
    const { world, checker } = simulate(tinyScenario({ faults: [], orders }), { untilUs: 15e6 });
    expect(checker.breaches()).to.deep.equal([]);
    for (const { node } of world.machines.filter(({ cluster }) => cluster === 0))
      Object.assign(node.features.ledger!, {
        documents: new Map(),
        names: null,
        records: null,
        reversedNames: null,
      });
    world.run(24e6);
    expect(checker.breaches().map(({ what }) => what)).to.include(
      'france/front redeems a withdrawn voucher, or reopens a closed account',
    );
  });

  it('reports a gateway that forgets a redemption and opens a second account', () => {
    const orders = [{ kind: 'inviteMember', atUs: 10e6, nodes: ['france/front'] }] as const;
    const { world, checker } = simulate(tinyScenario({ faults: [], orders }), { untilUs: 15e6 });
    expect(checker.breaches()).to.deep.equal([]);
    for (const { node } of world.machines.filter(({ cluster }) => cluster === 0)) {
      const ledger = node.features.ledger!;
      expect(ledger.documents.size, 'the invitation and the account').to.equal(2);
      Object.assign(ledger, { documents: new Map(), names: null, records: null });
    }
    world.run(20e6);
    expect(checker.breaches().map(({ what }) => what)).to.include(
      'france/front has a second account from one voucher',
    );
  });
});
