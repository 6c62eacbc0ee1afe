import { expect } from 'chai';
import fc from 'fast-check';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { countTransferableVote } from '../../../sim/extensions/calculations.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { testSeed } from '../../support/seeds.ts';
import { twoClusters, twoClustersText } from '../support/election-scenario.ts';

const run = (...input: Parameters<typeof twoClusters>) => simulateAggregate(twoClusters(...input));
const isOfBig = (operator: string): boolean => operator.endsWith(' of big');
const seeds = fc.integer({ min: 1, max: 1_000_000 });
const forSeeds = (check: (seed: number) => void): void =>
  fc.assert(fc.property(seeds, check), { seed: testSeed(1), numRuns: 20 });

describe('elections in aggregate mode', () => {
  it('record ballots from which the winners can be recounted', () => {
    const { votes, ballots, measurements } = run({ election: 'for: big, against: small' });
    const { candidates, elected } = votes[1];
    expect(ballots).to.have.length(40);
    const recount = countTransferableVote({
      candidates: candidates!,
      seats: 3,
      ballots: ballots!.map(({ ranking }) => ({ ranking })),
    });
    expect(recount.elected).to.have.members([...elected!]);
    const seats = Object.fromEntries(measurements.map(({ metric, value }) => [metric.name, value]));
    expect(seats).to.include({
      'big: seats won': 2,
      'small: seats won': 1,
      [`${elected![0]}: seats won`]: 1,
    });
  });

  it('give a group in `for` its share of the seats, because it ranks its candidates first', () => {
    forSeeds((seed) => {
      const { votes, ballots } = run({ election: 'for: big', seed });
      for (const { ranking } of ballots!.filter(({ operator }) => isOfBig(operator)))
        expect(ranking.map(isOfBig)).to.deep.equal([true, true, true, false, false]);
      expect(votes[1].elected!.filter(isOfBig).length).to.be.at.least(2);
    });
  });

  it('let the operators in `against` rank those candidates last', () => {
    forSeeds((seed) => {
      const { ballots } = run({ election: 'for: big, against: small', seed });
      for (const { ranking } of ballots!.filter(({ operator }) => !isOfBig(operator)))
        expect(ranking.map(isOfBig)).to.deep.equal([false, false, true, true, true]);
    });
  });

  it('give colluders with 70 % of the votes at least two of three seats', () => {
    forSeeds((seed) => {
      const { votes } = run({ people: '{ operators: big, are: colluding }', seed });
      expect(votes[1].elected!.filter(isOfBig).length).to.be.at.least(2);
    });
  });

  it('are refused with too many candidates', () => {
    const loadWith = (candidates: string) => () =>
      loadScenarioText(twoClustersText({}).replace('[1, 2, 3, 29, 30]', candidates), 'seats.yaml');
    expect(loadWith('small')).to.throw(/an election with 12 candidates.*at most 8 candidates/s);
    expect(loadWith('1..8')).not.to.throw();
  });

  it('warn of keys that cannot change the rankings', () => {
    const warningsOf = (election: string): string => run({ election }).warnings.join();
    expect(warningsOf('for: big')).to.equal('');
    expect(warningsOf('for: [5, 6]')).to.include('because no candidate is in "for"');
    expect(warningsOf('against: small')).to.include('because no candidate is in "for"');
    expect(warningsOf('for: eu')).to.include('because every candidate is in "for"');
    expect(warningsOf('appeal: 1')).to.include('"appeal" and "position" do not change the rankings');
  });
});
