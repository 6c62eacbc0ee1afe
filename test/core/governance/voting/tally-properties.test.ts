import { expect } from 'chai';
import fc from 'fast-check';
import {
  PASSED,
  type Ballot,
  type Count,
  type Delegation,
} from '../../../../core/governance/documents/documents.ts';
import { countBallots, countPolls, isCertainToPass } from '../../../../core/governance/voting/tally.ts';
import type { Track } from '../../../../core/governance/documents/tracks.ts';
import { ballot, delegate, no, operators, poll, trackOf, yes } from '../fixtures.ts';
import { itProperty } from '../../../support/property.ts';

const MOST = 24;
const MILLION = 1_000_000;

interface Case {
  readonly track: Track;
  readonly electorate: readonly number[];
  readonly ballots: readonly Ballot[];
  readonly delegations: readonly Delegation[];
  readonly order: readonly number[];
}

const anybody = fc.integer({ min: 1, max: MOST });
const share = fc.integer({ min: 0, max: 10 }).map((tenths) => tenths * 100_000);
const someBallots = fc.array(
  fc
    .tuple(anybody, fc.constantFrom([1], [1], [0], []))
    .map(([operator, choice]) => ballot(operator, ...choice)),
  { minLength: 1, maxLength: MOST },
);
const someDelegations = fc.array(
  fc
    .tuple(anybody, fc.option(anybody, { nil: null, freq: 9 }), fc.integer({ min: 1, max: 3 }))
    .map(([operator, to, version]) => delegate(operator, to, version)),
  { maxLength: MOST },
);
const cases: fc.Arbitrary<Case> = fc.record({
  track: fc
    .record({ yesPpm: share, passPpm: share, passUnheardPpm: share, endsEarly: fc.constant(true) })
    .map((changes) => trackOf(changes)),
  electorate: fc.integer({ min: 1, max: MOST }).map(operators),
  ballots: someBallots,
  delegations: someDelegations,
  order: fc.array(fc.nat(1_000), { minLength: 2 * MOST, maxLength: 2 * MOST }),
});

const count = ({ track, electorate, ballots, delegations }: Case): Count =>
  countBallots(track, electorate, ballots, delegations);

function shuffle<T>(items: readonly T[], order: readonly number[]): T[] {
  return items
    .map((item, i) => ({ item, at: order[i] }))
    .sort((left, right) => left.at - right.at)
    .map(({ item }) => item);
}

describe('properties of vote counting', () => {
  itProperty(
    'R8.2-2: the tally does not depend on the order or duplication of ballots and delegations',
    cases,
    (one) => {
      const { ballots, delegations, order } = one;
      const again = {
        ...one,
        ballots: shuffle([...ballots, ...ballots], order),
        delegations: shuffle([...delegations, ...delegations], order),
      };
      expect(count(again)).to.deep.equal(count(one));
      return ballots.length > 1;
    },
    { seed: 81, runs: 500 },
  );

  itProperty(
    'R8.2-2: the total of votes never exceeds the electorate',
    cases,
    (one) => {
      const { yes, no, abstained, electorate } = count(one);
      expect(yes + no + abstained).to.be.at.most(electorate);
      expect(electorate).to.equal(one.electorate.length);
      return one.delegations.length > 0;
    },
    { seed: 82, runs: 500 },
  );

  itProperty(
    'R8.2-1: an extra yes vote never makes a passing proposal fail',
    cases.filter((one) => count(one).outcome === PASSED),
    (one) => {
      const { track, electorate, ballots } = one;
      const silent = electorate.find((voter) => !ballots.some(({ operator }) => operator === voter));
      // Skip tracks on which one more vote can raise the threshold faster than the yes share.
      const isSteep = 2 * track.passPpm > MILLION + track.passUnheardPpm;
      if (silent === undefined || isSteep) return false;
      expect(count({ ...one, ballots: [...ballots, ...yes(silent)] }).outcome).to.equal(PASSED);
      return true;
    },
    { seed: 83, runs: 1_000 },
  );

  itProperty(
    'R8.2-8: a delegation cycle counts as if its operators had not voted',
    fc.tuple(cases, fc.uniqueArray(anybody, { minLength: 1, maxLength: 5 })),
    ([one, knownHosts]) => {
      const others = one.delegations.filter(({ operator }) => !knownHosts.includes(operator));
      const ballots = one.ballots.filter(({ operator }) => !knownHosts.includes(operator));
      const links = knownHosts.map((operator, i) =>
        delegate(operator, knownHosts[(i + 1) % knownHosts.length]),
      );
      const without = count({ ...one, ballots, delegations: others });
      expect(count({ ...one, ballots, delegations: [...others, ...links] })).to.deep.equal(without);
      return ballots.length > 0;
    },
    { seed: 84, runs: 500 },
  );

  itProperty(
    'R8.2-1: a proposal that is certain to pass does so regardless of later ballots and delegations',
    cases,
    (one) => {
      const { track, electorate, ballots } = one;
      const share = Math.max(track.yesPpm, track.passPpm, track.passUnheardPpm);
      const enough = Math.max(1, Math.ceil((share * electorate.length) / MILLION));
      const early = yes(...electorate.slice(0, enough));
      expect(isCertainToPass(track, electorate, early)).to.equal(true);
      expect(isCertainToPass(track, electorate, early.slice(1))).to.equal(false);
      const others = ballots.filter(({ operator }) => operator > enough);
      expect(count({ ...one, ballots: [...early, ...others] }).outcome).to.equal(PASSED);
      return others.length > 0;
    },
    { seed: 85, runs: 500 },
  );

  itProperty(
    'R8.2-5: fewer than a third of the validators can neither add nor suppress a ballot',
    fc.tuple(fc.integer({ min: 4, max: 16 }), someBallots, someBallots),
    ([size, honest, invented]) => {
      const electorate = operators(size);
      const adversaries = Math.ceil(size / 3) - 1;
      const polls = electorate.map((one) => poll(one, one <= adversaries ? invented : honest));
      const expected = countBallots(trackOf(), electorate, honest, []);
      expect(countPolls(trackOf(), electorate, polls, false)).to.deep.equal(expected);
      return true;
    },
    { seed: 86, runs: 300 },
  );

  it('R8.2-1: thousands of voters are counted exactly', () => {
    const all = operators(10_000);
    const half = countBallots(
      trackOf(),
      all,
      [...yes(...all.slice(5_000)), ...no(...all.slice(0, 5_000))],
      [],
    );
    expect(half.outcome).not.to.equal(PASSED);
    const chain = all.slice(1).map((operator) => delegate(operator, operator - 1));
    expect(countBallots(trackOf(), all, yes(1), chain).yes).to.equal(1_001);
  });
});
