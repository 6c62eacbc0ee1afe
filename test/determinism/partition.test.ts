import { expect } from 'chai';
import { PartitionedWorld } from '../../sim/world/partition.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { World } from '../../sim/world/world.ts';
import { briefQuickstart } from './brief-quickstart.ts';
import { outcomesOf } from './outcomes.ts';
import { faultyScenario } from './faulty-scenario.ts';
import { itLong } from '../support/long.ts';
import { testSeed } from '../support/seeds.ts';
import { itWithCases } from '../support/property.ts';

function runWhole(scenario: ResolvedScenario): World {
  const world = new World(scenario);
  world.start();
  world.run(scenario.durationUs);
  return world;
}

function runParts(
  scenario: ResolvedScenario,
  partOf: readonly number[],
  isChecking = false,
): PartitionedWorld {
  const world = new PartitionedWorld(scenario, partOf, isChecking);
  world.start();
  world.run(scenario.durationUs);
  return world;
}

describe('a simulation divided into parts', function () {
  this.timeout(60_000);

  // The clusters are France, Germany, US East and Japan. The lowest latency between parts bounds the lookahead.
  const splits: readonly (readonly [string, readonly number[], number])[] = [
    ['Europe and the rest', [0, 0, 1, 1], 40_500],
    ['Europe and the rest, in reverse order', [1, 1, 0, 0], 40_500],
    ['Europe split between two parts', [0, 1, 1, 0], 7_200],
    ['one cluster and the rest', [0, 0, 0, 1], 72_000],
    ['one part per cluster', [3, 1, 0, 2], 7_200],
    ['a single part', [0, 0, 0, 0], Infinity],
  ];

  for (const [title, partOf, lookaheadUs] of splits) {
    itWithCases(`gives the same result as an undivided one: ${title}`, 2, (cases) => {
      for (let seed = 1; seed <= cases; seed++) {
        const scenario = faultyScenario({ seed: testSeed(seed) });
        const whole = runWhole(scenario);
        const parts = runParts(scenario, partOf);
        expect(parts.lookaheadUs).to.equal(lookaheadUs);
        expect(parts.windows).to.deep.equal(whole.windows);
        expect(parts.digest()).to.equal(whole.digest());
        expect(outcomesOf(parts.parts)).to.deep.equal(outcomesOf([whole]));
      }
    });
  }

  itLong('gives the same digest with self-checks, and when run in unaligned time slices', () => {
    const scenario = faultyScenario();
    const digest = runWhole(scenario).digest();
    expect(runParts(scenario, [0, 0, 1, 1], true).digest()).to.equal(digest);
    const sliced = new PartitionedWorld(scenario, [0, 1, 2, 3]);
    sliced.start();
    for (let atUs = 0; atUs < scenario.durationUs; atUs += 777_777) sliced.run(atUs);
    sliced.run(scenario.durationUs);
    expect(sliced.digest()).to.equal(digest);
  });

  itLong('gives the quickstart’s digest with one part per continent', () => {
    const scenario = briefQuickstart();
    const continents = [...new Set(scenario.clusters.map(({ region }) => region.split('/')[0]))];
    const partOf = scenario.clusters.map(({ region }) => continents.indexOf(region.split('/')[0]));
    const parts = runParts(scenario, partOf);
    expect(parts.parts).to.have.length(3);
    expect(parts.digest()).to.equal(runWhole(scenario).digest());
  });

  it('rejects zero latency between parts, unassigned clusters and event-triggered faults', () => {
    const scenario = faultyScenario();
    const near = { ...scenario, network: { ...scenario.network, fixedPpm: 0 } };
    expect(() => new PartitionedWorld(near, [0, 0, 1, 1])).to.throw(RangeError, 'latency');
    expect(() => new PartitionedWorld(scenario, [0, 1])).to.throw(RangeError, 'each cluster');
    const after = { event: 'node.down', of: [], nth: 1, delayUs: 0, forUs: null };
    const anchored = { ...scenario, faults: [{ ...scenario.faults[0], after }] };
    expect(() => new PartitionedWorld(anchored, [0, 0, 1, 1])).to.throw(RangeError, 'event-triggered');
  });
});
