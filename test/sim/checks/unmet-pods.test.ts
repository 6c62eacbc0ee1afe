import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { misplacedReplicas, missingLeases, divergentReplicas } from '../../../sim/checks/unmet-pods.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { HOME, podScenario } from '../support/pod-scenario.ts';
import { tinyNode } from '../support/tiny-scenario.ts';
import { mayLackLease } from '../../../sim/invariants/fault-model/recovery.ts';
import { majorityOn } from '../../../sim/invariants/fault-model/pod-hosts.ts';
import { viewOf } from '../../../sim/invariants/support/host-views.ts';
import type { World } from '../../../sim/world/world.ts';

describe('the recovery condition for the keys of pods', () => {
  it('expects keys on a trusted holder, but not on one that is still demoted', () => {
    const { world } = simulate(
      podScenario(
        { policies: [{ ...HOME, encryptionRequired: true }] },
        { orders: [{ kind: 'demote', atUs: 5 * SECOND_US, nodes: ['france/host-1'], level: 2 }] },
      ),
    );
    expect(misplacedReplicas(world, world.machines)).to.deep.equal([]);
    world.machines[2].disk.keys.clear();
    expect(misplacedReplicas(world, world.machines).join()).to.match(
      /host-2 holds .* but lacks some of its keys/,
    );
  });
});

describe('the recovery condition for leases', () => {
  /** Runs a new cluster with a second index node, which is a seed of every host and joins at `joinsUs`. */
  function runWithLateSeed(joinsUs: number, durationUs: number): World {
    const seed = { ...tinyNode('france/late', 'france', 'eu/fr', ['index']), joinsUs };
    const nodes = [...podScenario().nodes, seed];
    return simulate(podScenario({}, { nodes, pods: [], durationUs })).world;
  }

  const NEVER_JOINS_US = 1_000 * SECOND_US;

  it('expects no lease while new hosts wait for a seed that has not joined', () => {
    const world = runWithLateSeed(NEVER_JOINS_US, 60 * SECOND_US);
    const [, host, other] = world.machines;
    expect(viewOf(host, other.peer).grantedUs).to.be.below(0);
    expect(missingLeases(world, world.machines)).to.deep.equal([]);
  });

  it('expects no lease while new hosts wait for a pod host that is unavailable', () => {
    const { world } = simulate(podScenario({}, { pods: [], durationUs: 30 * SECOND_US }));
    for (const { disk } of world.machines) disk.records.delete('pods');
    world.machines[1].node.pods!.peerHosts.clear();
    const available = world.machines.filter(({ spec }) => spec.name !== 'france/host-3');
    expect(missingLeases(world, world.machines)).not.to.deep.equal([]);
    expect(missingLeases(world, available)).to.deep.equal([]);
  });

  for (const [when, joinsUs, durationUs] of [
    ['the seed has joined', 10 * SECOND_US, 30 * SECOND_US],
    ['delayed writes have expired', NEVER_JOINS_US, 100 * SECOND_US],
  ] as const)
    it(`expects leases once ${when}, even from hosts that have stored nothing`, () => {
      const world = runWithLateSeed(joinsUs, durationUs);
      expect(missingLeases(world, world.machines)).to.deep.equal([]);
      for (const { disk } of world.machines) disk.records.delete('pods');
      world.machines[1].node.pods!.peerHosts.clear();
      expect(missingLeases(world, world.machines)).to.include(
        'france/host-1 has no lease from france/host-2',
      );
    });

  it('expects leases from restarted hosts that have stored metadata, although a seed has not joined', () => {
    const world = runWithLateSeed(NEVER_JOINS_US, 100 * SECOND_US);
    const stepper = { clockOf: () => ({ monoUs: SECOND_US }) };
    const restarted = Object.assign(Object.create(world) as World, { stepper });
    world.machines[1].node.pods!.peerHosts.clear();
    expect(missingLeases(restarted, world.machines)).to.include(
      'france/host-1 has no lease from france/host-2',
    );
  });
});

describe('the recovery conditions for replicas', () => {
  it('expect no repair from hosts whose majority needs one that has not been healed', () => {
    const { world } = simulate(podScenario({}, { durationUs: 20 * SECOND_US }));
    const [, host] = world.machines;
    const core = world.machines.filter(({ spec }) => spec.name !== 'france/abroad');
    expect(mayLackLease(world, host, core)).to.equal(false);
    // After a reset, every listed host is joining, so all of them are needed.
    const stored = majorityOn(host)!;
    stored.set = { ...stored.set!, disks: stored.set!.disks.map((one) => ({ ...one, stage: 0 })) };
    expect([core, world.machines].map((healed) => mayLackLease(world, host, healed))).to.deep.equal([
      true,
      false,
    ]);
  });

  it('expect repair while hosts that have not been healed still grant leases', () => {
    const { world } = simulate(podScenario({}, { durationUs: 20 * SECOND_US }));
    const [, host] = world.machines;
    expect(mayLackLease(world, host, [host])).to.equal(false);
    for (const other of world.machines) if (other !== host) viewOf(host, other.peer).grantedUs = -Infinity;
    expect(mayLackLease(world, host, [host])).to.equal(true);
  });

  it('accept a stale replica only on a surplus host with an unfinished upload', () => {
    const scenario = podScenario({ people: 1, chunkBytes: 300, readsPpm: 0 });
    const { world } = simulate(scenario);
    const [{ id }] = world.podOwners.pods;
    const [, host] = world.machines;
    const record = host.disk.records.get(`pod/${id}`)!;
    host.disk.records.set(`pod/${id}`, {
      ...record,
      pod: { ...record.pod!, copy: { ...record.pod!.copy, versions: [] } },
    });
    const linesWith = (podCopies: number): string[] => {
      const parameters = { ...scenario.parameters, podCopies };
      const changed = Object.assign(Object.create(world) as World, { scenario: { ...scenario, parameters } });
      return divergentReplicas(changed, world.machines);
    };
    expect(linesWith(2)).to.have.length(1);
    Object.assign(host.node.pods!.entries.get(id)!, { staged: { uploads: [{}] } });
    expect([linesWith(2).length, linesWith(3).length]).to.deep.equal([0, 1]);
  });
});
