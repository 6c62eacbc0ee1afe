import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import { actingOn } from '../base/active-faults.ts';
import { endNothing, type Harm, type Harms } from './fault-handler.ts';
import { labelOfNodes, layOn, liftFrom, machinesOf } from './on-nodes.ts';

type DeviceFault = Extract<
  ResolvedNodeFault,
  {
    kind:
      | 'tornWrite'
      | 'lostWrite'
      | 'bitRot'
      | 'fullDisk'
      | 'stalledDisk'
      | 'outOfMemory'
      | 'slowAccelerator'
      | 'failingAccelerator'
      | 'wrongAccelerator';
  }
>;

/** These faults only mark the machine. The devices in sim/devices check for them on each request and count the effects. */
const whileAsked = <F extends ResolvedNodeFault>(): Harm<F> => ({
  label: labelOfNodes,
  begin(world, armed) {
    layOn(world, armed);
  },
  end(world, armed) {
    liftFrom(world, armed);
  },
});

export const DEVICE_HARMS: Harms<DeviceFault> = {
  tornWrite: whileAsked(),
  lostWrite: {
    ...whileAsked(),
    end(world, armed) {
      // When the last such fault ends, the falsely acknowledged writes become durable.
      for (const machine of liftFrom(world, armed))
        if (actingOn(machine, 'lostWrite').length === 0) machine.platter.unflushed.clear();
    },
  },
  bitRot: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) {
        const { platter } = machine;
        if (platter.records.size === 0) continue;
        machine.loseDisk(world.nowUs, false);
        armed.affected++;
        for (const key of platter.records.keys()) platter.rotten.add(key);
      }
    },
    end: endNothing,
  },
  fullDisk: whileAsked(),
  stalledDisk: {
    ...whileAsked(),
    end(world, armed) {
      for (const machine of liftFrom(world, armed)) {
        const isStalled = actingOn(machine, 'stalledDisk').some(({ fault }) => fault.byUs === null);
        if (!isStalled) world.stepper.releaseHeld(machine);
      }
    },
  },
  outOfMemory: whileAsked(),
  slowAccelerator: whileAsked(),
  failingAccelerator: whileAsked(),
  wrongAccelerator: whileAsked(),
};
