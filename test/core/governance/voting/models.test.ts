import { expect } from 'chai';
import fc from 'fast-check';
import { quorumOf } from '../../../../core/governance/consensus/quorum.ts';
import type { Entry } from '../../../../core/governance/documents/documents.ts';
import { elect } from '../../../../core/governance/voting/election-methods.ts';
import {
  TRANSFERABLE,
  PLURALITY,
  LOTTERY,
  type Candidate,
  SEATED,
  WITHDRAWN,
  RUNNING,
} from '../../../../core/governance/voting/seats.ts';
import { countPolls } from '../../../../core/governance/voting/tally.ts';
import { mixInteger } from '../../../../core/kernel/rng.ts';
import { MAX_OPERATORS } from '../../../../core/schema/admission-documents.ts';
import { winnersOf } from '../../../../sim/invariants/governance/election-model.ts';
import { recount, isQuorum } from '../../../../sim/invariants/governance/recount.ts';
import { itProperty } from '../../../support/property.ts';
import { ballot, delegate, operators, trackOf, poll } from '../fixtures.ts';

/** Shares at which a few voters tie exactly, and their neighbours. */
const share = fc.constantFrom(
  0,
  333_333,
  333_334,
  499_999,
  500_000,
  500_001,
  666_666,
  666_667,
  750_000,
  1_000_000,
);

/** The sizes lie on both sides of each change in the quorum rule and in the limit on delegated votes. */
const tallies = fc.constantFrom(1, 2, 3, 4, 6, 9, 19, 20).chain((size) => {
  // The last number belongs to no operator.
  const signer = fc.integer({ min: 1, max: size + 1 });
  const ballots = fc
    .tuple(signer, fc.constantFrom([1], [1], [0], [], [0, 1]))
    .map(([by, choice]) => ballot(by, ...choice));
  const delegations = fc
    .tuple(signer, fc.oneof(signer, fc.constantFrom(1, 1, null)), fc.constantFrom(1, 2))
    .map((terms) => delegate(...terms));
  const listed = <T>(documents: fc.Arbitrary<T>) =>
    fc.array(
      fc.record({
        document: documents,
        validators: fc.constantFrom(Math.floor(size / 3), Math.floor(size / 3) + 1, size),
        isEarly: fc.boolean(),
      }),
      { minLength: 1, maxLength: size + 2, size: 'max' },
    );
  return fc.record({
    voters: fc.constant(operators(size)),
    track: fc
      .record({
        quorumPpm: fc.oneof(fc.constant(0), share),
        yesPpm: fc.oneof(fc.constant(0), share),
        passPpm: share,
        passUnheardPpm: share,
        swingUs: fc.nat(1),
      })
      .map(trackOf),
    ballots: listed(ballots),
    delegations: listed(delegations),
    wasExtended: fc.boolean(),
  });
});

const PLACES = [0, 1, 2, 3, 4, 5];
const elections = fc.record({
  method: fc.constantFrom(TRANSFERABLE, TRANSFERABLE, PLURALITY, LOTTERY),
  seats: fc.integer({ min: 2, max: 4 }),
  sitting: fc.subarray([0, 1]),
  withdrawn: fc.subarray([2]),
  // Few votes per ranking make ties and exact quotas common.
  papers: fc.array(
    fc.record({ choice: fc.shuffledSubarray(PLACES), votes: fc.integer({ min: 1, max: 4 }) }),
    { maxLength: 12 },
  ),
  lot: fc.nat(),
});

describe('vote counts against independent models', () => {
  itProperty(
    'a tally equals the recount, with double votes, delegation chains and ballots that few validators list',
    tallies,
    ({ voters, track, ballots, delegations, wasExtended }) => {
      const polls = voters.flatMap((validator) =>
        [true, false].map((isEarly) => {
          const seen = <T>(all: readonly { document: T; validators: number; isEarly: boolean }[]): T[] =>
            all
              .filter((one) => validator <= one.validators && (one.isEarly || !isEarly))
              .map(({ document }) => document);
          return poll(validator, seen(ballots), { isEarly, delegations: seen(delegations) });
        }),
      );
      const entry = { polls, ballots: [], delegations: [] } as unknown as Entry;
      const expected = recount(entry, { voters, track, wasExtended, vetoing: [] }, false);
      expect(countPolls(track, voters, polls, wasExtended)).to.deep.equal(expected);
      return expected.yes + expected.no > 0;
    },
    { seed: 1, runs: 2_000 },
  );

  itProperty(
    'an election seats the model’s winners under every method, with ties, withdrawals and sitting members',
    elections,
    (contest) => {
      const { method, seats, sitting, withdrawn, papers, lot } = contest;
      const candidates = PLACES.map((place): Candidate => ({
        standing: sitting.includes(place) ? SEATED : withdrawn.includes(place) ? WITHDRAWN : RUNNING,
        controller: place,
        rank: place,
      }));
      const drawOf = (place: number): number => mixInteger(mixInteger(0, lot), place);
      const order = PLACES.filter((place) => !withdrawn.includes(place)).sort(
        (one, other) => drawOf(one) - drawOf(other),
      );
      const { elected } = elect({ method, seats, seatsOfController: 1 }, candidates, papers, lot);
      expect(elected).to.deep.equal(winnersOf(contest, order));
      return elected.length > 0;
    },
    { seed: 2, runs: 4_000 },
  );

  it('the quorum is the smallest one of the model for every number of operators', () => {
    for (const size of operators(MAX_OPERATORS))
      expect(quorumOf(size), `${size} operators`).to.equal(
        operators(size).find((some) => isQuorum(some, size)),
      );
  });
});
