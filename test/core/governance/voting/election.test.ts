import { expect } from 'chai';
import { elect } from '../../../../core/governance/voting/election-methods.ts';
import {
  LOTTERY,
  PLURALITY,
  SEATED,
  RUNNING,
  TRANSFERABLE,
  WITHDRAWN,
  type Candidate,
  type Election,
} from '../../../../core/governance/voting/seats.ts';
import { UNITS_PER_VOTE } from '../../../../core/governance/voting/transferable-vote.ts';
import { PUBLISHED_ELECTIONS, readPapers } from './published-elections.ts';

const electionOf = (seats: number, changes: Partial<Election> = {}): Election => ({
  method: TRANSFERABLE,
  seats,
  seatsOfController: seats,
  ...changes,
});
/** Creates candidates with separate controllers, except that those in `together` share one. */
const candidatesOf = (count: number, ...together: number[]): Candidate[] =>
  Array.from({ length: count }, (_, i) => ({
    standing: RUNNING,
    controller: together.includes(i) ? together[0] : i,
    rank: 100 + i,
  }));
const withStanding = (
  candidates: readonly Candidate[],
  standing: Candidate['standing'],
  ...places: number[]
): Candidate[] => candidates.map((one, i) => (places.includes(i) ? { ...one, standing } : one));

/** Returns the winners for ballots written as `ORDER:VOTES`. */
const electedOf = (
  election: Election,
  candidates: readonly Candidate[],
  papers: string,
  lot = 1,
): readonly number[] => elect(election, candidates, readPapers(papers), lot).elected;

describe('elections', () => {
  for (const { name, seats, quota, candidates, papers, counts, elected } of PUBLISHED_ELECTIONS) {
    it(`R8.2-9: single transferable vote reproduces the published count of ${name}`, () => {
      const result = elect(electionOf(seats), candidatesOf(candidates.length), readPapers(papers), 1);
      const counted = counts.map((published, place) =>
        published.map((votes, stage) => {
          const decimals = votes.split('.')[1]?.length ?? 0;
          return (result.stages[stage][place] / UNITS_PER_VOTE).toFixed(decimals);
        }),
      );
      expect(counted).to.deep.equal(counts);
      expect(result.stages.length).to.equal(Math.max(...counts.map((published) => published.length)));
      expect(result.elected.map((place) => candidates[place])).to.deep.equal(elected);
      expect(result.stages.at(-1)![result.elected[0]]).to.equal(quota * UNITS_PER_VOTE);
    });
  }

  it('R8.2-9: plurality gives the seats to those with the most first preferences', () => {
    const papers = '01:4 12:3 21:2 31:6';
    expect(electedOf(electionOf(2, { method: PLURALITY }), candidatesOf(4), papers)).to.deep.equal([3, 0]);
    expect(electedOf(electionOf(2), candidatesOf(4), papers)).to.deep.equal([3, 1]);
  });

  it('R8.2-9: selection by lot gives all candidates an equal chance across seeds', () => {
    const won = [0, 0, 0, 0, 0];
    for (let lot = 0; lot < 5_000; lot++) {
      const [first, second, ...more] = electedOf(
        electionOf(2, { method: LOTTERY }),
        candidatesOf(5),
        '0:1',
        lot,
      );
      expect(more).to.deep.equal([]);
      won[first]++;
      won[second]++;
    }
    for (const times of won) expect(times).to.be.within(1_850, 2_150);
  });

  it('R8.2-9: a tie is broken by earlier counts, then by lot', () => {
    const winners = new Set(
      Array.from({ length: 20 }, (_, lot) => electedOf(electionOf(1), candidatesOf(2), '0:3 1:3', lot)[0]),
    );
    expect(winners).to.deep.equal(new Set([0, 1]));
    for (let lot = 0; lot < 20; lot++)
      expect(electedOf(electionOf(1), candidatesOf(3), '0:4 1:3 21:1', lot)).to.deep.equal([0]);
  });

  it('R8.2-9: a withdrawn candidate is skipped', () => {
    const candidates = withStanding(candidatesOf(3), WITHDRAWN, 0);
    expect(electedOf(electionOf(1), candidates, '02:5 1:4')).to.deep.equal([2]);
    expect(electedOf(electionOf(1, { method: PLURALITY }), candidates, '02:5 1:4')).to.deep.equal([2]);
  });

  for (const [method, name] of [
    [TRANSFERABLE, 'single transferable vote'],
    [PLURALITY, 'plurality'],
    [LOTTERY, 'lot'],
  ] as const) {
    it(`R8.2-9: the seat limit per controller holds in an election by ${name}`, () => {
      const election = electionOf(3, { method, seatsOfController: 2 });
      const candidates = candidatesOf(5, 0, 1, 2);
      for (let lot = 0; lot < 20; lot++) {
        const elected = electedOf(election, candidates, '012:9 120:8 201:7 34:2 43:1', lot);
        expect(elected.length).to.equal(3);
        expect(elected.filter((place) => place <= 2).length).to.be.at.most(2);
      }
      expect(electedOf(election, candidates.slice(0, 3), '012:9 120:8 201:7').length).to.equal(2);
    });
  }

  it('R8.2-9: a candidate is not eliminated if that would leave a seat empty', () => {
    const election = electionOf(3, { seatsOfController: 2 });
    expect(electedOf(election, candidatesOf(4, 0, 1, 2), '0:9 1:9 2:9 3:1')).to.include(3);
  });

  it('R8.2-9: a vacancy is filled from the original ballots without unseating other members', () => {
    const { papers, candidates: names } = PUBLISHED_ELECTIONS[0];
    const [moar, page, peace, rickards, skuse] = names.keys();
    const sitting = withStanding(candidatesOf(names.length), SEATED, moar, skuse);
    const left = withStanding(sitting, WITHDRAWN, peace);
    // Without Peace, Page leads Rickards by 240 to 218, but Rickards gets more of Skuse's surplus.
    expect(electedOf(electionOf(3), left, papers)).to.deep.equal([rickards]);
    const drawn = Array.from({ length: 20 }, (_, lot) =>
      electedOf(electionOf(3, { method: LOTTERY }), left, papers, lot),
    );
    expect(new Set(drawn.flat())).to.deep.equal(new Set([page, rickards]));
    expect(electedOf(electionOf(2), sitting, papers)).to.deep.equal([]);
  });
});
