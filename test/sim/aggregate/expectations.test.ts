import { expect } from 'chai';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { load, town, TOWN } from './support.ts';

/** Demand is constant, and no request is answered in months 4 to 6 of 12. */
const OUTAGE = ['duration=12mo', 'aggregate.churn=none', 'faults=[{ at: 3mo, for: 3mo, crash: town/gpu }]'];
const IDLE = 'templates.gpu.slots=64';

describe('expectations in aggregate mode', () => {
  const reasonsOf = (expectation: string) => town(...OUTAGE, IDLE, `expect=${expectation}`).reasons;

  it('misses okAtLeast in an outage, without a violated invariant', () => {
    const { verdict, violations, reasons } = town(...OUTAGE, IDLE, 'expect.okAtLeast=99%');
    expect([verdict, violations]).to.deep.equal(['violated', 0]);
    expect(reasons.join()).to.match(/^(74.99|75.00) % of the requests succeeded, expected at least 99 %$/);
    expect(reasonsOf('{ okAtLeast: 74% }')).to.deep.equal([]);
  });

  it('meets an expectation of 100 % if no whole request fails', () => {
    expect(town(IDLE, 'expect.okAtLeast=100%')).to.deep.include({ verdict: 'pass', warnings: [] });
  });

  it('checks a service level in its phase or time range', () => {
    expect(reasonsOf('{ levels: [{ phase: before, ok: 100% }, { phase: after, ok: 100% }] }')).to.deep.equal(
      [],
    );
    expect(reasonsOf('{ levels: [{ phase: during, ok: 1% }] }')).to.deep.equal([
      'service level (during): 0.00 % succeeded, expected at least 1.00 %',
    ]);
    expect(reasonsOf('{ levels: [{ from: 2.5mo, until: 3.5mo, ok: 60% }] }').join()).to.match(
      / (49.99|50.00) % /,
    );
  });

  it('checks a service level in its region', () => {
    const valley = 'clusters.valley={ region: americas/brazil, nodes: { door: 1 } }';
    const verdictIn = (region: string) =>
      town(...OUTAGE, valley, `expect.levels=[{ where: ${region}, ok: 99% }]`).verdict;
    // The valley has no users.
    expect([verdictIn('eu'), verdictIn('americas')]).to.deep.equal(['violated', 'unknown']);
  });

  it('does not report a miss that comes from invalid figures', () => {
    const { verdict, reasons } = town(
      'users=[{ in: town, people: 50, think: 1s, deadline: 60s, demand: azure-conversation-2023, asks: [{ model: m }] }]',
      'duration=1mo',
      'economy.blocks.0.price=0EUR',
      'expect.okAtLeast=90%',
    );
    expect(verdict).to.equal('unknown');
    expect(reasons.join()).to.match(/^town, users.think/);
  });

  it('does not judge a run that was stopped', () => {
    const scenario = load(TOWN, ...OUTAGE, 'expect.okAtLeast=99%');
    expect(simulateAggregate(scenario, scenario.durationUs / 2).verdict).to.equal('unknown');
  });
});
