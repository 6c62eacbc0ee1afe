import { expect } from 'chai';
import { FOUND, STORE } from '../../../../core/schema/kinds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { writtenBy } from '../../../../sim/invariants/support/written-records.ts';
import { AuditCheck } from '../../../../sim/invariants/trust/audits.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';

/** Returns a run in which an operator has attested one of the community nodes as verified. */
function attestFront() {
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
  return { world, checker };
}

describe('audits', () => {
  it('audits-honoured reports an index node that ignores an attestation, outlasts it or stores a false audit', () => {
    const { world } = attestFront();
    const invariant = new AuditCheck(new Lineage());
    const offer = (trust: number): number => {
      invariant.onSent(world, envelopeOf(FOUND, 0, 0, { candidates: [{ peer: 0, trust }] }));
      return invariant.violated;
    };
    expect([offer(4), offer(3)]).to.deep.equal([0, 1]);
    world.nowUs += 60e6;
    expect([offer(3), offer(4)]).to.deep.equal([1, 2]);
    const [stored] = writtenBy(world.machines[0]!)!.rulings.values();
    Object.assign(stored!.ruling!, { audit: { report: 'r', disclosure: 'd', promisedPpm: 1e6 } });
    invariant.onSent(world, envelopeOf(STORE, 0, 0, { writes: [{ key: 'rulings/audit/a', record: null }] }));
    expect(invariant.breaches[2]!.what).to.match(/stores an audit that no accredited third party has signed/);
  });
});
