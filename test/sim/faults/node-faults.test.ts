import { expect } from 'chai';
import { READY, STORING } from '../../../core/node/node-state.ts';
import { WALL_EPOCH_US } from '../../../sim/base/clocks.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { World, type Watcher } from '../../../sim/world/world.ts';
import {
  at,
  localRequestsBetween,
  COMPUTE,
  instantFaultAt,
  nodeRecordOf,
  outcomesOf,
  runUntil,
  SECOND_US,
  withFaults,
} from '../support/faulty-world.ts';
import { countRefusals } from '../../support/rig.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

const BUSY: ResolvedFault[] = [
  { kind: 'crash', point: 'before-ack', ...at(10, 14) },
  { kind: 'tornWrite', ...at(14, 20) },
  { kind: 'restart', ...instantFaultAt(12) },
  { kind: 'restore', ...at(13, 21, ['france/front']) },
  { kind: 'slowNode', toPpm: 100_000, ...at(16, 22, ['france/front', 'france/compute']) },
  { kind: 'clock', driftPpm: 150, offsetUs: 2e6, stepUs: -30e6, ...at(5, 30, ['france/front']) },
  { kind: 'wipe', ...at(22, 23) },
  { kind: 'failingAccelerator', ppm: 500_000, ...at(24, 30) },
  { kind: 'wrongAccelerator', ppm: 500_000, ...at(30, 36) },
  { kind: 'otherVersion', version: 2, ...at(36, 37) },
];

describe('node fault injection', () => {
  it('keeps the digest and fault counts when repeated and in checking mode', () => {
    const runs = [false, false, true].map(
      (isChecking) => simulate(withFaults(...BUSY), { isChecking }).world,
    );
    expect(new Set(runs.map((world) => world.digest())).size).to.equal(1);
    const counts = runs.map(({ faults }) =>
      faults.counts.map(({ kind, fired, affected }) => [kind, fired, affected]),
    );
    expect(counts[1]).to.deep.equal(counts[0]);
    expect(counts[2]).to.deep.equal(counts[0]);
    expect(simulate(withFaults()).world.digest()).not.to.equal(runs[0].digest());
  });

  it('keeps the digest after a JSON round trip', () => {
    const copied = JSON.parse(JSON.stringify(BUSY)) as ResolvedFault[];
    expect(simulate(withFaults(...copied)).world.digest()).to.equal(
      simulate(withFaults(...BUSY)).world.digest(),
    );
  });

  it('continues identically from a checkpoint', () => {
    const world = new World(withFaults(...BUSY));
    world.start();
    world.run(16 * SECOND_US);
    const again = World.restore(world.checkpoint());
    world.run(60 * SECOND_US);
    again.run(60 * SECOND_US);
    expect(again.digest()).to.equal(world.digest());
  });

  describe('power', () => {
    const points = { 'before-sync': 1, 'before-ack': 2 } as const;
    for (const [point, version] of Object.entries(points) as [keyof typeof points, number][]) {
      it(`crash ${point}: the disk holds version ${version}, and the next boot increments it`, () => {
        const scenario = withFaults(
          { kind: 'crash', point, ...at(10, 20) },
          { kind: 'restart', ...instantFaultAt(12) },
        );
        const { world } = runUntil(scenario, 15);
        const { isUp, node, startCount } = world.machines[COMPUTE];
        const kept = nodeRecordOf(world.machines[COMPUTE]);
        expect([isUp, startCount, kept?.manifestVersion]).to.deep.equal([false, 2, version]);
        expect(world.faults.counts[0]).to.include({ fired: 1, affected: 1 });
        world.run(60 * SECOND_US);
        expect([node.phase, node.manifestVersion]).to.deep.equal([READY, version + 1]);
        expect(outcomesOf(world, 24, 40)).to.deep.equal(['OK']);
      });
    }

    it('a write takes effect only when it is synced', () => {
      const { world } = runUntil(withFaults(), 0.0005);
      expect(world.machines[COMPUTE].node.phase).to.equal(STORING);
      expect(nodeRecordOf(world.machines[COMPUTE])).to.equal(null);
      world.run(0.01 * SECOND_US);
      expect(nodeRecordOf(world.machines[COMPUTE])).to.include({ manifestVersion: 1 });
    });

    it('overlapping crashes last until the later end, and a restart ends both', () => {
      const both: ResolvedFault[] = [
        { kind: 'crash', ...at(10, 14) },
        { kind: 'crash', ...at(12, 20) },
      ];
      const { world } = runUntil(withFaults(...both), 16);
      expect(world.machines[COMPUTE].isUp).to.equal(false);
      world.run(21 * SECOND_US);
      expect(world.machines[COMPUTE].isUp).to.equal(true);
      const restarted = runUntil(withFaults(...both, { kind: 'restart', ...instantFaultAt(13) }), 21).world;
      expect(restarted.machines[COMPUTE].startCount).to.equal(2);
    });

    it('wipe: the node returns with the same id, a fresh boot number and a higher epoch', () => {
      const { world } = runUntil(withFaults({ kind: 'wipe', ...at(15, 16) }), 15.5);
      const machine = world.machines[COMPUTE];
      expect([machine.isUp, machine.disk.records.size, machine.bootCount]).to.deep.equal([false, 0, 1]);
      const before = world.machines[0].node.index!.directory.get(machine.peer)!.version;
      world.run(60 * SECOND_US);
      const after = world.machines[0].node.index!.directory.get(machine.peer)!;
      expect([machine.startCount, after.isQuarantined]).to.deep.equal([2, false]);
      expect(machine.bootCount).to.equal(Math.floor((WALL_EPOCH_US + 16 * SECOND_US) / 1_000));
      expect(after.version.epoch).to.equal(before.epoch + 16);
      expect(outcomesOf(world, 18, 40)).to.deep.equal(['OK']);
      expect(world.faults.counts[0]).to.include({ fired: 1, affected: 1 });
    });

    it('wipe with a wall clock set back: the lower epoch is ignored until the old entry expires', () => {
      const { world } = runUntil(
        withFaults(
          { kind: 'clock', driftPpm: 0, offsetUs: 0, stepUs: -3_600e6, ...at(14) },
          { kind: 'wipe', ...at(15, 16) },
        ),
        18,
      );
      const epochKnown = (): number => world.machines[0].node.index!.directory.get(COMPUTE)!.version.epoch;
      const { node } = world.machines[COMPUTE];
      expect(epochKnown()).to.be.greaterThan(node.epoch);
      world.run(24 * SECOND_US);
      expect(epochKnown()).to.equal(node.epoch);
      world.run(60 * SECOND_US);
      expect(outcomesOf(world, 24, 40)).to.deep.equal(['OK']);
    });

    it('wipe: device replies for the previous boot are not delivered', () => {
      const late: number[] = [];
      const { world } = runUntil(withFaults({ kind: 'wipe', ...at(12.4, 12.401) }), 60);
      for (const { node } of world.machines) late.push(countRefusals(node, 'too late'));
      expect(world.users.open).to.equal(0);
      expect(late[COMPUTE]).to.equal(0);
    });
  });

  describe('pause', () => {
    it('queued messages are handled before overdue timers', () => {
      const order: string[] = [];
      const scenario = withFaults({ kind: 'pause', ...at(15, 18, ['france/front']) });
      const watcher: Watcher = {
        onHandled: ({ nowUs }, { to, kind }) => {
          if (to === 0 && nowUs >= 18 * SECOND_US && nowUs < 18.02 * SECOND_US) order.push(`in ${kind}`);
        },
      };
      const world = new World(scenario, watcher);
      world.start();
      world.run(18 * SECOND_US - 1);
      const front = world.machines[0];
      const waiting = front.inbox!.size;
      expect(waiting).to.be.greaterThan(3);
      const { nextSweepUs } = front.node.index!;
      expect(nextSweepUs, 'the sweep is overdue').to.be.lessThan(16 * SECOND_US);
      for (let us = 18 * SECOND_US; front.inbox!.size > 0; us += 10) {
        expect(front.node.index!.nextSweepUs, 'no alarm before the inbox is empty').to.equal(nextSweepUs);
        world.run(us);
      }
      expect(order.length).to.be.at.least(waiting);
      world.run(18.1 * SECOND_US);
      expect(front.node.index!.nextSweepUs).to.be.greaterThan(18 * SECOND_US);
      expect(
        front.node.index!.directory.has(world.machines[COMPUTE].peer),
        'its heartbeats were queued',
      ).to.equal(true);
    });
  });

  describe('speed', () => {
    it('slowNode: steps and accelerator take ten times as long, and only while it lasts', () => {
      const { world } = runUntil(withFaults({ kind: 'slowNode', toPpm: 100_000, ...at(10, 20) }), 60);
      const computedUs = (from: number, until: number): number[] =>
        localRequestsBetween(world.users.requests, from, until).flatMap(({ answer, want, outputTokens }) =>
          answer === null
            ? []
            : [answer.computedUs / Math.ceil((want.contextTokens / 8_000 + outputTokens / 60) * 1e6)],
        );
      expect(Math.min(...computedUs(10, 19))).to.be.within(9.9, 10.1);
      expect(Math.max(...computedUs(25, 40))).to.be.within(0.99, 1.01);
      expect(world.faults.counts[0]).to.include({ fired: 1, affected: 1 });
      expect(world.machines[COMPUTE].speedPpm).to.equal(1e6);
    });

    it('overlapping slowdowns multiply', () => {
      const slow = { kind: 'slowNode', toPpm: 500_000 } as const;
      const { world } = runUntil(withFaults({ ...slow, ...at(10, 20) }, { ...slow, ...at(12, 18) }), 15);
      expect(world.machines[COMPUTE].speedPpm).to.equal(250_000);
      world.run(19 * SECOND_US);
      expect(world.machines[COMPUTE].speedPpm).to.equal(500_000);
    });
  });

  describe('another version of the wire format', () => {
    it('isolates the node from its peers until the fault ends', () => {
      const { world } = runUntil(withFaults({ kind: 'otherVersion', version: 2, ...at(12, 25) }), 60);
      expect(world.tally.dropped['other version']).to.be.greaterThan(10);
      expect(world.faults.counts[0].affected).to.equal(world.tally.dropped['other version']);
      expect(outcomesOf(world, 18, 24)).to.deep.equal(['NO_CAPABLE_NODE']);
      expect(outcomesOf(world, 28, 40)).to.deep.equal(['OK']);
      expect(world.users.open).to.equal(0);
      expect(world.machines[COMPUTE].startCount).to.equal(3);
    });

    it('works between nodes that share it', () => {
      const both = ['france/front', 'france/compute'];
      const { world } = runUntil(withFaults({ kind: 'otherVersion', version: 2, ...at(12, null, both) }), 60);
      expect(outcomesOf(world, 20, 40)).to.deep.equal(['OK']);
    });
  });

  it('fires each fault once and reverts its effects when it ends', () => {
    const { world } = runUntil(withFaults(...BUSY), 60);
    for (const { faults, offBy, clock, speedPpm, wireVersion } of world.machines) {
      expect([faults.length, offBy.size, clock.driftPpm, speedPpm, wireVersion]).to.deep.equal([
        0,
        0,
        0,
        1e6,
        PROTOCOL,
      ]);
    }
    for (const { kind, armed, fired, affected } of world.faults.counts)
      expect([armed, fired, affected > 0], kind).to.deep.equal([1, 1, kind !== 'tornWrite']);
  });
});
