import { expect } from 'chai';
import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { Assembly, change } from '../governance/assembly.ts';
import { LosingAssembly } from '../governance/log/lost-validators.ts';
import { backUp, resubmit, sendEntries, stateOf } from './restores.ts';

const operator = (number: number): string => `operator ${number} of home`;

function paymentBy(assembly: Assembly, number: number): LedgerDocument {
  const { cast } = assembly.rig;
  const genesis = genesisHash(cast, assembly.rig.node('n1').given.genesis);
  const signer = assembly.operator(number);
  const terms = {
    kind: 'payment',
    genesis,
    subscriber: signer,
    micros: 5,
    wallUs: assembly.wallUs,
    reference: '',
  } as const;
  const signature = assembly.sign(signer, nameOfDocument(cast, { ...terms, signatures: [] }));
  return { ...terms, signatures: [{ operator: signer, signature }] };
}

function removeThird(assembly: LosingAssembly): void {
  assembly.decide('n1', 'emergency', change('remove-operator', { subject: assembly.operator(3) }));
  expect(assembly.rig.node('n1').config.genesis.operators).to.have.length(2);
}

describe('decisions after a rollback', () => {
  it('R6.1-14: drops what an operator has resubmitted if the others bring its removal', () => {
    const assembly = new LosingAssembly(3, 1);
    const { rig } = assembly;
    const restore = backUp(rig, assembly.running);
    removeThird(assembly);
    const decisions = [...assembly.stateOf('n1').archive.decisions];
    const forged = paymentBy(assembly, 3);
    restore();
    assembly.advance(12);
    resubmit(rig, 'n1', operator(3), [forged]);
    for (const decision of decisions) expect(assembly.bring({ decision })).to.equal('');
    resubmit(rig, 'n1', operator(1));
    expect(stateOf(rig, 'n1')).to.equal('closed');
    resubmit(rig, 'n1', operator(2));
    expect(assembly.running.map((name) => stateOf(rig, name))).to.deep.equal([
      'open',
      'open',
      'open',
      'open',
    ]);
    expect(rig.node('n1').features.ledger?.documents.size ?? 0).to.equal(0);
    expect(sendEntries(rig, 'n1', operator(3), [forged])).to.deep.equal(['resubmit-operator-only']);
  });

  it('accepts a removed operator’s signature only until the sender has resubmitted', () => {
    const assembly = new LosingAssembly(3, 1);
    const { rig } = assembly;
    const restore = backUp(rig, assembly.running);
    const kept = paymentBy(assembly, 3);
    removeThird(assembly);
    const decisions = [...assembly.stateOf('n1').archive.decisions];
    const backdated = paymentBy(assembly, 3);
    restore();
    assembly.advance(12);
    for (const decision of decisions) assembly.bring({ decision });
    resubmit(rig, 'n1', operator(1), [kept]);
    resubmit(rig, 'n1', operator(2));
    expect(rig.node('n1').features.ledger!.documents.size).to.equal(1);
    expect(sendEntries(rig, 'n1', operator(1), [backdated])).to.deep.equal(['too-few-signers']);
  });

  it('refuses a backdated entry of an operator whose removal is in the backup', () => {
    const assembly = new LosingAssembly(3, 1);
    const backdated = paymentBy(assembly, 3);
    removeThird(assembly);
    backUp(assembly.rig, assembly.running)();
    assembly.advance(12);
    for (const number of [1, 2]) resubmit(assembly.rig, 'n1', operator(number));
    expect(sendEntries(assembly.rig, 'n1', operator(1), [backdated])).to.deep.equal(['too-few-signers']);
  });

  it('takes no ballots and counts none while it is closed, and then a sole validator continues by itself', () => {
    const assembly = new Assembly(1).found();
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    assembly.vote(1, proposal, true);
    backUp(assembly.rig, ['n1'])();
    assembly.advance(120);
    expect(assembly.vote(1, proposal, false)).to.include('closed until its operators have resubmitted');
    expect(assembly.heights()).to.deep.equal([0]);
    resubmit(assembly.rig, 'n1', operator(1));
    assembly.advance(90);
    expect(assembly.heights()).to.deep.equal([1]);
  });
});
