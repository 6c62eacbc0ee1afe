import { expect } from 'chai';
import { Computer } from '../../../sim/world/computer.ts';
import { PartitionedWorld } from '../../../sim/world/partition.ts';
import type { ResolvedCosts, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate, type Simulation } from '../../../sim/run/simulate.ts';
import { smallScenarioWith, load, SMALL, problemLinesOf } from '../support/scenario-text.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

const MS = 1_000;
const COSTS: ResolvedCosts = { messageUs: MS, requestUs: 3 * MS, framingBytes: 0 };
/**
 * Messages charged per request. The front node sends the request and receives the answer. The compute node
 * receives the request, then sends a keep-alive and the answer.
 */
const ENDS = 5;

/** A scenario with fixed delays and request sizes, so that latency varies only with the nodes' other work. */
function quiet(changes: Partial<ResolvedScenario> = {}): ResolvedScenario {
  const { network, workloads } = tinyScenario();
  const [{ asks, ...workload }] = workloads;
  return tinyScenario({
    network: { ...network, fixedPpm: 1_000_000 },
    workloads: [{ ...workload, contextTokens: [80, 80], generatedTokens: [6, 6], asks: [asks[0]] }],
    faults: [],
    ...changes,
  });
}

function withCosts(scenario: ResolvedScenario, costs: ResolvedCosts): ResolvedScenario {
  return { ...scenario, nodes: scenario.nodes.map((node) => ({ ...node, costs })) };
}

/** Returns the latencies of successful requests in ascending order. */
function timesOf({ world }: Simulation): number[] {
  return world.users.requests
    .filter(({ code }) => code === 0)
    .map(({ askedUs, endedUs }) => endedUs - askedUs)
    .sort((left, right) => left - right);
}

describe('processing cost', () => {
  it('is added at each message’s sender and receiver, and once per request', () => {
    const [without] = timesOf(simulate(quiet()));
    const [within] = timesOf(simulate(withCosts(quiet(), COSTS)));
    expect(within - without).to.equal(3 * MS + ENDS * MS);
  });

  it('is higher on a slow node, and includes framing bytes on a slow link', () => {
    const nodes = quiet().nodes.map((node) => ({ ...node, speedPpm: 500_000 }));
    const [without] = timesOf(simulate(quiet({ nodes })));
    const [within] = timesOf(simulate(withCosts(quiet({ nodes }), COSTS)));
    expect(within - without).to.equal(2 * (3 * MS + ENDS * MS));
    const narrow = quiet().nodes.map((node) => ({ ...node, bandwidthBytesPerSecond: 250_000 }));
    const framed = withCosts(quiet({ nodes: narrow }), { messageUs: 0, requestUs: 0, framingBytes: 250 });
    // 250 bytes at 250 kB/s: a millisecond for each of the two messages; answers to users are not framed.
    expect(timesOf(simulate(framed))[0] - timesOf(simulate(quiet({ nodes: narrow })))[0]).to.be.closeTo(
      2 * MS,
      2,
    );
  });

  it('includes a model’s fixed time per request', () => {
    const models = quiet().models.map((model) => ({ ...model, requestUs: 40 * MS }));
    const [without] = timesOf(simulate(quiet()));
    expect(timesOf(simulate(quiet({ models })))[0] - without).to.equal(40 * MS);
  });
});

describe('nodes that share a computer', () => {
  it('queue their steps for a core, and models share the remaining CPU time', () => {
    const computer = new Computer(2, true);
    expect([computer.beginStep(0), computer.endStep(10 * MS)]).to.deep.equal([0, undefined]);
    expect([computer.beginStep(0), computer.endStep(4 * MS)]).to.deep.equal([0, undefined]);
    expect(computer.beginStep(MS), 'the core that is free first').to.equal(4 * MS);
    computer.endStep(6 * MS);
    for (const slot of [7, 8]) computer.takeWork(slot, slot, 10 * MS);
    // Both jobs wait until 6 ms, get half a core each until 10 ms, and a whole core each after that.
    for (const slot of [7, 8]) expect(computer.workOn(slot, MS)).to.equal(10 * MS);
    expect(computer.workOn(7, 10 * MS)).to.equal(8 * MS);
    expect(computer.workOn(7, 18 * MS)).to.equal(0);
    expect(computer.finishWork(7, 18 * MS)).to.equal(17 * MS);
    computer.dropWorks(8, 18 * MS);
    expect(computer.finishWork(8, 18 * MS)).to.equal(-1);
  });

  it('slow down when jobs compete for cores, but not with enough cores or their own GPUs', () => {
    const nodes = quiet().nodes.map(({ name }) => name);
    const slow = quiet().models.map((model) => ({ ...model, requestUs: 500 * MS }));
    const on = (models: 'cpu' | 'gpu', cores: number): number[] =>
      timesOf(simulate(quiet({ models: slow, computers: [{ nodes, cores, models }] })));
    const alone = timesOf(simulate(quiet({ models: slow })));
    expect(on('gpu', 64)).to.deep.equal(alone);
    expect(on('cpu', 64)).to.deep.equal(alone);
    const shared = on('cpu', 1);
    expect(shared).to.have.length(alone.length);
    // Four slots share one core, so concurrent jobs take longer.
    expect(shared.at(-1)).to.be.greaterThan(2 * alone.at(-1)!);
  });

  it('keep the digest in checking mode and in a partitioned world, despite a restart', () => {
    const nodes = ['france/front', 'france/compute'];
    const shared = withCosts(quiet({ computers: [{ nodes, cores: 1, models: 'cpu' }] }), COSTS);
    const faults = [{ kind: 'restart', nodes: ['france/compute'], atUs: 20_300 * MS } as const];
    const scenario = { ...shared, startsWithinUs: 2_000 * MS, faults };
    const { world } = simulate(scenario);
    expect(simulate(scenario, { isChecking: true }).world.digest()).to.equal(world.digest());
    const parts = new PartitionedWorld(scenario, [0, 1]);
    parts.start();
    parts.run(scenario.durationUs);
    expect(parts.digest()).to.equal(world.digest());
    const across = {
      ...scenario,
      computers: [{ nodes: ['france/front', 'us-east/front'], cores: 1, models: 'cpu' } as const],
    };
    expect(() => new PartitionedWorld(across, [0, 1])).to.throw(RangeError, 'the same part');
  });
});

describe('nodes with a staggered start', () => {
  it('become ready at distinct times within the window, unless a fault keeps them down', () => {
    const scenario = quiet({ startsWithinUs: 3_000 * MS });
    const crash = { kind: 'crash', nodes: ['us-east/compute'], atUs: 0, untilUs: 9_000 * MS } as const;
    const readyAt = new Map<string, number>();
    const onAnnounced = ({ nowUs }: { nowUs: number }, event: string, subject: string): void => {
      if (event === 'node.ready') readyAt.set(subject, nowUs);
    };
    const { world } = simulate({ ...scenario, faults: [crash] }, { watchers: [{ onAnnounced }] });
    expect(readyAt.get('us-east/compute')).to.be.within(9_000 * MS, 9_100 * MS);
    readyAt.delete('us-east/compute');
    const times = [...readyAt.values()];
    expect(new Set(times).size).to.equal(3);
    expect(Math.max(...times)).to.be.within(500 * MS, 3_100 * MS);
    expect(world.machines.map(({ startCount }) => startCount)).to.deep.equal([1, 1, 1, 1]);
  });
});

describe('computers and costs in a scenario', () => {
  const COMPUTERS = 'computers: [{ nodes: [france, us-east/helper], cores: 2 }]\nstartsWithin: 2s\n';

  it('resolve with defaults, and are absent if omitted', () => {
    const text = smallScenarioWith(
      'trust: community',
      'trust: community, costs: { message: 0.6ms, framing: 250B }',
    );
    const { nodes, computers, startsWithinUs } = load(text + COMPUTERS);
    expect(nodes.find(({ name }) => name === 'france/helper-2')!.costs).to.deep.equal({
      messageUs: 600,
      requestUs: 0,
      framingBytes: 250,
    });
    expect(startsWithinUs).to.equal(2_000 * MS);
    expect(computers).to.deep.equal([
      {
        nodes: ['france/front-1', 'france/helper-1', 'france/helper-2', 'us-east/helper-1'],
        cores: 2,
        models: 'cpu',
      },
    ]);
    expect(load(SMALL)).not.to.have.any.keys('computers', 'startsWithinUs');
    expect(
      load(smallScenarioWith('writes: 120', 'writes: 120, perRequest: 1ms')).models[0].requestUs,
    ).to.equal(MS);
  });

  it('are rejected with a position if a node is unknown or on two computers', () => {
    const lines = SMALL.split('\n').length;
    expect(problemLinesOf(`${SMALL}computers: [{ nodes: spain, cores: 2 }]\n`)).to.deep.equal([
      `small.yaml:${lines}:22: there is no node "spain"`,
    ]);
    const twice = `${SMALL}computers: [{ nodes: france, cores: 2 }, { nodes: france/helper, cores: 2 }]\n`;
    expect(problemLinesOf(twice)).to.deep.equal([
      `small.yaml:${lines}:51: france/helper-1 runs on another computer already`,
    ]);
  });
});
