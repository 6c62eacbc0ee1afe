import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { divergentReplicas } from '../../../sim/checks/unmet-pods.ts';
import { KeyRevocationCheck } from '../../../sim/invariants/economy/api-keys/revocation.ts';
import { WriteDurabilityCheck } from '../../../sim/invariants/pods/replication/write-durability.ts';
import { copyOn } from '../../../sim/invariants/support/stored-data.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../../sim/scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../../sim/scenario/orders/resolved-orders.ts';
import { podScenario } from '../support/pod-scenario.ts';

const S = SECOND_US;

describe('the excuse of a full pod host', () => {
  /** Runs two pods of 1,000 bytes, with the given space on one host. */
  function runWith(name: string, availableBytes: number) {
    const scenario = podScenario({ readsPpm: 0 });
    const podStorage = { availableBytes, maxPodBytes: availableBytes, encryption: true };
    const nodes = scenario.nodes.map((node) => (node.name === name ? { ...node, podStorage } : node));
    const simulation = simulate({ ...scenario, nodes });
    expect(simulation.verdict().reasons).to.deep.equal([]);
    const { world } = simulation;
    return { world, host: world.machines.find(({ spec }) => spec.name === name)! };
  }

  for (const name of ['france/host-3', 'france/abroad'])
    it(`does not cover a stale replica while the small ${name} has room`, () => {
      const { world } = runWith(name, 5_000);
      const [{ id }] = world.podOwners.pods;
      const [, stale] = world.machines;
      const copy = { ...copyOn(stale, id)!, versions: [] };
      stale.disk.records.set(`pod/${id}`, recordOf({ pod: { pod: id, copy } }));
      expect(divergentReplicas(world, world.machines)).to.have.length(1);
    });

  it('covers only the pod that does not fit, and is remembered after space has been freed', () => {
    const { world, host } = runWith('france/host-2', 1_500);
    const { space } = world.faultModel;
    const held = world.podOwners.pods.find(({ id }) => copyOn(host, id) !== null)!;
    const other = world.podOwners.pods.find((pod) => pod !== held)!;
    expect([held, other].map((pod) => space.lacks(host, pod, 'replica'))).to.deep.equal([false, true]);
    expect(space.lacks(host, held, 'write')).to.equal(true);
    host.disk.records.delete(`pod/${held.id}`);
    expect(space.lacks(host, other, 'replica')).to.equal(false);
    expect(space.lacks(host, other, 'replica', world.nowUs - 5 * S)).to.equal(true);
  });
});

describe('a safe write that a later one may have replaced', () => {
  const UNKNOWN_OUTCOME = 11;
  for (const [what, ending] of Object.entries({
    fragile: { isFragile: true },
    unconfirmed: { code: UNKNOWN_OUTCOME },
    open: { code: -1 },
  }))
    it(`must survive unless the ${what} write does`, () => {
      const { world, checker } = simulate(podScenario({ people: 1, readsPpm: 0 }));
      const [{ requests }] = world.podOwners.pods;
      const safe = requests.at(-1)!;
      requests.push({ ...safe, content: { ...safe.content!, hash: 'later' }, ...ending });
      const invariant = new WriteDurabilityCheck(checker.lineage);
      const judge = (): number => {
        invariant.onTick(world);
        return invariant.violated;
      };
      const { contents } = world.machines[1].disk;
      expect(judge()).to.equal(0);
      contents.set('later', 1);
      for (const { disk } of world.machines) disk.contents.delete(safe.content!.hash);
      expect(judge()).to.equal(0);
      contents.delete('later');
      expect(judge()).to.equal(1);
    });
});

describe('the excuse of a majority reset', () => {
  const LOST = ['france/host-2', 'france/host-3', 'france/abroad'];
  const RESET: ResolvedOrder = { kind: 'resetMajority', atUs: 40 * S, nodes: ['france/host-1'] };
  const CRASH: ResolvedFault = { kind: 'crash', atUs: 20 * S, untilUs: null, nodes: LOST };
  const run = (faults: ResolvedFault[], orders: ResolvedOrder[] = [RESET]) =>
    simulate(podScenario({}, { faults, orders, durationUs: 100 * S }));
  const excusedAt = (faults: ResolvedFault[]): boolean[] => {
    const { faultModel } = run(faults).world;
    return [30, 60].map((seconds) => faultModel.isExceeded(['policies'], { atUs: seconds * S }));
  };

  it('covers earlier revocations, but not later ones', () => {
    expect(excusedAt([CRASH])).to.deep.equal([true, false]);
  });

  it('covers nothing if the hosts had a majority, so that the order changed nothing', () => {
    expect(excusedAt([])).to.deep.equal([false, false]);
  });

  it('lasts while the other hosts keep their majority behind a network partition', () => {
    const near = ['france/front', 'france/host-1'];
    const cut = { kind: 'cut', atUs: 20 * S, untilUs: null, from: near, to: LOST, bothWays: true } as const;
    expect(excusedAt([cut])).to.deep.equal([true, true]);
  });

  it('does not cover a revoked API key, because the reset voids earlier keys', () => {
    const create: ResolvedOrder = { kind: 'createApiKey', atUs: 10 * S, clusters: ['france'] };
    const { world, checker } = run([CRASH], [create, RESET]);
    const [key] = world.orders.keyOwners.keys;
    const violationsFor = (revokedUs: number): number => {
      Object.assign(key, { revokedUs, acceptedAt: [world.machines[0]] });
      const invariant = new KeyRevocationCheck(checker.lineage);
      invariant.onTick(world);
      return invariant.violated;
    };
    expect([violationsFor(30 * S), violationsFor(60 * S)]).to.deep.equal([1, 1]);
  });
});
