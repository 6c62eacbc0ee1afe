import { expect } from 'chai';
import { SESSION } from '../../../../core/schema/kinds.ts';
import { createInvariants, INVARIANTS } from '../../../../sim/invariants/all.ts';
import { MonotonicClocksCheck } from '../../../../sim/invariants/runtime/monotonic-clocks.ts';
import { PartitionsCheck } from '../../../../sim/invariants/runtime/partitions.ts';
import { MessageConservationCheck } from '../../../../sim/invariants/runtime/message-conservation.ts';
import { TableBoundsCheck } from '../../../../sim/invariants/runtime/table-bounds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, US_FRONT } from '../stage.ts';

describe('the invariants', () => {
  it('have distinct names and a statement each', () => {
    const invariants = createInvariants(new Lineage(), true);
    expect(new Set(INVARIANTS).size).to.equal(invariants.length);
    for (const { promise } of invariants) expect(promise).to.match(/^[a-z].*\w$/);
  });

  it('tables-bounded detects a table that exceeds its limit', () => {
    const { world, lineage } = createStage();
    const invariant = new TableBoundsCheck(lineage);
    invariant.onTick(world);
    expect(invariant.checked).to.be.greaterThan(8);
    expect(invariant.violated).to.equal(0);
    const { compute } = world.machines[FRANCE_COMPUTE].node;
    for (let i = 0; i < 21; i++) compute!.jobs.push(Object.create(null));
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.equal('france/compute holds 21 jobs, at most 20 are allowed');
    // After a limit is lowered, a table may keep its entries but must not grow.
    const { config, index } = world.machines[US_FRONT].node;
    const before = invariant.violated;
    const parameters = { ...config.parameters, maxDirectory: 1 };
    Object.defineProperty(config, 'parameters', { value: parameters });
    const holds = (size: number): string | undefined => {
      Object.defineProperty(index!.directory, 'size', { value: size, configurable: true });
      invariant.onTick(world);
      return invariant.breaches.slice(before).findLast(({ what }) => /directory/.test(what))?.what;
    };
    expect([holds(3), holds(3), holds(2)]).to.deep.equal([undefined, undefined, undefined]);
    expect(holds(3)).to.equal('us-east/front holds 3 nodes in its directory, at most 1 are allowed');
  });

  it('messages-conserved detects a missing envelope', () => {
    const { world, lineage } = createStage();
    const invariant = new MessageConservationCheck(lineage);
    invariant.onTick(world);
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    world.tally.handled[SESSION]--;
    world.nowUs += 10_000_000;
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.equal('1 envelopes are missing from the counts');
  });

  it('monotonic-clocks detects a clock that goes backwards or drifts too far, but allows a reset at boot', () => {
    const { world, lineage } = createStage();
    const invariant = new MonotonicClocksCheck(lineage);
    const machine = world.machines[FRANCE_FRONT];
    const step = (passedUs: number, monoUs: number) => {
      world.nowUs += passedUs;
      invariant.onStep(world, machine, monoUs);
      return [invariant.checked, invariant.violated];
    };
    expect(step(0, 5_000_000)).to.deep.equal([0, 0]);
    expect(step(1_000_000, 6_000_200)).to.deep.equal([1, 0]);
    expect(step(1_000_000, 6_999_000)).to.deep.equal([2, 1]);
    expect(step(1_000_000, 6_998_999)).to.deep.equal([3, 2]);
    machine.startCount++;
    expect(step(1_000_000, 0)).to.deep.equal([3, 2]);
    expect(step(1_000_000, 1_000_000)).to.deep.equal([4, 2]);
  });

  it('partitions-respected detects a message sent during a partition and delivered after it', () => {
    const { world, lineage } = createStage(tinyScenario());
    const invariant = new PartitionsCheck(lineage);
    const [cut] = world.faults.counts;
    const session = sent(world.users.requests[0], { kind: SESSION, from: FRANCE_FRONT, to: US_FRONT });
    const arrive = (event: number, cause: number) => {
      world.events = event;
      invariant.onHandled(world, session, cause);
      return invariant.violated;
    };
    expect(arrive(100, 90)).to.equal(0);
    cut.isOn = true;
    expect(arrive(200, 190)).to.equal(0);
    expect(arrive(300, 195)).to.equal(0);
    cut.isOn = false;
    expect(arrive(400, 350)).to.equal(0);
    expect(arrive(401, 250)).to.equal(1);
    expect(invariant.breaches[0].what).to.equal(
      'HEARTBEAT/session from france/front to us-east/front came through “cut france ↔ us-east”',
    );
    // The partition starts again. The message was sent between the two partitions.
    cut.isOn = true;
    cut.fired++;
    expect(arrive(500, 450)).to.equal(1);
  });

  it('partitions-respected detects a network that ignores partitions', () => {
    const simulation = new Simulation(tinyScenario());
    simulation.world.network.isClear = () => true;
    while (!simulation.isDone) simulation.advance();
    const { verdict, reasons } = simulation.verdict();
    expect(verdict).to.equal('violated');
    expect(reasons[0]).to.match(
      /^partitions-respected: .* came through “cut france ↔ us-east” \(at \d+ µs, event \d+\)$/,
    );
  });
});
