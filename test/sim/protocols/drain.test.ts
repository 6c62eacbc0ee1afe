import { expect } from 'chai';
import fc from 'fast-check';
import { simulate } from '../../../sim/run/simulate.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';
import { testSeed } from '../../support/seeds.ts';

const base = tinyScenario();
const nodes = [
  tinyNode('france/front', 'france', 'eu/fr', ['gateway', 'index']),
  tinyNode('france/drained', 'france', 'eu/fr', ['compute'], ['a']),
  tinyNode('france/spare', 'france', 'eu/fr', ['compute'], ['a']),
];
const DRAINED = 1;
/** Longer than the drain order needs to arrive. */
const DELIVERY_US = 100_000;
/** Longer than any job takes. */
const DRAIN_US = 8e6;

describe('draining a compute node before a restart', () => {
  it('R5.1-3: fails no request, gives the node no new job, and ends with the restart', () => {
    const property = fc.property(fc.nat(), fc.integer({ min: 10e6, max: 15e6 }), (seed, atUs) => {
      const restartUs = atUs + DRAIN_US;
      const target = { nodes: ['france/drained'] };
      const [users] = base.workloads;
      const simulation = simulate({
        ...base,
        seed,
        clusters: base.clusters.slice(0, 1),
        nodes,
        peerings: [],
        workloads: [{ ...users!, meanGapUs: 400_000, asks: users!.asks.slice(0, 1) }],
        orders: [{ kind: 'drain', atUs, ...target }],
        faults: [{ kind: 'restart', atUs: restartUs, ...target }],
        expectations: { okAtLeastPpm: 1_000_000, sometimes: [], never: [] },
      });
      expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
      const { users: people, machines } = simulation.world;
      const servedUs = people.requests
        .filter(({ answer }) => answer?.servedBy === machines[DRAINED]!.peer)
        .map(({ askedUs }) => askedUs);
      // A request that is sent just before the restart may be retried after it.
      const during = servedUs.filter((us) => us > atUs + DELIVERY_US && us < restartUs - 1e6);
      expect(during).to.deep.equal([]);
      expect(servedUs.some((us) => us < atUs)).to.equal(true);
      expect(servedUs.some((us) => us > restartUs)).to.equal(true);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 5 });
  }).timeout(60_000);
});
