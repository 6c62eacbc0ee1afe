import { expect } from 'chai';
import fc from 'fast-check';
import { sumOf } from '../../../sim/base/arithmetic.ts';
import { itLong } from '../../support/long.ts';
import { runPair, scenarios } from './pairs.ts';
import { testSeed } from '../../support/seeds.ts';

/** In percentage points of a cluster's requests. A cluster sends only 400 to 1,100, so these include sampling noise. */
const ANSWERED_TOLERANCE = 8;
const MEAN_ANSWERED_TOLERANCE = 3;
/** As a share of the total of all bills. */
const CHARGED_TOLERANCE = 0.1;

describe('generated scenarios at both fidelities', function () {
  this.timeout(600_000);

  itLong('agree on votes, answers and bills', () => {
    const numRuns = 24;
    const gaps: number[] = [];
    let withoutWarning = 0;
    fc.assert(
      fc.property(scenarios, (text) => {
        const { verdict, warnings, tallies, answered, charged } = runPair(text);
        expect(verdict).to.equal('pass');
        expect(tallies[1]).to.have.length(1).and.deep.equal(tallies[0]);
        if (warnings.length === 0) withoutWarning++;
        for (const [message, aggregate] of answered) {
          expect(aggregate, 'answered, %').to.be.closeTo(message, ANSWERED_TOLERANCE);
          gaps.push(Math.abs(aggregate - message));
        }
        expect(charged[1] / charged[0], 'ratio of the bills').to.be.closeTo(1, CHARGED_TOLERANCE);
      }),
      { seed: testSeed(1), numRuns, endOnFailure: true },
    );
    expect(withoutWarning, 'pairs without any warning').to.be.at.least(numRuns / 2);
    expect(sumOf(gaps, (gap) => gap) / gaps.length).to.be.below(MEAN_ANSWERED_TOLERANCE);
  });
});
