import { expect } from 'chai';
import { simulate } from '../../../../sim/run/simulate.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';

describe('audits-honoured', () => {
  it('reports a node that counts an audit that no auditor signed, or ignores an attestation', () => {
    const order = {
      kind: 'verify',
      atUs: 10e6,
      nodes: ['france/front'],
      auditor: null,
      uptimePpm: 0,
      forUs: 60e6,
    } as const;
    const scenario = tinyScenario({ faults: [], orders: [order] });
    const nodes = scenario.nodes.map((node) => ({ ...node, attestedTrust: 3 }));
    const { world, checker } = simulate({ ...scenario, nodes }, { untilUs: 15e6 });
    expect(checker.breaches()).to.deep.equal([]);
    const { node } = world.machines[0]!;
    const audit = {
      ...{ auditor: 1, subject: node.self, report: 'r', disclosure: 'd', promisedPpm: 1e6 },
      ...{ fromWallUs: 0, untilWallUs: Infinity, signature: '' },
    };
    for (const audits of [[audit], []]) {
      node.config = { ...node.config, ruled: new Map([[node.self, { ceiling: 4, grant: null, audits }]]) };
      checker.onTick(world);
    }
    expect(checker.breaches().map(({ what }) => what)).to.include.members([
      'france/front wrongly treats france/front as audited',
      'france/front wrongly treats france/front as not verified',
    ]);
  });
});
