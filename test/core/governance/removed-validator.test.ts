import { expect } from 'chai';
import { isStarted } from '../../../core/membership/members.ts';
import { JOIN } from '../../../core/schema/kinds.ts';
import { restart } from '../../support/large-pods.ts';
import { certifyFor, envelopeOf, SECOND_US } from '../../support/rig.ts';
import { change } from './assembly.ts';
import { LosingAssembly } from './log/lost-validators.ts';

const DAY_US = 86_400 * SECOND_US;

/** The only validator, `n1`, counts its own removal while a vote to remove `s2` is open. */
function removeValidator(): LosingAssembly {
  const assembly = new LosingAssembly(1);
  const remove = (node: string, track: string): void => {
    const removal = change('node', { subject: assembly.rig.peer(node), value: 0 });
    assembly.vote(1, assembly.propose(1, track, [removal]), true);
  };
  remove('s2', 'membership');
  remove('n1', 'emergency');
  assembly.advance(30);
  return assembly;
}

function heightsOf(assembly: LosingAssembly): number[] {
  return ['n1', 's1'].map((node) => assembly.chainOf(node).height);
}

describe('a sole validator that a vote has removed', () => {
  it('counts no further vote, even after a restart', () => {
    const assembly = removeValidator();
    expect(heightsOf(assembly)).to.deep.equal([1, 1]);
    restart(assembly.rig, 'n1');
    assembly.advance(60);
    expect(heightsOf(assembly)).to.deep.equal([1, 1]);
  });

  it('refuses a proposal, and names the remedy', () => {
    const assembly = removeValidator();
    const retries = change('parameter', { name: 'retries', value: 1 });
    expect(() => assembly.propose(1, 'policy', [retries])).to.throw(/removed this node.*another node/);
  });

  it('counts again once the removal has lapsed', () => {
    const assembly = removeValidator();
    assembly.rig.wallOffsetUs += 31 * DAY_US;
    assembly.advance(60);
    expect(assembly.chainOf('n1').height).to.equal(2);
  });

  it('counts again once the operator has replaced, readmitted and reappointed it', () => {
    const assembly = removeValidator();
    assembly.continueWith({ 1: 's1' });
    assembly.decide('s1', 'membership', change('node', { subject: assembly.rig.peer('n1'), value: 1 }));
    for (const decision of assembly.stateOf('s1').archive.decisions) assembly.bring({ decision });
    admitUntil(assembly, 2 ** 52);
    assembly.appoint(1, 'n1');
    assembly.advance(30);
    expect(assembly.chainOf('s1').electorate[0]!.validator).to.equal(assembly.rig.peer('n1'));
    assembly.setRetries('s1', 1);
    expect(assembly.rig.node('s1').config.parameters.retries).to.equal(1);
  });
});

describe('a sole validator whose admission has expired', () => {
  it('counts votes after a renewal', () => {
    const assembly = new LosingAssembly(1);
    const { rig } = assembly;
    rig.wallOffsetUs = rig.node('n1').given.certificate!.untilWallUs;
    assembly.advance(10);
    expect(isStarted(rig.node('n1'))).to.equal(false);
    for (const node of assembly.running) admitUntil(assembly, assembly.wallUs + DAY_US, node);
    assembly.setRetries('s1', 1);
    expect(assembly.retries).to.deep.equal([1]);
  });
});

function admitUntil(assembly: LosingAssembly, untilWallUs: number, node = 'n1'): void {
  const { rig } = assembly;
  const { self, given } = rig.node(node);
  const certificate = certifyFor(rig.cast, given.genesis, self, { fromWallUs: assembly.wallUs, untilWallUs });
  rig.deliver(envelopeOf(JOIN, assembly.operator(1), self, { application: null, certificate, seeds: [] }));
  assembly.advance(30);
}
