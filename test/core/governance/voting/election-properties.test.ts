import { expect } from 'chai';
import fc from 'fast-check';
import { elect } from '../../../../core/governance/voting/election-methods.ts';
import { METHODS, RUNNING, TRANSFERABLE, type Candidate } from '../../../../core/governance/voting/seats.ts';
import type { WeightedBallot } from '../../../../core/governance/voting/delegation.ts';
import { itProperty } from '../../../support/property.ts';

const CANDIDATES = 7;
const PLACES = Array.from({ length: CANDIDATES }, (_, i) => i);
/** Candidates that a bloc of voters ranks above all others, in varying order. */
const TEAM = PLACES.slice(0, 4);

const seats = fc.integer({ min: 1, max: 5 });
const votes = fc.integer({ min: 1, max: 40 });
const paper = fc.record({ choice: fc.shuffledSubarray(PLACES, { minLength: 1 }), votes });
const ofTeam = fc.record({ choice: fc.shuffledSubarray(TEAM, { minLength: TEAM.length }), votes });
const papers = fc.array(paper, { minLength: 1, maxLength: 12 });

const candidatesOf = (controllers: readonly number[]): Candidate[] =>
  controllers.map((controller, rank) => ({ standing: RUNNING, controller, rank }));
const apart = candidatesOf(PLACES);
const sum = (some: readonly WeightedBallot[]): number => some.reduce((all, one) => all + one.votes, 0);

describe('properties of elections', () => {
  itProperty(
    'R8.2-9: a voting bloc wins one seat for each full quota of its votes',
    fc.tuple(seats, papers, fc.array(ofTeam, { minLength: 3, maxLength: 12 })),
    ([vacant, others, team]) => {
      const election = { method: TRANSFERABLE, seats: vacant, seatsOfController: vacant };
      const { elected } = elect(election, apart, [...others, ...team], 1);
      const quota = Math.floor((sum(others) + sum(team)) / (vacant + 1)) + 1;
      const due = Math.min(TEAM.length, Math.floor(sum(team) / quota));
      expect(elected.filter((place) => TEAM.includes(place)).length).to.be.at.least(due);
      return due > 0;
    },
    { seed: 91, runs: 1_000 },
  );

  itProperty(
    'R8.2-9: the result does not depend on the order or grouping of ballots',
    fc.tuple(seats, papers, fc.nat(METHODS.length - 1)),
    ([vacant, some, method]) => {
      const election = { method, seats: vacant, seatsOfController: vacant };
      const single = some.flatMap(({ choice, votes: count }) =>
        Array.from({ length: count }, () => ({ choice, votes: 1 })),
      );
      const result = elect(election, apart, some, 1);
      expect(elect(election, apart, single.reverse(), 1)).to.deep.equal(result);
      return true;
    },
    { seed: 92, runs: 200 },
  );

  itProperty(
    'R8.2-9: as many seats as possible are filled without exceeding any controller’s limit',
    fc.record({
      vacant: seats,
      most: fc.integer({ min: 1, max: 3 }),
      controllers: fc.array(fc.nat(2), { minLength: CANDIDATES, maxLength: CANDIDATES }),
      some: papers,
      method: fc.nat(METHODS.length - 1),
    }),
    ({ vacant, most, controllers, some, method }) => {
      const election = { method, seats: vacant, seatsOfController: most };
      const { elected } = elect(election, candidatesOf(controllers), some, 1);
      const countOf = (places: readonly number[], controller: number): number =>
        places.filter((place) => controllers[place] === controller).length;
      let possible = 0;
      for (const controller of new Set(controllers)) {
        expect(countOf(elected, controller)).to.be.at.most(most);
        possible += Math.min(most, countOf(PLACES, controller));
      }
      expect(new Set(elected).size).to.equal(Math.min(vacant, possible));
      return true;
    },
    { seed: 93, runs: 500 },
  );
});
