import { expect } from 'chai';
import fc from 'fast-check';
import { RULE } from '../../../core/rulings/rulings.ts';
import { ANSWER } from '../../../core/schema/kinds.ts';
import { COMMUNITY, EXPERIMENTAL, VERIFIED } from '../../../core/trust/attestation.ts';
import { itProperty } from '../../support/property.ts';
import { FEDERATION, Rig, SECOND_US } from '../../support/rig.ts';
import { change } from '../governance/assembly.ts';
import { LosingAssembly } from '../governance/log/lost-validators.ts';
import { send, signRuling } from '../rulings/attestors.ts';
import { backUp, resubmit, stateOf } from './restores.ts';

describe('a restored cluster with a peering', () => {
  it('R6.1-14: serves its partner only once it is open, because the peering may have ended', () => {
    const rig = new Rig(FEDERATION).start();
    const isAnswered = (n: number): boolean => {
      rig.ask('ann', 'front', n, { model: 'b' });
      rig.advance(5 * SECOND_US);
      return rig.mail.some((one) => one.kind === ANSWER && one.n === n);
    };
    expect(isAnswered(1)).to.equal(true);
    backUp(rig, ['brazil-front', 'brazil-compute'])();
    rig.advance(20 * SECOND_US);
    expect(stateOf(rig, 'brazil-front')).to.equal('closed');
    expect(isAnswered(2)).to.equal(false);
    for (const i of rig.node('brazil-front').config.genesis.operators.keys())
      resubmit(rig, 'brazil-front', `operator ${i + 1} of brazil`);
    expect(isAnswered(3)).to.equal(true);
  });
});

describe('rulings after a rollback', () => {
  itProperty(
    'R6.1-14: a lost demotion applies on every node before the opening, even if its issuer has been removed',
    fc.record({
      issuer: fc.integer({ min: 1, max: 3 }),
      sender: fc.integer({ min: 1, max: 2 }),
      ceiling: fc.integer({ min: EXPERIMENTAL, max: COMMUNITY }),
    }),
    ({ issuer, sender, ceiling }) => {
      const assembly = new LosingAssembly(3, 1);
      const { rig } = assembly;
      const restore = backUp(rig, assembly.running);
      const sign = (node: string, level: number, number: number) =>
        signRuling(rig, node, level, { issuer: assembly.operator(number) });
      const bring = (ruling: object) => send(rig, RULE, assembly.operator(sender), 'n1', { ruling });
      const demotion = sign('n2', ceiling, issuer);
      assembly.decide('n1', 'emergency', change('remove-operator', { subject: assembly.operator(3) }));
      const decisions = [...assembly.stateOf('n1').archive.decisions];
      restore();
      assembly.advance(12);
      for (const decision of decisions) expect(assembly.bring({ decision })).to.equal('');
      assembly.advance(5);

      expect(bring(demotion)).to.equal('');
      expect(bring(sign('n2', VERIFIED, sender))).to.equal(null);
      for (const name of assembly.running)
        expect(rig.node(name).config.ruled?.get(rig.peer('n2'))?.ceiling, name).to.equal(ceiling);

      for (const number of [1, 2]) resubmit(rig, 'n1', `operator ${number} of home`);
      expect(stateOf(rig, 'n1')).to.equal('open');
      expect(bring(sign('n3', ceiling, 3))).to.contain('attestor');
      return true;
    },
    { seed: 6116, runs: 12 },
  );
});
