import { expect } from 'chai';
import {
  EXTENDED,
  NO_QUORUM,
  OUTCOMES,
  PASSED,
  REJECTED,
  type Ballot,
  type Delegation,
} from '../../../core/governance/documents/documents.ts';
import {
  countBallots,
  countPolls,
  findNeeded,
  listedIn,
  isCertainToPass,
} from '../../../core/governance/voting/tally.ts';
import { CLUSTER_TRACKS, MAJORITY_PPM, type Track } from '../../../core/governance/documents/tracks.ts';
import { abstain, ballot, delegate, no, operators, poll, sumsOf, trackOf, yes } from './said.ts';

const [MEMBERSHIP, POLICY, EMERGENCY] = CLUSTER_TRACKS;

/** Yes, no and abstentions of ten operators. */
const sums = (ballots: readonly Ballot[], delegations: readonly Delegation[] = [], of = 10): number[] =>
  sumsOf(countBallots(trackOf(), operators(of), ballots, delegations));
const outcome = (track: Track, of: number, ...ballots: Ballot[][]): string =>
  OUTCOMES[countBallots(track, operators(of), ballots.flat(), []).outcome];

describe('counting ballots', () => {
  describe('R8.2-1: how much it takes, as data', () => {
    it('R8.2-1: a majority of those who say yes or no passes a policy, a tie does not', () => {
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

    it('R8.2-1: it can be said beforehand how many it takes', () => {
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
              const [all, voters] = [operators(of), operators(votes)];
              const ballots = [...yes(...voters.slice(0, agree)), ...no(...voters.slice(agree))];
              const count = countBallots(track, all, ballots, []);
              const [votesNeeded, yesNeeded] = findNeeded(track, count);
              const expected = votes < votesNeeded ? NO_QUORUM : agree < yesNeeded ? REJECTED : PASSED;
              expect(OUTCOMES[count.outcome], `${agree} of ${votes} of ${of}`).to.equal(OUTCOMES[expected]);
            }
    });

    it('R8.2-1: what nobody wants does not pass, however little it takes', () => {
      const easy = trackOf({ passPpm: 0, passUnheardPpm: 0 });
      expect(outcome(easy, 3)).to.equal('rejected');
      expect(outcome(easy, 3, abstain(1, 2, 3))).to.equal('rejected');
      expect(outcome(POLICY, 0)).to.equal('rejected');
    });

    it('R8.2-1: the share that passes goes from one value to the other with the turnout', () => {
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

    it('R8.2-1: a track may ask for the yes of a share of all, whoever else has voted', () => {
      const signOff = trackOf({ yesPpm: 750_000 });
      expect(outcome(signOff, 8, yes(1, 2, 3, 4, 5), abstain(6, 7, 8))).to.equal('rejected');
      expect(outcome(signOff, 8, yes(1, 2, 3, 4, 5, 6))).to.equal('passed');
    });

    it('R8.2-1: a ballot may end as soon as nothing that others say can change it', () => {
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

  describe('R8.2-2: one ballot an operator', () => {
    it('R8.2-2: saying it again changes nothing, and saying something else counts for nobody', () => {
      expect(sums([...yes(1, 2), ...yes(1), ...no(3)])).to.deep.equal([2, 1, 0]);
      expect(sums([...yes(1, 2), ...no(1), ...yes(1)])).to.deep.equal([1, 0, 0]);
      expect(sums([...abstain(1), ...no(1)])).to.deep.equal([0, 0, 0]);
    });

    it('R8.2-2: who contradicts itself is not helped by whom it delegates to, nor are those who rely on it', () => {
      const delegations = [delegate(1, 2), delegate(3, 1)];
      expect(sums([...yes(1, 2), ...no(1)], delegations)).to.deep.equal([1, 0, 0]);
    });

    it('R8.2-2: ballots and delegations of others than the electorate count for nothing', () => {
      expect(sums([...yes(1), ...no(11, 12)], [delegate(11, 1), delegate(2, 11)])).to.deep.equal([1, 0, 0]);
    });

    it('R8.2-2: what is neither yes nor no is an abstention', () => {
      expect(sums([ballot(1, 1, 0), ballot(2, 7), ballot(3)])).to.deep.equal([0, 0, 3]);
    });
  });

  describe('R8.2-5: what was heard', () => {
    const heard = (of: number, by: number, ...more: number[]): number => {
      const [said] = yes(1);
      const polls = [...operators(by), ...more].map((operator) => poll(operator, [said, said]));
      return listedIn(polls, operators(of)).ballots.length;
    };

    it('R8.2-5: a ballot counts that stands in the polls of more than a third of the operators', () => {
      expect([heard(4, 1), heard(4, 2), heard(6, 2), heard(6, 3), heard(16, 5), heard(16, 6)]).to.deep.equal([
        0, 1, 0, 1, 0, 1,
      ]);
    });

    it('R8.2-5: of up to three operators one suffices', () => {
      expect([heard(1, 1), heard(2, 1), heard(3, 1)]).to.deep.equal([1, 1, 1]);
    });

    it('R8.2-5: no teller counts twice, and none that counts for nobody', () => {
      expect(heard(6, 2, 1, 2, 1)).to.equal(0);
      expect(heard(6, 2, 7, 8)).to.equal(0);
    });

    it('R8.2-5: ballots and delegations are counted that enough tellers have', () => {
      const [first, second, late] = yes(1, 2, 3);
      const to = [delegate(4, 1), delegate(5, 2)];
      const polls = [
        poll(1, [first, second], { delegations: to }),
        poll(2, [first, second], { delegations: to.slice(0, 1) }),
        poll(3, [first, late]),
      ];
      const count = countPolls(trackOf(), operators(5), polls, false);
      expect(sumsOf(count)).to.deep.equal([3, 0, 0]);
      expect(listedIn(polls, operators(5)).delegations).to.deep.equal([{ operator: 4, to: 1, version: 1 }]);
    });
  });

  describe('R8.2-8: delegation', () => {
    it('R8.2-8: a ballot of one’s own goes before a delegate’s', () => {
      expect(sums([...yes(1), ...no(2)], [delegate(2, 1), delegate(3, 1)])).to.deep.equal([2, 1, 0]);
      expect(sums([...yes(1), ...abstain(2)], [delegate(2, 1)])).to.deep.equal([1, 0, 1]);
    });

    it('R8.2-8: it may be withdrawn and changed: the highest version holds, and two of one version do not', () => {
      const ballots = [...yes(1), ...no(2)];
      const moved = [delegate(3, 1, 1), delegate(3, 2, 2)];
      expect(sums(ballots, moved)).to.deep.equal([1, 2, 0]);
      expect(sums(ballots, [...moved].reverse())).to.deep.equal([1, 2, 0]);
      expect(sums(ballots, [...moved, delegate(3, null, 3)])).to.deep.equal([1, 1, 0]);
      expect(sums(ballots, [delegate(3, 1), delegate(3, 2), delegate(3, 1)])).to.deep.equal([1, 1, 0]);
      expect(sums(ballots, [delegate(3, 1), delegate(3, 2), delegate(3, 1, 2)])).to.deep.equal([2, 1, 0]);
    });

    it('R8.2-8: delegates of delegates speak, and cycles count for nobody', () => {
      const chain = [delegate(5, 4), delegate(4, 3), delegate(3, 1)];
      expect(sums(yes(1), chain, 30)).to.deep.equal([4, 0, 0]);
      const cycle = [delegate(2, 3), delegate(3, 4), delegate(4, 2), delegate(5, 4), delegate(6, 6)];
      expect(sums(yes(1), cycle, 30)).to.deep.equal([1, 0, 0]);
      expect(sums([...yes(1), ...no(3)], cycle, 30)).to.deep.equal([1, 4, 0]);
    });

    it('R8.2-8: a delegate carries a tenth of the electorate besides itself, and at least one', () => {
      const carried = (of: number): number => {
        const delegations = operators(of).map((operator) => delegate(operator, 1));
        return sums(yes(1), delegations, of)[0] - 1;
      };
      expect([carried(1), carried(2), carried(9), carried(19), carried(20), carried(10_000)]).to.deep.equal([
        0, 1, 1, 1, 2, 1_000,
      ]);
    });

    it('R8.2-8: what is delegated ends no ballot early: whoever delegates may still vote', () => {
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

    it('R8.2-9: who leads a day before the end must lead at the end, or the ballot is extended, once', () => {
      const turned = [...no(1), ...yes(2, 3)];
      expect(count(no(1), turned)).to.equal(EXTENDED);
      expect(count(no(1), turned, true)).to.equal(PASSED);
      expect(count(yes(2), turned)).to.equal(PASSED);
      expect(count(yes(2), [...yes(2), ...no(1, 3)])).to.equal(EXTENDED);
    });

    it('R8.2-9: what tellers have heard early counts, also if their last polls are older', () => {
      expect(count(yes(1, 2, 3), yes(1))).to.equal(PASSED);
      expect(count([...yes(1, 2), ...no(1)], yes(1, 2))).to.equal(NO_QUORUM);
    });

    it('R8.2-9: where nobody led nothing has turned', () => {
      expect(count([], yes(2, 3))).to.equal(PASSED);
      expect(count(abstain(1), [...abstain(1), ...no(2)])).to.equal(REJECTED);
      expect(count(no(1), no(1))).to.equal(NO_QUORUM);
    });

    it('R8.2-9: more of the same is no swing, though it takes more where fewer have voted', () => {
      const strict = { ...track, yesPpm: 600_000, passUnheardPpm: 900_000 };
      const before = [...no(1), ...yes(2, 3)];
      expect(count(before, [...before, ...yes(4, 5)], false, [1, 2, 3], strict)).to.equal(PASSED);
    });

    it('R8.2-9: early polls count of the tellers whose last ones are there, and a missing one is empty', () => {
      const turned = [...no(1), ...yes(2, 3)];
      expect(count(no(1), turned, false, [1, 2])).to.equal(EXTENDED);
      expect(count(no(1), turned, false, [1])).to.equal(PASSED);
      expect(count(no(1), turned, false, [1, 4, 5])).to.equal(PASSED);
    });
  });
});
