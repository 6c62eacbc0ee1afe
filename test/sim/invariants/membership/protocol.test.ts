import { expect } from 'chai';
import { ALIVE, DEAD, SUSPECT } from '../../../../core/membership/member.ts';
import { LOADING } from '../../../../core/node/node-state.ts';
import {
  ACK,
  FIND_MEMBERS,
  NOTE_DEAD,
  NOTE_SUSPECTED,
  NOTED,
  PING,
  PING_REQ,
  RUN,
} from '../../../../core/schema/kinds.ts';
import type { Search } from '../../../../core/requests/search-state.ts';
import { TimersCheck } from '../../../../sim/invariants/runtime/timers.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { ReconnectionCheck } from '../../../../sim/invariants/membership/reconnection.ts';
import { ProbingCheck } from '../../../../sim/invariants/membership/probing.ts';
import { SuspicionTimeoutCheck } from '../../../../sim/invariants/membership/suspicion-timeout.ts';
import type { World } from '../../../../sim/world/world.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, US_FRONT } from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

/** Builds a note by `from` about `chosen`, listing its accusers. */
function noted(note: number, from: number, chosen: number, accusers: number[]) {
  const rejected = accusers.map((peer) => ({ peer, cluster: '', reason: 0 }));
  return envelopeOf(NOTED, from, -3, { note, chosen, struck: rejected });
}

describe('reconnection-attempts', () => {
  it('detects a member that requests member lists but never contacts lost members', () => {
    const { world, lineage } = createStage();
    const { node } = world.machines[FRANCE_FRONT];
    const invariant = new ReconnectionCheck(lineage);
    const violatedBy = (...asked: readonly number[]): number => {
      const before = invariant.violated;
      for (const to of asked) invariant.onSent(world, envelopeOf(FIND_MEMBERS, FRANCE_FRONT, to, {}));
      world.events++;
      invariant.onTick(world);
      return invariant.violated - before;
    };
    expect(violatedBy(FRANCE_COMPUTE)).to.equal(0);
    // The node remembers a member from a previous boot.
    node.known = [...node.known, { peer: US_FRONT, address: '' }];
    expect([violatedBy(FRANCE_COMPUTE), violatedBy(FRANCE_COMPUTE, US_FRONT)]).to.deep.equal([1, 0]);
    const { table } = node.membership!;
    const certificate = table.certificateAt(0);
    table.add(world.identities.rank(US_FRONT), { ...table.saidAt(1), peer: US_FRONT, certificate });
    expect(violatedBy(FRANCE_COMPUTE)).to.equal(0);
    table.setState(table.find(US_FRONT), world.identities.rank(US_FRONT), 1, DEAD);
    expect([violatedBy(FRANCE_COMPUTE), violatedBy(FRANCE_COMPUTE, US_FRONT)]).to.deep.equal([1, 0]);
  });
});

describe('member-probing', () => {
  /** Starts a probe from the French front node to its compute node. */
  function probe(invariant: ProbingCheck, world: World, n: number): void {
    world.machines[FRANCE_FRONT].node.membership!.probe.n = n;
    invariant.onSent(world, { ...envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items: [] }), n });
  }

  it('detects a node that does not answer a probe or does not suspect an unresponsive member', () => {
    const { world, lineage } = createStage();
    const invariant = new ProbingCheck(lineage);
    invariant.onHandled(world, envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items: [] }));
    world.events++;
    probe(invariant, world, 1_001);
    invariant.onTick(world);
    expect(reported(invariant)).to.deep.equal([
      'france/compute does not answer france/front when it is asked to',
    ]);
    world.nowUs += 1_000_000;
    world.machines[FRANCE_FRONT].node.membership!.score = 1;
    probe(invariant, world, 1_002);
    expect(reported(invariant)[1]).to.equal(
      'france/front does not suspect france/compute, which has not answered',
    );
  });

  it('requires no reply from a node whose admission had just expired, even if it has rejoined', () => {
    const { world, lineage } = createStage();
    const { node } = world.machines[FRANCE_COMPUTE];
    const invariant = new ProbingCheck(lineage);
    invariant.onHandled(world, envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items: [] }));
    node.membership = { ...node.membership! };
    world.events++;
    invariant.onTick(world);
    expect(reported(invariant)).to.deep.equal([]);
  });

  it('detects a node that stops probing, unless it had no target when the probe was due', () => {
    const lateAfter = (aloneUs: number | null): number => {
      const { world, lineage } = createStage();
      const { membership } = world.machines[FRANCE_FRONT].node;
      const { table } = membership!;
      const invariant = new ProbingCheck(lineage);
      probe(invariant, world, 1_001);
      if (aloneUs !== null) {
        world.nowUs += aloneUs;
        const rank = world.identities.rank(FRANCE_COMPUTE);
        const incarnation = table.incarnationAt(1);
        table.setState(1, rank, incarnation, DEAD);
        invariant.onNoted(world, noted(NOTE_DEAD, FRANCE_FRONT, FRANCE_COMPUTE, []));
        table.setState(1, rank, incarnation + 1, ALIVE);
      }
      world.nowUs += 3_500_000 - (aloneUs ?? 0);
      invariant.onTick(world);
      return invariant.violated;
    };
    expect([lateAfter(null), lateAfter(990_000), lateAfter(0)]).to.deep.equal([1, 0, 1]);
  });

  it('requires no indirect probe of a node whose admission has just expired', () => {
    const { world, lineage } = createStage();
    const { table } = world.machines[FRANCE_FRONT].node.membership!;
    const probed = (): string[] => {
      const invariant = new ProbingCheck(lineage);
      const body = { target: FRANCE_COMPUTE };
      const asked = envelopeOf(PING_REQ, FRANCE_COMPUTE, FRANCE_FRONT, body, { origin: FRANCE_COMPUTE });
      invariant.onHandled(world, asked);
      world.events++;
      invariant.onTick(world);
      return reported(invariant);
    };
    expect(probed()).to.deep.equal(['france/front does not probe france/compute when it is asked to']);
    const { wallUs } = world.stepper.clockOf(world.machines[FRANCE_FRONT]);
    world.nowUs += table.untilWallUsAt(table.find(FRANCE_COMPUTE)) - wallUs;
    expect(probed()).to.deep.equal([]);
  });

  it('requires a relay to forward only an ACK for the same boot of the requester', () => {
    // Sequence numbers restart at each boot, so a delayed ACK can carry the number of a newer indirect probe.
    const afterAckFor = (originBoot: number): string[] => {
      const { world, lineage } = createStage();
      const invariant = new ProbingCheck(lineage);
      const id = { origin: US_FRONT, originBoot: 2, n: 85 };
      invariant.onHandled(
        world,
        envelopeOf(PING_REQ, US_FRONT, FRANCE_FRONT, { target: FRANCE_COMPUTE }, id),
      );
      invariant.onSent(world, envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items: [] }, id));
      world.events++;
      invariant.onHandled(
        world,
        envelopeOf(ACK, FRANCE_COMPUTE, FRANCE_FRONT, { items: [] }, { ...id, originBoot }),
      );
      world.events++;
      invariant.onTick(world);
      return reported(invariant);
    };
    expect(afterAckFor(2)).to.deep.equal(['france/front does not answer us-east/front when it is asked to']);
    expect(afterAckFor(1)).to.deep.equal([]);
  });

  it('detects early probes and accepts probes on schedule', () => {
    for (const [afterUs, violated] of [
      [999_000, 1],
      [1_000_000, 0],
    ]) {
      const { world, lineage } = createStage();
      const { table } = world.machines[FRANCE_FRONT].node.membership!;
      const invariant = new ProbingCheck(lineage);
      probe(invariant, world, 1_001);
      world.nowUs += afterUs;
      table.setState(1, world.identities.rank(FRANCE_COMPUTE), table.incarnationAt(1), SUSPECT);
      world.machines[FRANCE_FRONT].node.membership!.score = 1;
      probe(invariant, world, 1_002);
      expect(invariant.violated).to.equal(violated);
    }
  });
});

describe('suspicions-timed', () => {
  it('detects a node declared dead too early or without time to refute', () => {
    const dieAfter = (passedUs: number, tellsUs: number): string[] => {
      const { world, lineage } = createStage();
      const invariant = new SuspicionTimeoutCheck(lineage);
      invariant.onNoted(world, noted(NOTE_SUSPECTED, FRANCE_FRONT, FRANCE_COMPUTE, [FRANCE_FRONT]));
      const begunUs = world.nowUs;
      world.nowUs = begunUs + tellsUs;
      const items = [{ peer: FRANCE_COMPUTE, state: SUSPECT }];
      invariant.onSent(world, envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items }));
      world.nowUs = begunUs + passedUs;
      invariant.onNoted(world, noted(NOTE_DEAD, FRANCE_FRONT, FRANCE_COMPUTE, [FRANCE_FRONT]));
      return reported(invariant);
    };
    expect(dieAfter(4_000_000, 0)).to.deep.equal([]);
    expect(dieAfter(3_900_000, 0)[0]).to.match(/dead after 3900000 µs instead of 4000000 µs/);
    expect(dieAfter(4_000_000, 3_900_000)[0]).to.match(/without giving it time to refute/);
  });

  it('detects a false accuser and counts each accuser once', () => {
    const members = Array.from({ length: 10 }, (_, i) =>
      tinyNode(`france/${i}`, 'france', 'eu/fr', ['compute'], ['a']),
    );
    const { world, lineage } = createStage({ nodes: [...tinyScenario().nodes, ...members] });
    const dieBy = (accusers: number[]): string[] => {
      const invariant = new SuspicionTimeoutCheck(lineage);
      invariant.onNoted(world, noted(NOTE_SUSPECTED, 5, FRANCE_COMPUTE, [5]));
      invariant.onNoted(world, noted(NOTE_SUSPECTED, FRANCE_FRONT, FRANCE_COMPUTE, [FRANCE_FRONT]));
      invariant.onSent(
        world,
        envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items: [{ peer: FRANCE_COMPUTE, state: SUSPECT }] }),
      );
      world.nowUs += 16_000_000;
      invariant.onNoted(world, noted(NOTE_DEAD, FRANCE_FRONT, FRANCE_COMPUTE, accusers));
      return reported(invariant);
    };
    expect(dieBy([FRANCE_FRONT, 5])).to.deep.equal([]);
    expect(dieBy([FRANCE_FRONT, 6])[0]).to.match(/citing france\/2, which made no accusation/);
    expect(dieBy([FRANCE_FRONT, FRANCE_FRONT])[0]).to.match(/dead after 16000000 µs instead of/);
  });
});

describe('timers-scheduled', () => {
  it('detects overdue work on an idle node', () => {
    const { world, lineage } = createStage();
    const invariant = new TimersCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    const pass = (): number => {
      world.nowUs += 3_000_000;
      for (const machine of world.machines) machine.node.wakeAtUs = 0;
      invariant.onTick(world);
      return invariant.violated;
    };
    pass();
    expect(reported(invariant)[0]).to.match(/^france\/front is late with its heartbeat$/);
    node.presence.nextBeatUs = Infinity;
    const before = reported(invariant).length;
    pass();
    expect(reported(invariant)[before]).to.match(/^france\/front is late to/);
    Object.assign(node, { phase: LOADING, retryAtUs: 1 });
    const then = reported(invariant).length;
    pass();
    expect(reported(invariant)[then]).to.equal('france/front is late to retry reading its disk');
  });

  it('detects a late wake-up time and a call without a timeout', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new TimersCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    invariant.onTick(world);
    expect(invariant.violated).to.equal(0);
    node.wakeAtUs = node.presence.nextBeatUs + 1;
    invariant.onTick(world);
    expect(reported(invariant)).to.deep.equal(['france/front would not wake in time with its heartbeat']);
    const { searches } = node.gateway!.searcher;
    const { user: origin, n } = unrestricted;
    const search = { key: 1, origin, originBoot: 0, n, asked: FRANCE_COMPUTE, silentAtUs: 5, deadlineUs: 9 };
    searches.add(search as Search, 5);
    const ask = (dueUs: number): number => {
      searches.deadlines.set(1, dueUs);
      invariant.onSent(world, sent(unrestricted, { kind: RUN, from: FRANCE_FRONT, to: FRANCE_COMPUTE }));
      return invariant.violated;
    };
    expect([ask(5), ask(9)]).to.deep.equal([1, 2]);
    expect(reported(invariant)[1]).to.match(/without setting a timeout/);
  });

  it('detects a periodic task without a timer', () => {
    const { world, lineage } = createStage();
    const invariant = new TimersCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    node.membership!.nextProbeUs = Number.MAX_SAFE_INTEGER;
    world.nowUs += 3_000_000;
    invariant.onTick(world);
    expect(reported(invariant)).to.include('france/front has no timer to probe members');
  });
});
