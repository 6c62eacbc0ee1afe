import { expect } from 'chai';
import { divideClusters } from '../../sim/world/divide-clusters.ts';
import { World } from '../../sim/world/world.ts';
import { countRequests } from '../../sim/record/summary.ts';
import { briefQuickstart } from './brief-quickstart.ts';
import { faultyScenario } from './faulty-scenario.ts';
import { itLong } from '../support/long.ts';

// Worker threads run the compiled code.
const { runInThreads } = (await import(
  new URL('../../dist/sim/run/part-threads.js', import.meta.url).href
)) as typeof import('../../sim/run/part-threads.ts');

describe('a multi-threaded simulation', function () {
  this.timeout(60_000);

  itLong('gives the same result as a single thread under faults', async () => {
    const scenario = faultyScenario();
    const untilUs = 20_000_000;
    const world = new World(scenario);
    world.start();
    world.run(untilUs);
    const { digest, requests } = await runInThreads(scenario, [1, 0, 2, 1], untilUs);
    expect(digest).to.equal(world.digest());
    expect(requests).to.deep.equal(countRequests(world));
    expect(requests.ok).to.be.greaterThan(0);
  });

  it('rejects with the cause if a part fails', async () => {
    const scenario = faultyScenario();
    const near = { ...scenario, network: { ...scenario.network, fixedPpm: 0 } };
    const failed = await runInThreads(near, [0, 0, 1, 1]).catch((error: Error) => error);
    expect(failed).to.be.an.instanceOf(RangeError).with.property('message').that.includes('latency');
  });

  it('keeps continents together if the parts stay balanced, and creates no empty part', () => {
    const scenario = briefQuickstart();
    const continents = scenario.clusters.map(({ region }) => region.split('/')[0]);
    const size = (partOf: readonly number[], part: number) => partOf.filter((one) => one === part).length;
    const two = divideClusters(scenario, 2);
    expect([size(two, 0), size(two, 1)]).to.deep.equal([4, 4]);
    expect(new Set(two.map((part, i) => `${continents[i]} ${part}`)).size).to.be.lessThan(5);
    expect(new Set(divideClusters(scenario, 100)).size).to.equal(scenario.clusters.length);
  });
});
