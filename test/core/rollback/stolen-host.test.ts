import { expect } from 'chai';
import fc from 'fast-check';
import { ROLLBACK_REPORT } from '../../../core/rollback/messages.ts';
import { EXPERIMENTAL, VERIFIED } from '../../../core/trust/attestation.ts';
import { isRemoved } from '../../../core/trust/genesis.ts';
import { itProperty } from '../../support/property.ts';
import { envelopeOf } from '../../support/rig.ts';
import { change } from '../governance/assembly.ts';
import { LosingAssembly } from '../governance/log/lost-validators.ts';
import { signRuling, submit } from '../rulings/attestors.ts';
import { resubmit, stateOf } from './restores.ts';

const HONEST = ['n1', 'n2', 'n3', 's2'];
const THIEF = 's1';

/** `n1` is the gateway, `n2` and `n3` are compute nodes, and the others are index nodes. */
class RobbedAssembly extends LosingAssembly {
  constructor() {
    super(3);
  }

  reportRollback(to: string): void {
    const { rig, wallUs } = this;
    const voided = { grantsWallUs: wallUs, keysWallUs: wallUs };
    const rollback = { wallUs, voided, firstTerm: 0, resubmitted: [], waived: [], isOpen: false };
    const report = {
      markWallUs: null,
      firstTerm: 0,
      rollback,
      ledgerSum: 0,
      logLength: 0,
      wantsReply: false,
    };
    rig.deliver(envelopeOf(ROLLBACK_REPORT, rig.peer(THIEF), rig.peer(to), report));
    this.advance(1);
  }

  setLevel(level: number): string | null {
    return submit(this.rig, 'n1', signRuling(this.rig, THIEF, level));
  }

  get closed(): string[] {
    return HONEST.filter((name) => stateOf(this.rig, name) === 'closed');
  }
}

describe('a stolen key host that reports rollbacks', () => {
  it('can be revoked in the cluster that it has closed, but not promoted', () => {
    const assembly = new RobbedAssembly();
    assembly.reportRollback('n1');
    expect(assembly.closed).to.include('n1');
    expect(assembly.setLevel(VERIFIED)).to.equal(null);
    expect(assembly.setLevel(EXPERIMENTAL)).to.equal('');
  });

  it('cannot keep a validator closed by telling only that node', () => {
    const assembly = new RobbedAssembly();
    assembly.reportRollback('n2');
    assembly.advance(5);
    expect(assembly.closed).to.deep.equal([]);
  });

  const targets = fc.array(fc.constantFrom(...HONEST), { minLength: 1, maxLength: 4 });
  itProperty(
    'R6.1-14: cannot prevent the vote on its removal once it is revoked',
    fc.record({ before: targets, after: targets }),
    ({ before, after }) => {
      const assembly = new RobbedAssembly();
      const { rig } = assembly;
      for (const name of before) assembly.reportRollback(name);
      expect(assembly.setLevel(EXPERIMENTAL)).to.equal('');
      assembly.advance(5);
      const wasClosed = assembly.closed.includes('n1');
      if (wasClosed) for (const number of [1, 2, 3]) resubmit(rig, 'n1', `operator ${number} of home`);
      const { voidedWallUs } = rig.node('n1').config;

      for (const name of after) assembly.reportRollback(name);
      expect(assembly.closed).to.deep.equal([]);
      expect(rig.node('n1').config.voidedWallUs).to.equal(voidedWallUs);
      assembly.decide('n1', 'emergency', change('node', { subject: rig.peer(THIEF), value: 0 }));
      for (const name of HONEST)
        expect(isRemoved(rig.node(name).config.genesis, rig.peer(THIEF)), name).to.equal(true);
      return wasClosed;
    },
    { seed: 6115, runs: 15 },
  );
});
