import { expect } from 'chai';
import fc from 'fast-check';
import {
  advanceHeight,
  beginHeight,
  addRecoveryAnswer,
  resumeHeight,
  type ConsensusState,
  type ConsensusInput,
} from '../../../../core/governance/consensus/consensus.ts';
import { findEquivocations, NONE } from '../../../../core/governance/consensus/vote-groups.ts';
import { consensusSchedules, runSchedule } from './consensus-model.ts';
import { itWithCases } from '../../../support/property.ts';
import { testSeed } from '../../../support/seeds.ts';

const QUIET: ConsensusInput = {
  chain: 'chain',
  operators: [0, 1, 2],
  self: 0,
  offers: [],
  votes: [],
  entry: null,
  isValid: () => null,
  waitUs: 1000,
  growthUs: 500,
};

function hearAll(before: ConsensusState, round: number): ConsensusState {
  let consensus = before;
  for (const operator of [1, 2]) consensus = addRecoveryAnswer(consensus, operator, round);
  return advanceHeight(consensus, QUIET, 0).consensus;
}

describe('validator consensus (R8.2-5)', () => {
  itWithCases(
    'decides one entry despite delays, message loss, disk loss and Byzantine validators',
    600,
    (cases) => {
      fc.assert(fc.property(consensusSchedules([1, 2, 3, 4, 4, 5, 6, 7], 100), runSchedule), {
        seed: testSeed(1),
        numRuns: cases,
      });
    },
  );

  it('is idle while there is nothing to decide', () => {
    const { consensus, ask, wakeAtUs } = advanceHeight(beginHeight(1, 0), QUIET, 0);
    expect({ consensus, ask, wakeAtUs }).to.deep.equal({
      consensus: beginHeight(1, 0),
      ask: [],
      wakeAtUs: Number.MAX_SAFE_INTEGER,
    });
  });

  it('sets no timer in a round that is no longer needed', () => {
    const begun = { ...beginHeight(1, 0), stepEndsUs: 10, roundEndsUs: 20 };
    expect(advanceHeight(begun, QUIET, 100).wakeAtUs).to.equal(Number.MAX_SAFE_INTEGER);
  });
});

describe('a validator that has lost its state (R8.2-5)', () => {
  it('votes for entries only after its peers leave the rounds in which it may have voted', () => {
    const asked = advanceHeight(beginHeight(1, null), QUIET, 0);
    expect(asked.ask).to.deep.equal([1, 2]);
    const half = advanceHeight(addRecoveryAnswer(asked.consensus, 1, 0), QUIET, 0);
    expect(half.ask, 'with three validators, both peers must reply').to.deep.equal([2]);
    expect(half.consensus.entriesFrom).to.equal(null);
    const received = hearAll(asked.consensus, 0);
    expect(received).to.include({ isWhole: false, entriesFrom: 2 });
    expect(hearAll(received, 1)).to.include({ isWhole: false, entriesFrom: 2 });
    expect(hearAll(received, 2)).to.include({ isWhole: true, entriesFrom: 2 });
  });

  it('locks on an entry with a prevote quorum, because it may have precommitted it', () => {
    const vote = { chain: 'chain', height: 1, round: 0, isPrecommit: false, entry: 'one', signature: '' };
    const votes = [1, 2].map((operator) => ({ ...vote, operator }));
    const received = hearAll(beginHeight(1, null), 0);
    const consensus = [1, 2].reduce((before, operator) => addRecoveryAnswer(before, operator, 2), received);
    const recovered = advanceHeight(consensus, { ...QUIET, votes }, 0).consensus;
    expect(recovered.locked).to.deep.equal({ entry: 'one', round: 0 });
  });

  it('votes nil immediately while it is recovering', () => {
    const sight = { ...QUIET, entry: 'one', isValid: () => true };
    const { votes, offers } = advanceHeight(beginHeight(1, null), sight, 0).consensus;
    expect(offers).to.deep.equal([]);
    expect(votes.map(({ entry }) => entry)).to.deep.equal([NONE]);
  });

  it('also recovers at the next height, because it may have been ahead of its peers', () => {
    const { wholeFrom } = hearAll(beginHeight(1, null), 0);
    expect(beginHeight(2, wholeFrom).isWhole).to.equal(false);
    expect(beginHeight(3, wholeFrom).isWhole).to.equal(true);
  });

  it('repeats recovery after a restart, as every validator does in a group of more than three', () => {
    expect(resumeHeight(hearAll(beginHeight(1, null), 0), 3)).to.deep.equal(beginHeight(1, null));
    expect(resumeHeight(beginHeight(1, 0), 3).isWhole).to.equal(true);
    expect(resumeHeight(beginHeight(1, 0), 4).isWhole).to.equal(false);
  });
});

describe('a validator whose own votes did not reach its disk (R8.2-5)', () => {
  const pair = { ...QUIET, operators: [0, 1], entry: 'one', isValid: () => true };

  /** Runs both validators without further faults, and returns the entry that the first one decides. */
  function decide(states: ConsensusState[]): string | undefined {
    let { offers, votes } = QUIET;
    for (let nowUs = 0; nowUs < 50_000; nowUs += 100)
      for (const self of pair.operators) {
        const { consensus, decided } = advanceHeight(states[self], { ...pair, self, offers, votes }, nowUs);
        if (decided !== null) return decided.entry;
        states[self] = consensus;
        offers = [...offers, ...consensus.offers];
        votes = [...votes, ...consensus.votes.map((vote) => ({ ...vote, signature: '' }))];
      }
    return undefined;
  }

  // A full disk refuses the signed votes but accepts the next consensus state, and the node crashes before it gossips.
  for (const [step, lost] of [
    [1, 'its prevote'],
    [2, 'its prevote and its precommit'],
  ] as const)
    it(`still decides with the only other validator after it has lost ${lost}`, () => {
      const restarted = resumeHeight({ ...beginHeight(1, 0), step }, 2);
      expect(decide([restarted, beginHeight(1, 0)])).to.equal('one');
    });

  it('replaces only the missing vote, and only by nil, although it is locked on an entry', () => {
    const terms = { chain: 'chain', height: 1, round: 0, operator: 0 };
    const votes = [{ ...terms, isPrecommit: false, entry: 'one', signature: '' }];
    const stored = { ...beginHeight(1, 0), step: 2, locked: { entry: 'one', round: 0 } };
    const { consensus } = advanceHeight(stored, { ...pair, votes }, 0);
    expect(consensus).to.deep.equal({ ...stored, votes: [{ ...terms, isPrecommit: true, entry: NONE }] });
  });
});

describe('equivocation detection', () => {
  const vote = { chain: 'chain', height: 1, round: 0, operator: 0, isPrecommit: false, entry: 'one' };

  it('reports an operator that votes for two entries in one step', () => {
    const other = { ...vote, entry: 'other' };
    expect(findEquivocations([vote, vote, other])).to.deep.equal([[vote, other]]);
  });

  it('ignores nil votes, and votes from different rounds, steps or operators', () => {
    const others = [{ round: 1 }, { isPrecommit: true }, { operator: 1 }, { entry: NONE }];
    expect(
      findEquivocations([vote, ...others.map((change) => ({ ...vote, entry: 'other', ...change }))]),
    ).to.deep.equal([]);
  });
});
