import { expect } from 'chai';
import { MINUTE_US } from '../../../core/kernel/time.ts';
import { withFastMode } from '../../../sim/base/fast-mode.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { measureRun } from '../../../sim/study/measures.ts';
import { group, oneServer, randomTrace } from '../study/study-support.ts';

/** An answer takes a minute, so requests at 12 a minute need more than the server's 10 slots, but only after a while. */
function longAnswers(times: object, users: object = {}) {
  return oneServer(
    {
      objective: { firstToken: '15s', perToken: '15ms' },
      demands: { steady: { gaps: ['100%', '100%'], contextTokens: 10, generatedTokens: 6_000 } },
      users: [group({ rate: '12/min', streamed: '100%', deadline: '60s', ...users })],
      ...times,
    },
    { slots: 10, queue: 100 },
  );
}

function judge(...args: Parameters<typeof longAnswers>) {
  const summary = simulate(withFastMode(longAnswers(...args), true)).summary();
  const share = measureRun(summary).find(({ metric }) => metric.name === 'demand within objective, %')!;
  const kinds = (summary.typedWarnings ?? []).map(({ type, kind }) => `${type} ${kind}`);
  return { verdict: summary.verdict, share: share.value!, kinds };
}

describe('duration: auto', () => {
  it('finds an overload that short times hide, as a much longer run does', function () {
    this.timeout(60_000);
    const short = judge({ warmUp: '20s', duration: '15min' }, { until: '80s' });
    expect(short).to.deep.include({ verdict: 'unknown', kinds: ['invalid too-short'] });
    expect(short.share).to.be.above(90);
    const chosen = judge({ duration: 'auto' });
    expect(chosen.verdict).to.equal('pass');
    expect(chosen.share).to.be.closeTo(judge({ duration: 'auto', warmUp: '1h', measure: '1h' }).share, 5);
    expect(chosen.share).to.be.below(50);
    expect(judge({ duration: 'auto' }, { rate: '9/min' })).to.deep.equal({
      verdict: 'pass',
      share: 100,
      kinds: [],
    });
  });

  it('reports answers that are too slow for the objective as a result, if the times suit the objective', () => {
    const objective = { firstToken: '1s', perToken: '1ms' };
    const slow = judge({ duration: 'auto', objective }, { rate: '9/min', from: '0s', until: '100s' });
    expect(slow).to.deep.equal({ verdict: 'pass', share: 0, kinds: ['result overloaded'] });
  });

  it('keeps the times that the scenario states', () => {
    const scenario = longAnswers({ duration: 'auto', warmUp: '20s', measure: '80s' });
    expect([scenario.warmUpUs, scenario.workloads[0].untilUs]).to.deep.equal([20e6, 100e6]);
    expect(judge({ duration: 'auto', warmUp: '20s', measure: '80s' }).verdict).to.equal('unknown');
    const until = longAnswers({ duration: 'auto' }, { until: '2h' });
    expect(until.workloads[0].untilUs).to.equal(120 * MINUTE_US);
    expect(until.durationUs).to.be.above(131 * MINUTE_US);
  });

  it('refuses what it cannot time', () => {
    for (const [times, users, problem] of [
      [{ duration: 'auto', traces: [randomTrace(1, 10)] }, {}, 'with users and without traces'],
      [{ duration: 'auto', fidelity: 'aggregate' }, {}, 'needs a message-level scenario'],
      [{ duration: 'auto' }, { until: '3min' }, 'the users stop before the warm-up'],
      [{ duration: 'auto' }, { demand: 'missing' }, 'missing'],
      [{ duration: '1h', measure: '1min' }, {}, 'no effect with a fixed duration'],
    ] as const)
      expect(() => longAnswers(times, users)).to.throw(problem);
  });
});
