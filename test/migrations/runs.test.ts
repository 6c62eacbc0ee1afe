import { expect } from 'chai';
import type { Fact, RequestTrace } from '../../sim/record/frame.ts';
import { labelOfRequest } from '../../viz/data/failures.ts';
import { because } from '../../core/wording/reason.ts';
import { upgradeFact, upgradeTrace } from '../../migrations/results/runs.ts';

const factOf = (sort: Fact['sort'], what: string, why: string): Fact => ({
  timeUs: 0,
  node: 'a',
  subject: 'a',
  about: null,
  level: 0,
  others: [],
  sort,
  what,
  why,
});

describe('the records of releases without reason codes', () => {
  it('still show that a request was refused for debt', () => {
    const reason = 'the asking cluster has unpaid bills';
    const recorded: unknown = {
      outcome: 'NO_ELIGIBLE_NODE',
      detail: `another cluster refused the request: ${reason}`,
      steps: [{ struck: [{ reason }] }],
    };
    const trace = upgradeTrace(recorded as RequestTrace);
    expect(labelOfRequest(trace)).to.equal('refused for debt');
    expect(trace.steps[0].struck).to.deep.equal([
      { reason: 'the home cluster has unpaid bills', code: 'rejected-debt' },
    ]);
  });

  it('give a decision its height', () => {
    const why = 'decision 3: 2 yes, 1 no, 0 abstained, of 4 operators';
    expect(upgradeFact(factOf('decision', 'decided', why)).reason).to.deep.equal(
      because('vote-count', 3, 2, 1, 0, 4),
    );
  });

  it('keep the titles of proposals and the names of faults', () => {
    const why = 'x: it is known: y';
    for (const fact of [factOf('setting', 'setting', why), factOf('node', 'down', why)])
      expect(upgradeFact(fact).why).to.equal(why);
  });

  it('are the only ones in which the word "wipe" means a lost disk', () => {
    const down = factOf('node', 'down', 'wipe a');
    expect(upgradeFact(down).isWiped).to.equal(true);
    expect(upgradeFact({ ...down, isWiped: false }).isWiped).to.equal(false);
  });
});
