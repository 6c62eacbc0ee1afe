import { expect } from 'chai';
import { PASSED } from '../../../../core/governance/documents/documents.ts';
import { GOVERNANCE_SYNC, GOVERNANCE_GOSSIP } from '../../../../core/governance/gossip.ts';
import { Assembly, change } from '../assembly.ts';

describe('a ballot that may end early', () => {
  it('R8.2-7: ends at its deadline if validators saw an early result from different votes', () => {
    const assembly = new Assembly(7).found();
    const { rig } = assembly;
    const proposal = assembly.propose(1, 'emergency', [change('parameter', { name: 'retries', value: 5 })]);
    assembly.advance(10);
    for (const node of ['n6', 'n7']) rig.crash(node);
    rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
    // Each validator sees five of seven yes votes, but no fifth vote is listed by more than a third of the
    // validators.
    for (const [i, fifth] of [5, 5, 6, 6, 7].entries())
      for (const by of [1, 2, 3, 4, fifth]) assembly.vote(by, proposal, true, `n${i + 1}`);
    assembly.advance(5);
    rig.drops = () => false;
    assembly.advance(20);
    const outcomes = (): (number | undefined)[] =>
      ['n1', 'n2', 'n3', 'n4', 'n5'].map((node) =>
        assembly.stateOf(node).archive.chain.outcomes.get(proposal),
      );
    expect(outcomes()).to.deep.equal(Array(5).fill(undefined));
    assembly.advance(50);
    expect(outcomes()).to.deep.equal(Array(5).fill(PASSED));
  });
});
