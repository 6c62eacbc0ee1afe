import { expect } from 'chai';
import { INCARNATIONS } from '../../../core/membership/incarnation.ts';
import { ACCELERATOR, DISK, OBSERVER } from '../../../core/kernel/peers.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { MEMBERSHIP_KEY, NODE_KEY, recordOf } from '../../../core/schema/disk-records.ts';
import { DISK_FAILED, DISK_FINE, DISK_FULL } from '../../../core/schema/disk-conditions.ts';
import {
  INFERRED,
  LOAD,
  LOADED,
  NOTES,
  STORE,
  STORED,
  type Inferred,
  type Loaded,
  type Noted,
} from '../../../core/schema/kinds.ts';
import { LOADING, READY, STORING } from '../../../core/node/node-state.ts';
import { OK } from '../../../core/schema/outcomes.ts';
import { isDerived } from '../../../sim/devices/accelerator.ts';
import { completeWrite, store } from '../../../sim/devices/disk.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { World } from '../../../sim/world/world.ts';
import { envelopeOf, loadPageOf, Rig, countRefusals } from '../../support/rig.ts';
import {
  at,
  COMPUTE,
  instantFaultAt,
  nodeRecordOf,
  outcomesOf,
  runUntil,
  SECOND_US,
  withFaults,
} from '../support/faulty-world.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';
import { explain, codeOf } from '../../../core/wording/reason.ts';

describe('disks', () => {
  it('apply writes in request order, even if they complete out of order', () => {
    const { world } = runUntil(tinyScenario(), 5);
    const machine = world.machines[COMPUTE];
    const asked = [recordOf({ node: { epoch: 1, manifestVersion: 1 } }), null].map((record, i) =>
      envelopeOf(STORE, machine.peer, DISK, { writes: [{ key: 'x', record }] }, { n: 900 + i }),
    );
    for (const envelope of asked) store(machine, envelope);
    for (const envelope of asked.toReversed()) expect(completeWrite(world, machine, envelope)).to.equal(true);
    expect(machine.disk.records.has('x')).to.equal(false);
    expect(machine.disk.writes).to.deep.equal([]);
  });
});

describe('disk faults', () => {
  it('tornWrite: the node reports the torn record as corrupt and starts with fresh state', () => {
    const { world, notes } = runUntil(
      withFaults(
        { kind: 'tornWrite', ...at(10, 20) },
        { kind: 'crash', point: 'before-sync', ...at(10, 14) },
        { kind: 'restart', ...instantFaultAt(12) },
      ),
      60,
    );
    expect(notes).to.deep.equal(['france/compute corrupt 14 s']);
    const { node } = world.machines[COMPUTE];
    expect([node.epoch, node.manifestVersion, node.phase]).to.deep.equal([
      Math.floor(2 ** 40 / SECOND_US + 14),
      1,
      READY,
    ]);
    expect(world.faults.counts.map(({ affected }) => affected)).to.deep.equal([1, 1, 1]);
    expect(outcomesOf(world, 20, 40)).to.deep.equal(['OK']);
  });

  it('lostWrite: an acknowledged write is lost in a crash, so the node reuses a version', () => {
    const lying = { kind: 'lostWrite', ...at(10, 20) } as const;
    const restarts = [12, 14].map((s): ResolvedFault => ({ kind: 'restart', ...instantFaultAt(s) }));
    const { world } = runUntil(withFaults(lying, ...restarts), 13);
    expect(world.machines[COMPUTE].node.manifestVersion).to.equal(2);
    world.run(19 * SECOND_US);
    expect(world.machines[COMPUTE].node.manifestVersion, 'not 3').to.equal(2);
    expect(world.faults.counts[0]).to.include({ fired: 1, affected: 2 });
    world.run(21 * SECOND_US);
    world.stepper.crash(world.machines[COMPUTE]);
    expect(nodeRecordOf(world.machines[COMPUTE]), 'flushed when the fault ended').to.include({
      manifestVersion: 2,
    });
  });

  it('bitRot: LOADED reports corruption, and a new epoch supersedes earlier announcements', () => {
    const loaded: Loaded[] = [];
    const scenario = withFaults(
      { kind: 'bitRot', ...instantFaultAt(10) },
      { kind: 'restart', ...instantFaultAt(12) },
    );
    const { world } = simulate(scenario, {
      watchers: [
        {
          onHandled: ({ nowUs }, { kind, from, to, body }) => {
            if (kind === LOADED && from === DISK && to === COMPUTE && nowUs > 0) loaded.push(body);
          },
        },
      ],
    });
    expect(loaded.map(({ entries, corrupt }) => [entries, corrupt])).to.deep.equal([
      [[], []],
      [[], [MEMBERSHIP_KEY, NODE_KEY]],
    ]);
    const { node, peer } = world.machines[COMPUTE];
    expect(world.machines[0].node.index!.directory.get(peer)!.version).to.deep.equal({
      epoch: node.epoch,
      version: 1,
    });
    expect(world.faults.counts[0]).to.include({ fired: 1, affected: 1 });
    expect(outcomesOf(world, 14, 40)).to.deep.equal(['OK']);
  });

  it('fullDisk: the node retries every second and becomes ready only once its version is stored', () => {
    const stored: number[] = [];
    const scenario = withFaults(
      { kind: 'fullDisk', ...at(10, 15) },
      { kind: 'restart', ...instantFaultAt(11) },
    );
    const { world, notes } = runUntil(scenario, 14.5);
    const { node } = world.machines[COMPUTE];
    expect([node.phase, nodeRecordOf(world.machines[COMPUTE])?.manifestVersion]).to.deep.equal([STORING, 1]);
    expect(notes).to.deep.equal([11, 12, 13, 14].map((s) => `france/compute unstored ${s} s`));
    expect(world.faults.counts[0]).to.include({ fired: 1, affected: 4 });
    world.run(60 * SECOND_US);
    expect([node.phase, node.manifestVersion]).to.deep.equal([READY, 2]);
    expect(outcomesOf(world, 18, 40)).to.deep.equal(['OK']);
    simulate(scenario, {
      watchers: [
        {
          onHandled: (_world, { kind, to, body }) => {
            if (kind === STORED && to === COMPUTE) stored.push(body.condition);
          },
        },
      ],
    });
    // On its first boot the node stores its own record, then its member list.
    expect(stored).to.deep.equal([
      DISK_FINE,
      DISK_FINE,
      DISK_FULL,
      DISK_FULL,
      DISK_FULL,
      DISK_FULL,
      DISK_FINE,
    ]);
  });

  it('stalledDisk: replies arrive when the fault ends, or after the given delay', () => {
    const restart: ResolvedFault = { kind: 'restart', ...instantFaultAt(11) };
    const held = runUntil(withFaults({ kind: 'stalledDisk', byUs: null, ...at(10, 20) }, restart), 19).world;
    expect(held.machines[COMPUTE].node.phase).not.to.equal(READY);
    expect(held.machines[COMPUTE].disk.held).to.have.length(1);
    held.census();
    held.run(21 * SECOND_US);
    expect(held.machines[COMPUTE].node.phase).to.equal(READY);
    expect(held.faults.counts[0]).to.include({ fired: 1, affected: 1 });
    const late = runUntil(withFaults({ kind: 'stalledDisk', byUs: 2e6, ...at(10, 20) }, restart), 14.9).world;
    expect(late.machines[COMPUTE].node.phase).not.to.equal(READY);
    late.run(15.1 * SECOND_US);
    expect(late.machines[COMPUTE].node.phase, 'a LOAD and a STORE, 2 s each').to.equal(READY);
  });

  it('a crash discards a stalled disk’s pending replies', () => {
    const { world } = runUntil(
      withFaults(
        { kind: 'stalledDisk', byUs: null, ...at(10, 20) },
        { kind: 'restart', ...instantFaultAt(11) },
        { kind: 'crash', ...at(12, 13) },
      ),
      40,
    );
    expect(world.machines[COMPUTE].node.phase).to.equal(READY);
    expect(countRefusals(world.machines[COMPUTE].node, 'too late')).to.equal(0);
    world.census();
  });
});

describe('clock faults', () => {
  const drifting = (driftPpm: number): ResolvedScenario =>
    tinyScenario({
      faults: [{ kind: 'clock', driftPpm, offsetUs: 0, stepUs: 0, ...at(0, null, ['france/front']) }],
    });

  /** Returns the simulated times, in µs, at which the front node sends session heartbeats. */
  function beatsOf(scenario: ResolvedScenario): number[] {
    const beats: number[] = [];
    const world = new World(scenario);
    world.start();
    let next = 0;
    while (world.nowUs < scenario.durationUs && Number.isFinite(world.nextUs)) {
      world.run(world.nextUs);
      const { nextBeatUs } = world.machines[0].node.bridge!.sessions;
      if (nextBeatUs !== next) beats.push(world.nowUs);
      next = nextBeatUs;
    }
    return beats.slice(2);
  }

  it('drift changes the heartbeat interval in proportion', () => {
    for (const [driftPpm, gapUs] of [
      [-200, 1_000_200],
      [0, 1_000_000],
      [200, 999_800],
    ]) {
      const beats = beatsOf(drifting(driftPpm));
      expect(beats.length).to.be.greaterThan(50);
      const meanUs = (beats[beats.length - 1] - beats[0]) / (beats.length - 1);
      expect(meanUs, `${driftPpm} ppm`).to.be.within(gapUs - 20, gapUs + 120);
    }
  });

  it('clock faults move wallUs both ways, and monoUs only forwards', () => {
    const faults: ResolvedFault[] = [
      { kind: 'clock', driftPpm: 150, offsetUs: 2e6, stepUs: 0, ...at(10, 30, ['france/front']) },
      { kind: 'clock', driftPpm: -200, offsetUs: 0, stepUs: -30e6, ...at(20, 25, ['france/front']) },
    ];
    const world = new World(withFaults(...faults));
    const seen: { monoUs: number; wallUs: number }[] = [];
    world.start();
    for (let s = 0; s <= 40; s++) {
      world.run(s * SECOND_US);
      seen.push(world.stepper.clockOf(world.machines[0]));
    }
    for (let i = 1; i < seen.length; i++) {
      const perSecondUs = seen[i].monoUs - seen[i - 1].monoUs;
      const jumpUs = i === 10 ? 2e6 : 0;
      expect(perSecondUs - jumpUs).to.be.within(999_799, 1_000_201);
    }
    const offUs = (s: number): number => seen[s].wallUs - 2 ** 40 - s * SECOND_US;
    expect([5, 15, 22, 27, 35].map(offUs)).to.deep.equal([0, 2e6, -28e6, -28e6, -30e6]);
    expect(world.faults.counts.map(({ affected }) => affected)).to.deep.equal([1, 1]);
  });

  it('requests succeed while the wall clock offset is within the skew bound', () => {
    const { world } = runUntil(
      withFaults({ kind: 'clock', driftPpm: 0, offsetUs: 20e6, stepUs: 0, ...at(5) }),
      60,
    );
    expect(outcomesOf(world, 6, 40)).to.deep.equal(['OK']);
  });

  it('a compute node returns DEADLINE_EXCEEDED when its clock offset exceeds the skew bound', () => {
    const { world } = runUntil(
      withFaults({ kind: 'clock', driftPpm: 0, offsetUs: 90e6, stepUs: 0, ...at(5) }),
      60,
    );
    expect(outcomesOf(world, 6, 40)).to.deep.equal(['DEADLINE_EXCEEDED']);
  });
});

describe('accelerator faults', () => {
  function inferredOf(scenario: ResolvedScenario): { world: World; inferred: Inferred[] } {
    const inferred: Inferred[] = [];
    const { world } = simulate(scenario, {
      watchers: [
        {
          onHandled: ({ nowUs }, { kind, from, to, body }) => {
            const isMeant = kind === INFERRED && from === ACCELERATOR && to === COMPUTE;
            if (isMeant && nowUs >= 10 * SECOND_US) inferred.push(body);
          },
        },
      ],
    });
    return { world, inferred };
  }

  it('outOfMemory: jobs fail with that reason, and another node takes over if one exists', () => {
    const fault: ResolvedFault = { kind: 'outOfMemory', ...at(10) };
    const alone = inferredOf(withFaults(fault));
    const failed = alone.inferred.filter(({ answer }) => answer === null);
    expect(new Set(failed.map(({ error }) => explain(error)))).to.deep.equal(new Set(['out of memory']));
    expect(alone.world.faults.counts[0].affected).to.equal(failed.length);
    expect(outcomesOf(alone.world, 10, 40)).to.deep.equal(['NO_CAPABLE_NODE']);
    const extra = tinyNode('france/other', 'france', 'eu/fr', ['compute'], ['a']);
    const { nodes } = tinyScenario();
    const two = { ...withFaults(fault), nodes: [...nodes, extra] };
    expect(outcomesOf(simulate(two).world, 10, 40)).to.deep.equal(['OK']);
  });

  it('slowAccelerator: slows inference but not protocol steps', () => {
    const fault: ResolvedFault = { kind: 'slowAccelerator', toPpm: 250_000, ...at(10) };
    const plain = inferredOf(withFaults()).inferred;
    const { inferred, world } = inferredOf(withFaults(fault));
    expect(world.faults.counts[0].affected).to.be.greaterThan(5);
    const last = inferred[inferred.length - 1];
    const same = plain.find(({ answer }) => answer?.hash === last.answer?.hash)!;
    expect(last.computedUs / same.computedUs).to.be.within(3.999, 4.001);
    expect(world.machines[COMPUTE].speedPpm).to.equal(1e6);
  });

  it('failingAccelerator: fails jobs at about the given rate and counts them', () => {
    const { world, inferred } = inferredOf(
      withFaults({ kind: 'failingAccelerator', ppm: 500_000, ...at(10) }),
    );
    const failed = inferred.filter(({ error }) => codeOf(error) === 'device-lost');
    expect(world.faults.counts[0].affected).to.equal(failed.length);
    expect(failed.length / inferred.length).to.be.within(0.15, 0.85);
  });

  it('failingAccelerator: breaks a stream that began before the fault', () => {
    const streaming = { streamedPpm: 1_000_000, cancelledPpm: 0, cancelWithinUs: 0, invalidPpm: 0 };
    const flap = { onUs: [200_000, 200_000], offUs: [500_000, 500_000] };
    const scenario = withFaults({ kind: 'failingAccelerator', ppm: 1_000_000, flap, ...at(10, 40) });
    const workloads = scenario.workloads.map((users) => ({
      ...users,
      streaming,
      generatedTokens: [200, 200],
    }));
    const { world } = inferredOf({ ...scenario, workloads });
    const broken = world.users.requests.filter(
      ({ firstTokenUs, code }) => firstTokenUs !== null && code > OK,
    );
    expect(broken.length).to.be.greaterThan(0);
    for (const { refused } of broken) expect(refused?.reason?.code).to.equal('stream-broke');
  });

  it('wrongAccelerator: wrong answers reach users, and only the simulator detects them', () => {
    const { world } = inferredOf(withFaults({ kind: 'wrongAccelerator', ppm: 400_000, ...at(10, 30) }));
    const answered = world.users.requests.filter(({ code }) => code === OK);
    const wrong = answered.filter(({ answer, want }) => !isDerived(answer!.answer, want.prompt, want.model));
    expect(wrong.length).to.be.greaterThan(0);
    expect(world.faults.counts[0].affected).to.equal(wrong.length);
    for (const { answer } of wrong) expect(answer!.servedBy).to.equal(COMPUTE);
  });
});

describe('a node with a failing disk', () => {
  /** Boots a rig's front node, so that the test can supply the disk's replies. */
  function start(): { rig: Rig; asked: () => Envelope } {
    const rig = new Rig();
    rig.boot('front');
    return { rig, asked: () => rig.wire.shift()! };
  }

  /** Replaces the body of a disk reply. */
  const condition = ({ kind, from, to, ...rest }: Envelope, body: unknown): Envelope =>
    envelopeOf(kind, from, to, body, { origin: rest.origin, originBoot: rest.originBoot, n: rest.n });

  it('reports the failure, and retries a read or write after one second', () => {
    const { rig, asked } = start();
    const { node } = rig.station('front');
    const refused = rig.deliver(condition(asked(), { ...loadPageOf(new Map()), condition: DISK_FAILED }));
    expect(refused.map(({ to, body }) => [to, NOTES[(body as Noted).note]])).to.deep.equal([
      [OBSERVER, 'unstored'],
    ]);
    expect([node.phase, node.wakeAtUs]).to.deep.equal([LOADING, SECOND_US]);
    expect(rig.wake('front'), 'an early wake-up sends nothing').to.deep.equal([]);
    rig.nowUs += SECOND_US;
    expect(rig.wake('front').map(({ kind }) => kind)).to.deep.equal([LOAD]);
    expect(node.wakeAtUs).to.equal(NEVER_US);
    rig.pumpOne();
    const first = condition(asked(), { condition: DISK_FULL });
    rig.deliver(first);
    expect([node.phase, node.manifestVersion]).to.deep.equal([STORING, 1]);
    rig.nowUs += SECOND_US;
    const [again] = rig.wake('front');
    const record = recordOf({ node: { epoch: node.epoch, manifestVersion: 1 } });
    const membership = recordOf({ membership: { incarnation: INCARNATIONS, known: [] } });
    const writes = [
      { key: NODE_KEY, record },
      { key: MEMBERSHIP_KEY, record: membership },
    ];
    expect([again.kind, again.body]).to.deep.equal([STORE, { writes }]);
    rig.pump();
    expect([node.phase, node.retryAtUs]).to.deep.equal([READY, NEVER_US]);
  });

  it('reads page by page, and starts over after a failed page', () => {
    const { rig, asked } = start();
    const { node } = rig.station('front');
    const old = { key: NODE_KEY, record: recordOf({ node: { epoch: 5, manifestVersion: 77 } }) };
    const page = { entries: [old], corrupt: [], next: NODE_KEY, condition: DISK_FINE };
    const [more] = rig.deliver(condition(asked(), page));
    expect([more.kind, more.body, node.phase]).to.deep.equal([LOAD, { after: NODE_KEY }, LOADING]);
    rig.deliver(condition(asked(), { ...loadPageOf(new Map()), condition: DISK_FAILED }));
    rig.nowUs += SECOND_US;
    const [again] = rig.wake('front');
    expect([again.kind, again.body]).to.deep.equal([LOAD, { after: '' }]);
    rig.pump();
    expect([node.phase, node.manifestVersion], 'the partial read is discarded').to.deep.equal([READY, 1]);
  });
});
