import { expect } from 'chai';
import type { SeatCount } from '../../../sim/record/seat-ties.ts';
import { describeTie } from '../../../viz/decisions/election-ties.ts';

const TRANSFERABLE = 'single transferable vote';

/** Each letter is a candidate. Each ballot is a ranking and its votes, and is cast by its first candidate. */
function election(ballots: Record<string, number>, elected: string, method = TRANSFERABLE): SeatCount {
  const rankings = Object.entries(ballots).map(([ranking, votes]) => ({
    operator: ranking[0],
    ranking: ranking.split(''),
    votes,
  }));
  const candidates = [...new Set(rankings.flatMap(({ ranking }) => ranking))];
  return { candidates, elected: elected.split(''), method, ballots: rankings };
}

const tieOf = (...history: SeatCount[]): string => describeTie(history).join(' ');

describe('a tie in an election', () => {
  it('is reported if it decided a seat, with the rule that broke it', () => {
    const ballots = { a: 3, b: 3, c: 2, d: 2 };
    expect(tieOf(election(ballots, 'abd')))
      .to.include('A tie decided the seat of d; with another tie-break, c could have won.')
      .and.include('by the latest stage');
    expect(tieOf(election(ballots, 'abc', 'plurality'))).to.match(/seat of c;.* Ties are broken by lot\.$/);
  });

  it('is reported if an earlier stage broke it', () => {
    expect(tieOf(election({ a: 4, b: 4, c: 3, d: 2, ed: 1 }, 'abc'))).to.include('d could have won');
  });

  it('is not reported among winners, among losers, or in a lottery', () => {
    expect(tieOf(election({ a: 3, b: 3, c: 3, d: 1, e: 1 }, 'abc'))).to.equal('');
    expect(tieOf(election({ a: 1, b: 1, c: 1, d: 1 }, 'abc', 'lot'))).to.equal('');
  });

  it('is not reported if the ballots do not explain the winners', () => {
    expect(tieOf(election({ a: 3, b: 3, c: 2, d: 2 }, 'acd'))).to.equal('');
  });

  it('is found for the successor after a recall', () => {
    const first = election({ a: 3, b: 3, c: 3, d: 1, e: 1 }, 'abc');
    const recall = { recalled: ['a'], elected: ['e'], method: TRANSFERABLE, ballots: [] };
    expect(tieOf(first, recall)).to.include('the seat of e; with another tie-break, d could have won.');
  });

  it('is found if other members keep their seats', () => {
    const first = election({ a: 1, b: 1, c: 1 }, 'abc');
    expect(tieOf(first, election({ d: 1, e: 1 }, 'd'))).to.include('e could have won');
    expect(tieOf(first, election({ d: 2, e: 1 }, 'd'))).to.equal('');
  });
});
