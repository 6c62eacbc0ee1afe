import { setDrift, shiftWallClock } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import type { World } from '../world/world.ts';
import { activeFaults } from '../base/active-faults.ts';
import type { FaultHandler } from './fault-handler.ts';
import { labelOfNodes, attachFault, detachFault } from './target-machines.ts';

type ClockFault = Extract<ResolvedNodeFault, { kind: 'clock' }>;

export const CLOCK_HANDLER: FaultHandler<ClockFault> = {
  label: labelOfNodes,
  begin(world, armed) {
    const { offsetUs, stepUs } = armed.fault;
    for (const machine of attachFault(world, armed)) {
      armed.affected++;
      shift(world, machine, offsetUs + stepUs);
      drift(world, machine);
    }
  },
  end(world, armed) {
    for (const machine of detachFault(world, armed)) {
      shift(world, machine, -armed.fault.offsetUs);
      drift(world, machine);
    }
  },
};

function shift({ faults, nowUs }: World, machine: Machine, byUs: number): void {
  const { jumpedUs } = machine;
  shiftWallClock(machine.clock, byUs);
  if (machine.jumpedUs > jumpedUs) faults.clockJumps.push({ machine, atUs: nowUs, byUs });
}

function drift(world: World, machine: Machine): void {
  let driftPpm = 0;
  for (const { fault } of activeFaults(machine, 'clock')) driftPpm += fault.driftPpm;
  setDrift(machine.clock, world.nowUs, driftPpm);
  // A jump or the new drift may make the node's alarm due earlier.
  world.stepper.setAlarm(machine);
}
