import { expect } from 'chai';
import { Computer } from '../../sim/world/computer.ts';
import { PartitionedWorld } from '../../sim/world/partition.ts';
import type { ResolvedCosts, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { simulate, type Simulation } from '../../sim/explore/simulate.ts';
import { changed, load, SMALL, told } from './scenario-text.ts';
import { tinyScenario } from './tiny-scenario.ts';

const MS = 1_000;
const COSTS: ResolvedCosts = { messageUs: MS, requestUs: 3 * MS, framingBytes: 0 };
/** A front sends a request on and takes the answer in; the compute node takes it in, says that it works on it, and answers. */
const ENDS = 5;

/** Answers come after the same time whenever they are asked for, but for what else the nodes do. */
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

/** How long requests took, from the shortest on. */
function timesOf({ world }: Simulation): number[] {
  return world.users.requests
    .filter(({ code }) => code === 0)
    .map(({ askedUs, endedUs }) => endedUs - askedUs)
    .sort((left, right) => left - right);
}

describe('what messages and requests cost a node', () => {
  it('is added at both ends of the way of each message, and once for each request', () => {
    const [without] = timesOf(simulate(quiet()));
    const [within] = timesOf(simulate(withCosts(quiet(), COSTS)));
    expect(within - without).to.equal(3 * MS + ENDS * MS);
  });

  it('is more on a slow node, and adds to what a narrow link has to carry', () => {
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

  it('includes what a model needs for any request', () => {
    const models = quiet().models.map((model) => ({ ...model, requestUs: 40 * MS }));
    const [without] = timesOf(simulate(quiet()));
    expect(timesOf(simulate(quiet({ models })))[0] - without).to.equal(40 * MS);
  });
});

describe('nodes that share a computer', () => {
  it('take turns with their steps, and models share what is left', () => {
    const computer = new Computer(2, true);
    expect([computer.beginStep(0), computer.endStep(10 * MS)]).to.deep.equal([0, undefined]);
    expect([computer.beginStep(0), computer.endStep(4 * MS)]).to.deep.equal([0, undefined]);
    expect(computer.beginStep(MS), 'the core that is free first').to.equal(4 * MS);
    computer.endStep(6 * MS);
    for (const slot of [7, 8]) computer.takeWork(slot, slot, 10 * MS);
    // Nothing is done until 6 ms; then both have half of a core until 10 ms, and one each from then on.
    for (const slot of [7, 8]) expect(computer.workOn(slot, MS)).to.equal(10 * MS);
    expect(computer.workOn(7, 10 * MS)).to.equal(8 * MS);
    expect(computer.workOn(7, 18 * MS)).to.equal(0);
    expect(computer.finishWork(7, 18 * MS)).to.equal(17 * MS);
    computer.dropWorks(8, 18 * MS);
    expect(computer.finishWork(8, 18 * MS)).to.equal(-1);
  });

  it('answer later the more of them compute at once, and as always where accelerators are their own', () => {
    const nodes = quiet().nodes.map(({ name }) => name);
    const slow = quiet().models.map((model) => ({ ...model, requestUs: 500 * MS }));
    const on = (models: 'cpu' | 'gpu', cores: number): number[] =>
      timesOf(simulate(quiet({ models: slow, computers: [{ nodes, cores, models }] })));
    const alone = timesOf(simulate(quiet({ models: slow })));
    expect(on('gpu', 64)).to.deep.equal(alone);
    expect(on('cpu', 64)).to.deep.equal(alone);
    const shared = on('cpu', 1);
    expect(shared).to.have.length(alone.length);
    // Four slots on one core: whoever is not alone waits.
    expect(shared.at(-1)).to.be.greaterThan(2 * alone.at(-1)!);
  });

  it('are as deterministic as others, restarted and cut in parts', () => {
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

describe('nodes that start one after another', () => {
  it('are up within the time given, each at another moment, and none that a fault keeps off', () => {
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
    expect(world.machines.map(({ lives }) => lives)).to.deep.equal([1, 1, 1, 1]);
  });
});

describe('computers and costs in a scenario', () => {
  const COMPUTERS = 'computers: [{ nodes: [france, us-east/helper], cores: 2 }]\nstartsWithin: 2s\n';

  it('are read with their defaults, and change nothing where they are not written', () => {
    const text = changed('trust: community', 'trust: community, costs: { message: 0.6ms, framing: 250B }');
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
    expect(load(changed('writes: 120', 'writes: 120, perRequest: 1ms')).models[0].requestUs).to.equal(MS);
  });

  it('are refused where a node is unknown or on two computers, with the place', () => {
    const [lines] = [SMALL.split('\n').length];
    expect(told(`${SMALL}computers: [{ nodes: spain, cores: 2 }]\n`)).to.deep.equal([
      `small.yaml:${lines}:22: there is no node "spain"`,
    ]);
    const twice = `${SMALL}computers: [{ nodes: france, cores: 2 }, { nodes: france/helper, cores: 2 }]\n`;
    expect(told(twice)).to.deep.equal([
      `small.yaml:${lines}:51: france/helper-1 runs on another computer already`,
    ]);
  });
});
