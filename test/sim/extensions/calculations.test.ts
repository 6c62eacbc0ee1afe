import { expect } from 'chai';
import { countTransferableVote, monthlyBill, tallyVotes } from '../../../sim/index.ts';

describe('the exported calculations', () => {
  it('tally votes at the exact thresholds', () => {
    expect(tallyVotes({ yes: 2, no: 2 })).to.equal('rejected');
    expect(tallyVotes({ yes: 2, no: 1 }, { passes: 2 / 3 })).to.equal('passed');
    expect(tallyVotes({ yes: 3, no: 0, electorate: 12 })).to.equal('no quorum');
    expect(tallyVotes({ yes: 3, no: 0, abstained: 1, electorate: 12 })).to.equal('passed');
    expect(tallyVotes({ yes: 3, no: 2, electorate: 12 }, { passesUnheard: 0.9 })).to.equal('rejected');
    expect(tallyVotes({ yes: 5, no: 0, electorate: 12 }, { yes: 0.5 })).to.equal('rejected');
    expect(() => tallyVotes({ yes: 1, no: 0 }, { quorum: 33 })).to.throw('quorum is 33; expected a share');
    expect(() => tallyVotes({ yes: 5, no: 0, electorate: 4 })).to.throw('electorate is 4');
  });

  it('transfer a surplus to the next preference', () => {
    const ballots = [{ ranking: ['a', 'b'], votes: 8 }, { ranking: ['c'], votes: 3 }, { ranking: ['b'] }];
    const { elected, stages } = countTransferableVote({ candidates: ['a', 'b', 'c'], seats: 2, ballots });
    expect(elected).to.deep.equal(['a', 'b']);
    // The quota is 5, so three votes move from a to b.
    expect(stages.slice(0, 2)).to.deep.equal([
      { a: 8, b: 1, c: 3 },
      { a: 5, b: 4, c: 3 },
    ]);
    expect(() => countTransferableVote({ candidates: ['a', 'b'], seats: 1, ballots })).to.throw(
      'ballots[1] ranks "c"',
    );
  });

  it('bill by block, after the prepaid tokens', () => {
    const blocks = [{ upToTokens: 1_000, microsPerThousand: 10 }, { microsPerThousand: 30 }];
    expect(monthlyBill({ blocks }, 3_000)).to.equal(70);
    expect(monthlyBill({ blocks, fixedMicros: 5, prepaidTokens: 1_000 }, 3_001)).to.equal(46);
    expect(() => monthlyBill({ blocks: blocks.toReversed() }, 1)).to.throw(
      'blocks[0].upToTokens is undefined',
    );
    expect(() => monthlyBill({ blocks }, 1.5)).to.throw('tokens is 1.5');
  });
});
