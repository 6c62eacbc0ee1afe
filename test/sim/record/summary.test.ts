import { expect } from 'chai';
import { simulate, summarize, World } from '../../../sim/index.ts';
import { at, withFaults } from '../support/faulty-world.ts';

describe('the summary of a simulation', () => {
  const scenario = withFaults({ kind: 'crash', ...at(10, 40), nodes: ['france/compute'] });

  it('includes crashes and invariants, with or without the checker argument', () => {
    for (const watchers of [[], [{}, {}]]) {
      const simulation = simulate(scenario, { watchers });
      const summary = simulation.summary();
      expect(summary.membership.crashes).to.equal(1);
      expect(Object.entries(summary.invariants)).to.have.length(simulation.checker.invariants.length);
      expect(summary.eventsPerSecond).to.be.above(0);
      const untimed = summarize(simulation.world, summary.verdict, summary.reasons, 0);
      expect(untimed).to.deep.equal({ ...summary, wallMs: 0, eventsPerSecond: NaN });
    }
  });

  it('does not report zeros for a world that had no checker', () => {
    const summary = summarize(new World(scenario), 'unknown', [], 1);
    expect(summary.requests.total).to.equal(0);
    const json = JSON.parse(JSON.stringify(summary));
    for (const field of ['invariants', 'breaches', 'witnesses', 'membership', 'discovery'] as const) {
      expect(() => summary[field]).to.throw(`summary.${field} was not recorded`);
      expect(json).not.to.have.property(field);
    }
  });
});
