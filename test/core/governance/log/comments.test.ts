import { expect } from 'chai';
import { openDocumentsOf } from '../../../../core/governance/log/archive.ts';
import { Assembly, change } from '../assembly.ts';

describe('comments on a proposal', () => {
  const retries = (value: number) => [change('parameter', { name: 'retries', value })];
  const textsAt = (assembly: Assembly, node: string): string[] =>
    openDocumentsOf(assembly.stateOf(node).archive, 'comment').map(({ text }) => text);

  it('R8.2-1: reach all nodes, survive crashes, and remain after the decision', () => {
    const assembly = new Assembly(3).found();
    const proposal = assembly.propose(1, 'policy', retries(5));
    expect(assembly.comment(2, proposal, 'Why five?')).to.equal('');
    expect(assembly.comment('mallory', proposal, 'Buy this')).to.contain('not authorised');
    expect(assembly.comment(2, 'another', 'Why?')).to.contain('is unknown');
    expect(assembly.comment(2, proposal, ' ')).to.equal('the comment is empty');
    expect(assembly.comment(3, proposal, 'Later', assembly.wallUs + 3_600_000_000)).to.contain(
      'signature is invalid',
    );
    assembly.advance(2);
    assembly.rig.crash('n3');
    assembly.rig.boot('n3');
    assembly.rig.pump();
    expect(textsAt(assembly, 'n3')).to.deep.equal(['Why five?']);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(80);
    expect(assembly.heights()).to.deep.equal([1, 1, 1]);
    expect(assembly.comment(1, proposal, 'Three were too few.')).to.equal('');
    assembly.advance(2);
    expect(textsAt(assembly, 'n2')).to.have.members(['Why five?', 'Three were too few.']);
  });

  it('R8.2-1: are limited to the latest 32 per operator on every node', () => {
    const assembly = new Assembly(2).found();
    const proposal = assembly.propose(1, 'policy', retries(5));
    const from = assembly.wallUs - 100;
    for (let i = 1; i <= 40; i++) assembly.comment(1, proposal, `no. ${i}`, from + i);
    expect(assembly.comment(1, proposal, 'an old one', from)).to.contain('too many');
    assembly.comment(2, proposal, 'Enough!');
    assembly.advance(20);
    const latest = Array.from({ length: 32 }, (_, i) => `no. ${i + 9}`);
    for (const node of ['n1', 'n2']) expect(textsAt(assembly, node)).to.have.members([...latest, 'Enough!']);
  });
});
