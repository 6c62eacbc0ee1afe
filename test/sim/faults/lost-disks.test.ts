import { expect } from 'chai';
import { copyOn } from '../../../sim/invariants/support/stored-data.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import type { ResolvedOrder } from '../../../sim/scenario/orders/resolved-orders.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { simulate, type Simulation } from '../../../sim/run/simulate.ts';
import { SECOND_US } from '../support/faulty-world.ts';
import { podScenario } from '../support/pod-scenario.ts';

const PARIS = 'europe/paris-1';

const wiped = (seconds: number, node: string): ResolvedFault => ({
  kind: 'wipe',
  atUs: seconds * SECOND_US,
  untilUs: (seconds + 3) * SECOND_US,
  nodes: [node],
});

/** Runs a scenario whose pods are stored only on the three hosts in their home region. */
function runWith(...faults: ResolvedFault[]): Simulation {
  return simulate(
    podScenario({ people: 4, untilUs: 30 * SECOND_US }, { durationUs: 200 * SECOND_US, faults }),
  );
}

describe('hosts that lose their disks', () => {
  it('R6.1-6: recover their replicas when wiped one after another during their first boot', () => {
    const { world } = runWith(
      wiped(50, 'france/host-1'),
      wiped(100, 'france/host-2'),
      wiped(150, 'france/host-3'),
    );
    const written = world.podOwners.pods.flatMap(({ requests }) =>
      requests.filter(({ act, code }) => act === 'write' && code === 0).slice(-1),
    );
    expect(written).to.have.length.above(3);
    for (const { content } of written) {
      const holders = world.machines.filter(({ disk }) => disk.holds(content!.hash));
      expect(holders.map(({ spec }) => spec.name)).to.deep.equal(
        ['host-1', 'host-2', 'host-3'].map((name) => `france/${name}`),
      );
    }
  });

  it('R6.2-2: reject a delayed write to a pod whose deletion they have forgotten', () => {
    const scenario = loadScenario('scenarios/pods-at-home.yaml', { seed: 208 });
    const held: ResolvedFault = {
      kind: 'hold',
      atUs: 68_033_000,
      untilUs: 97_200_000,
      from: [PARIS],
      to: ['europe'],
      bothWays: true,
    };
    const wipe: ResolvedFault = { kind: 'wipe', atUs: 69_452_000, untilUs: 83_549_000, nodes: [PARIS] };
    const { checker } = simulate({ ...scenario, faults: [held, wipe] }, { untilUs: 100 * SECOND_US });
    const judge = checker.invariants.find(({ name }) => name === 'deletion-true')!;
    expect(judge.checked).to.be.above(0);
    expect(judge.breaches.map(({ what }) => what)).to.deep.equal([]);
  });

  it('R6.2-2: erase a restored pod again once they can hear of its deletion', () => {
    const nodes = ['france/host-1'];
    const faults: ResolvedFault[] = [
      { kind: 'restore', atUs: 20e6, untilUs: 40e6, nodes },
      { kind: 'cut', atUs: 39e6, untilUs: 120e6, from: nodes, to: ['france'], bothWays: true },
    ];
    const orders: ResolvedOrder[] = [{ kind: 'deletePods', atUs: 25e6, pods: ['p1'] }];
    const { checker, world } = simulate(podScenario({}, { faults, orders, durationUs: 200e6 }));
    const judge = checker.invariants.find(({ name }) => name === 'deletion-true')!;
    expect(judge.checked).to.be.above(0);
    expect(judge.breaches.map(({ what }) => what)).to.deep.equal([]);
    const [pod] = world.podOwners.pods;
    expect(world.machines.filter((one) => copyOn(one, pod.id) !== null)).to.deep.equal([]);
  });

  it('R6.1-6: lose no writes after another host has left and rejoined', () => {
    const scenario = loadScenario('scenarios/pods-at-home.yaml', { seed: 6 });
    const nodes = ['europe/lyon-1'];
    const faults: ResolvedFault[] = [
      { kind: 'bitRot', atUs: 56_253_000, nodes },
      { kind: 'restart', atUs: 59_198_000, nodes },
    ];
    const orders: ResolvedOrder[] = [
      { kind: 'leave', atUs: 18_011_000, nodes: [PARIS] },
      { kind: 'join', atUs: 39_710_000, nodes: [PARIS] },
    ];
    const { checker } = simulate({ ...scenario, faults, orders }, { untilUs: 62 * SECOND_US });
    const judge = checker.invariants.find(({ name }) => name === 'writes-survive')!;
    expect(judge.breaches.map(({ what }) => what)).to.deep.equal([]);
  });
});
