import { expect } from 'chai';
import { documentOf } from '../../../../core/governance/log/archive.ts';
import { DecisionReader } from '../../../../sim/people/governance/decision-reader.ts';
import { Assembly, change } from '../../../core/governance/assembly.ts';

describe('an operator who reads a forked decision log', () => {
  it('finds the fork in any order of the open decisions', () => {
    const assembly = new Assembly(1).found();
    for (const value of [4, 5]) {
      const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value })]);
      assembly.vote(1, proposal, true);
      assembly.advance(80);
    }
    const { charter, chain, decisions } = assembly.stateOf('n1').archive;
    const [first, second] = decisions;
    const rival = { ...first!, entry: { ...first!.entry, wallUs: first!.entry.wallUs + 1 } };
    for (const order of [
      [first, second, rival],
      [first, rival, second],
      [rival, first, second],
      [second, first, rival],
    ]) {
      const reader = new DecisionReader(assembly.rig.cast, 1);
      const documents = [documentOf({ charter }), ...order.map((decision) => documentOf({ decision }))];
      reader.take(reader.begin(), { documents, next: null });
      expect(reader.open.fork?.height).to.equal(1);
      expect(reader.open.fork?.rivals).to.have.length(2).and.to.include(chain.names[1]);
    }
  });
});
