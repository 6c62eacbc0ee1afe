import { expect } from 'chai';
import {
  EXTENDED,
  NO_QUORUM,
  OUTCOMES,
  PASSED,
  REJECTED,
  type Ballot,
  type Delegation,
} from '../../../../core/governance/documents/documents.ts';
import {
  countBallots,
  countPolls,
  findVotesNeeded,
  listedIn,
  isCertainToPass,
} from '../../../../core/governance/voting/tally.ts';
import { CLUSTER_TRACKS, MAJORITY_PPM, type Track } from '../../../../core/governance/documents/tracks.ts';
import { abstain, ballot, delegate, no, operators, poll, voteTotalsOf, trackOf, yes } from '../fixtures.ts';

const [MEMBERSHIP, POLICY, EMERGENCY] = CLUSTER_TRACKS;

/** Returns the yes, no and abstention counts. The default electorate has ten operators. */
const sums = (ballots: readonly Ballot[], delegations: readonly Delegation[] = [], of = 10): number[] =>
  voteTotalsOf(countBallots(trackOf(), operators(of), ballots, delegations));
const outcome = (track: Track, of: number, ...ballots: Ballot[][]): string =>
  OUTCOMES[countBallots(track, operators(of), ballots.flat(), []).outcome];

describe('counting ballots', () => {
  describe('R8.2-1: configurable thresholds', () => {
    it('R8.2-1: a policy passes with a majority of yes and no votes, and fails on a tie', () => {
      expect(outcome(POLICY, 5, yes(1, 2), no(3))).to.equal('passed');
      expect(outcome(POLICY, 5, yes(1, 2), no(3, 4))).to.equal('rejected');
      expect(outcome(POLICY, 9_999, yes(...operators(5_000)), no(...operators(9_999).slice(5_000)))).to.equal(
        'passed',
      );
    });

    it('R8.2-1: two thirds admit an operator', () => {
      expect(outcome(MEMBERSHIP, 3, yes(1, 2), no(3))).to.equal('passed');
      expect(outcome(MEMBERSHIP, 16, yes(1, 2, 3, 4, 5), no(6, 7, 8))).to.equal('rejected');
    });

    it('R8.2-1: a third of the electorate must have voted, abstentions included', () => {
      expect(outcome(POLICY, 7, yes(1, 2))).to.equal('no quorum');
      expect(outcome(POLICY, 7, yes(1, 2), abstain(3))).to.equal('passed');
      expect(outcome(POLICY, 6, yes(1, 2))).to.equal('passed');
    });

    it('R8.2-1: findVotesNeeded predicts the quorum and the required yes votes', () => {
      const sloping = trackOf({
        quorumPpm: 400_000,
        passPpm: 500_001,
        passUnheardPpm: 900_000,
        yesPpm: 250_000,
      });
      for (const track of [MEMBERSHIP, POLICY, EMERGENCY, sloping])
        for (const of of [1, 3, 4, 7])
          for (let votes = 0; votes <= of; votes++)
            for (let agree = 0; agree <= votes; agree++) {
              const all = operators(of);
              const voters = operators(votes);
              const ballots = [...yes(...voters.slice(0, agree)), ...no(...voters.slice(agree))];
              const count = countBallots(track, all, ballots, []);
              const [votesNeeded, yesNeeded] = findVotesNeeded(track, count);
              const expected = votes < votesNeeded ? NO_QUORUM : agree < yesNeeded ? REJECTED : PASSED;
              expect(OUTCOMES[count.outcome], `${agree} of ${votes} of ${of}`).to.equal(OUTCOMES[expected]);
            }
    });

    it('R8.2-1: a proposal without yes votes fails even at a threshold of zero', () => {
      const easy = trackOf({ passPpm: 0, passUnheardPpm: 0 });
      expect(outcome(easy, 3)).to.equal('rejected');
      expect(outcome(easy, 3, abstain(1, 2, 3))).to.equal('rejected');
      expect(outcome(POLICY, 0)).to.equal('rejected');
    });

    it('R8.2-1: the pass threshold is interpolated by turnout', () => {
      const track = trackOf({ passPpm: 500_000, passUnheardPpm: 900_000 });
      const atHalf = (for_: number): string =>
        outcome(track, 200, yes(...operators(for_)), no(...operators(100).slice(for_)));
      expect([atHalf(69), atHalf(70)]).to.deep.equal(['rejected', 'passed']);
      const all = operators(10_000);
      expect(outcome(track, 10_000, yes(...all.slice(5_000)), no(...all.slice(0, 5_000)))).to.equal('passed');
      expect(outcome(track, 10_000, yes(...all.slice(5_001)), no(...all.slice(0, 5_001)))).to.equal(
        'rejected',
      );
    });

    it('R8.2-1: a track can require yes votes from a share of the whole electorate', () => {
      const signOff = trackOf({ yesPpm: 750_000 });
      expect(outcome(signOff, 8, yes(1, 2, 3, 4, 5), abstain(6, 7, 8))).to.equal('rejected');
      expect(outcome(signOff, 8, yes(1, 2, 3, 4, 5, 6))).to.equal('passed');
    });

    it('R8.2-1: a vote can end early once the remaining ballots cannot change the result', () => {
      const isOver = (track: Track, ...by: number[]): boolean =>
        isCertainToPass(track, operators(6), yes(...by));
      expect(isOver(EMERGENCY, 1, 2, 3)).to.equal(false);
      expect(isOver(EMERGENCY, 1, 2, 3, 4)).to.equal(true);
      expect(isOver(POLICY, 1, 2, 3, 4)).to.equal(false);
      const withQuorum = trackOf({ endsEarly: true, quorumPpm: 1_000_000 });
      const signOff = trackOf({ endsEarly: true, yesPpm: 750_000 });
      expect([isOver(signOff, 1, 2, 3, 4), isOver(signOff, 1, 2, 3, 4, 5)]).to.deep.equal([false, true]);
      expect([isOver(withQuorum, 1, 2, 3, 4, 5), isOver(withQuorum, 1, 2, 3, 4, 5, 6)]).to.deep.equal([
        false,
        true,
      ]);
    });
  });

  describe('R8.2-2: one ballot per operator', () => {
    it('R8.2-2: a duplicate ballot counts once, and conflicting ballots are discarded', () => {
      expect(sums([...yes(1, 2), ...yes(1), ...no(3)])).to.deep.equal([2, 1, 0]);
      expect(sums([...yes(1, 2), ...no(1), ...yes(1)])).to.deep.equal([1, 0, 0]);
      expect(sums([...abstain(1), ...no(1)])).to.deep.equal([0, 0, 0]);
    });

    it('R8.2-2: conflicting ballots also void the delegations from and to that operator', () => {
      const delegations = [delegate(1, 2), delegate(3, 1)];
      expect(sums([...yes(1, 2), ...no(1)], delegations)).to.deep.equal([1, 0, 0]);
    });

    it('R8.2-2: ballots and delegations from outside the electorate are ignored', () => {
      expect(sums([...yes(1), ...no(11, 12)], [delegate(11, 1), delegate(2, 11)])).to.deep.equal([1, 0, 0]);
    });

    it('R8.2-2: any choice other than yes or no is an abstention', () => {
      expect(sums([ballot(1, 1, 0), ballot(2, 7), ballot(3)])).to.deep.equal([0, 0, 3]);
    });
  });

  describe('R8.2-5: validators’ ballot lists', () => {
    const received = (of: number, by: number, ...more: number[]): number => {
      const [sent] = yes(1);
      const polls = [...operators(by), ...more].map((operator) => poll(operator, [sent, sent]));
      return listedIn(polls, operators(of)).ballots.length;
    };

    it('R8.2-5: a ballot counts if more than a third of the validators list it', () => {
      expect([
        received(4, 1),
        received(4, 2),
        received(6, 2),
        received(6, 3),
        received(16, 5),
        received(16, 6),
      ]).to.deep.equal([0, 1, 0, 1, 0, 1]);
    });

    it('R8.2-5: one list is enough with up to three operators', () => {
      expect([received(1, 1), received(2, 1), received(3, 1)]).to.deep.equal([1, 1, 1]);
    });

    it('R8.2-5: duplicate lists and lists from outside the electorate are ignored', () => {
      expect(received(6, 2, 1, 2, 1)).to.equal(0);
      expect(received(6, 2, 7, 8)).to.equal(0);
    });

    it('R8.2-5: the tally includes only ballots and delegations that enough validators list', () => {
      const [first, second, late] = yes(1, 2, 3);
      const to = [delegate(4, 1), delegate(5, 2)];
      const polls = [
        poll(1, [first, second], { delegations: to }),
        poll(2, [first, second], { delegations: to.slice(0, 1) }),
        poll(3, [first, late]),
      ];
      const count = countPolls(trackOf(), operators(5), polls, false);
      expect(voteTotalsOf(count)).to.deep.equal([3, 0, 0]);
      expect(listedIn(polls, operators(5)).delegations).to.deep.equal([{ operator: 4, to: 1, version: 1 }]);
    });
  });

  describe('R8.2-8: delegation', () => {
    it('R8.2-8: an operator’s own ballot overrides its delegation', () => {
      expect(sums([...yes(1), ...no(2)], [delegate(2, 1), delegate(3, 1)])).to.deep.equal([2, 1, 0]);
      expect(sums([...yes(1), ...abstain(2)], [delegate(2, 1)])).to.deep.equal([1, 0, 1]);
    });

    it('R8.2-8: the highest version applies, and conflicting delegations of one version are void', () => {
      const ballots = [...yes(1), ...no(2)];
      const moved = [delegate(3, 1, 1), delegate(3, 2, 2)];
      expect(sums(ballots, moved)).to.deep.equal([1, 2, 0]);
      expect(sums(ballots, [...moved].reverse())).to.deep.equal([1, 2, 0]);
      expect(sums(ballots, [...moved, delegate(3, null, 3)])).to.deep.equal([1, 1, 0]);
      expect(sums(ballots, [delegate(3, 1), delegate(3, 2), delegate(3, 1)])).to.deep.equal([1, 1, 0]);
      expect(sums(ballots, [delegate(3, 1), delegate(3, 2), delegate(3, 1, 2)])).to.deep.equal([2, 1, 0]);
    });

    it('R8.2-8: delegation is transitive, and a cycle without a voter casts no votes', () => {
      const chain = [delegate(5, 4), delegate(4, 3), delegate(3, 1)];
      expect(sums(yes(1), chain, 30)).to.deep.equal([4, 0, 0]);
      const cycle = [delegate(2, 3), delegate(3, 4), delegate(4, 2), delegate(5, 4), delegate(6, 6)];
      expect(sums(yes(1), cycle, 30)).to.deep.equal([1, 0, 0]);
      expect(sums([...yes(1), ...no(3)], cycle, 30)).to.deep.equal([1, 4, 0]);
    });

    it('R8.2-8: a delegate’s extra votes are capped at a tenth of the electorate, or one if that is more', () => {
      const carried = (of: number): number => {
        const delegations = operators(of).map((operator) => delegate(operator, 1));
        return sums(yes(1), delegations, of)[0] - 1;
      };
      expect([carried(1), carried(2), carried(9), carried(19), carried(20), carried(10_000)]).to.deep.equal([
        0, 1, 1, 1, 2, 1_000,
      ]);
    });

    it('R8.2-8: delegated votes cannot end a vote early, because the delegators may still vote', () => {
      const track = trackOf({ endsEarly: true });
      const delegations = [delegate(3, 1), delegate(4, 2)];
      expect(countBallots(track, operators(5), yes(1, 2), delegations).yes).to.equal(4);
      expect(isCertainToPass(track, operators(5), yes(1, 2))).to.equal(false);
    });
  });

  describe('R8.2-9: late swings', () => {
    const track = trackOf({ swingUs: 1, quorumPpm: 400_000, passPpm: MAJORITY_PPM });
    const early = { isEarly: true };
    const count = (
      before: Ballot[],
      after: Ballot[],
      wasExtended = false,
      by = [1, 2, 3],
      of = track,
    ): number => {
      const polls = [
        ...by.map((one) => poll(one, before, early)),
        ...[1, 2, 3].map((one) => poll(one, after)),
      ];
      return countPolls(of, operators(5), polls, wasExtended).outcome;
    };

    it('R8.2-9: a vote is extended once if the lead changes in its final period', () => {
      const turned = [...no(1), ...yes(2, 3)];
      expect(count(no(1), turned)).to.equal(EXTENDED);
      expect(count(no(1), turned, true)).to.equal(PASSED);
      expect(count(yes(2), turned)).to.equal(PASSED);
      expect(count(yes(2), [...yes(2), ...no(1, 3)])).to.equal(EXTENDED);
    });

    it('R8.2-9: ballots in early lists count even if the final lists omit them', () => {
      expect(count(yes(1, 2, 3), yes(1))).to.equal(PASSED);
      expect(count([...yes(1, 2), ...no(1)], yes(1, 2))).to.equal(NO_QUORUM);
    });

    it('R8.2-9: a vote is not extended if no side led earlier or the lead is unchanged', () => {
      expect(count([], yes(2, 3))).to.equal(PASSED);
      expect(count(abstain(1), [...abstain(1), ...no(2)])).to.equal(REJECTED);
      expect(count(no(1), no(1))).to.equal(NO_QUORUM);
    });

    it('R8.2-9: a growing lead is not a swing, even if it was below the threshold earlier', () => {
      const strict = { ...track, yesPpm: 600_000, passUnheardPpm: 900_000 };
      const before = [...no(1), ...yes(2, 3)];
      expect(count(before, [...before, ...yes(4, 5)], false, [1, 2, 3], strict)).to.equal(PASSED);
    });

    it('R8.2-9: an early list counts only with the same validator’s final list, and a missing one is empty', () => {
      const turned = [...no(1), ...yes(2, 3)];
      expect(count(no(1), turned, false, [1, 2])).to.equal(EXTENDED);
      expect(count(no(1), turned, false, [1])).to.equal(PASSED);
      expect(count(no(1), turned, false, [1, 4, 5])).to.equal(PASSED);
    });
  });
});
