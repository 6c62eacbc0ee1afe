import { expect } from 'chai';
import { PASSED } from '../../../core/governance/documents/documents.ts';
import { Assembly, change, QUICK } from './assembly.ts';

/** What an emergency does ends after two minutes. */
const TRACKS = QUICK.map((track) => (track.name === 'emergency' ? { ...track, lastsUs: 120e6 } : track));

describe('an operator that comes back', () => {
  it('R8.2-5: has no ballot while its node counts for another, and holds up nobody', () => {
    const assembly = new Assembly(3, [], TRACKS).found();
    const decide = (track: string, what: ReturnType<typeof change>, voters: readonly number[]): string => {
      const proposal = assembly.propose(2, track, [what]);
      for (const by of voters) assembly.vote(by, proposal, true);
      assembly.advance(70);
      return proposal;
    };
    decide('emergency', change('remove-operator', { subject: assembly.operator(1) }), [2, 3]);
    expect(assembly.appoint(2, 'n1')).to.equal('');
    assembly.advance(60);
    // It is an operator again from the next decision on.
    const electorate = (): number[] =>
      assembly.stateOf('n3').archive.chain.electorate.map(({ operator }) => operator);
    decide('policy', change('parameter', { name: 'retries', value: 4 }), [2, 3]);
    expect(electorate()).to.deep.equal([assembly.operator(2), assembly.operator(3)]);
    const next = decide('policy', change('parameter', { name: 'retries', value: 5 }), [2, 3]);
    expect(assembly.stateOf('n3').archive.chain.outcomes.get(next)).to.equal(PASSED);
    expect(assembly.appoint(1, 'n2')).to.equal('');
    assembly.advance(30);
    expect(electorate()).to.have.length(3);
  });
});
