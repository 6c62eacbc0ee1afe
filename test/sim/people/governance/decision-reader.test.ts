import { expect } from 'chai';
import { documentOf } from '../../../../core/governance/log/archive.ts';
import { DecisionReader } from '../../../../sim/people/governance/decision-reader.ts';
import { Assembly, change } from '../../../core/governance/assembly.ts';

function decideRetries(values: readonly number[]): Assembly {
  const assembly = new Assembly(1).found();
  for (const value of values) {
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value })]);
    assembly.vote(1, proposal, true);
    assembly.advance(80);
  }
  return assembly;
}

describe('an operator who reads a forked decision log', () => {
  it('finds the fork in any order of the open decisions, after following one branch', () => {
    const assembly = decideRetries([4, 5]);
    const { charter, chain, decisions } = assembly.stateOf('n1').archive;
    const [first, second] = decisions;
    const [rival] = decideRetries([3]).stateOf('n1').archive.decisions;
    for (const order of [
      [rival, second, first],
      [first, second, rival],
      [first, rival, second],
      [rival, first, second],
      [second, first, rival],
    ]) {
      const reader = new DecisionReader(assembly.rig.cast, assembly.rig.node('n1').given.genesis, new Map());
      for (const log of [decisions, order]) {
        reader.begin();
        reader.take({ documents: [documentOf({ charter })], next: 1 }, assembly.wallUs);
        reader.take(
          { documents: log.map((decision) => documentOf({ decision })), next: null },
          assembly.wallUs,
        );
      }
      expect([reader.chain?.height, reader.open.fork?.height]).to.deep.equal([0, 1]);
      expect(reader.open.fork?.branches.map(({ first: name }) => name))
        .to.have.length(2)
        .and.to.include(chain.names[1]);
    }
  });
});
