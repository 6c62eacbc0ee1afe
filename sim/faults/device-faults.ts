import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import { activeFaults } from '../base/active-faults.ts';
import { damagePods } from '../devices/pod-damage.ts';
import { endInstantFault, type FaultHandler, type FaultHandlers } from './fault-handler.ts';
import { labelOfNodes, attachFault, detachFault, machinesOf } from './target-machines.ts';

type DeviceFault = Extract<
  ResolvedNodeFault,
  {
    kind:
      | 'tornWrite'
      | 'lostWrite'
      | 'bitRot'
      | 'damage'
      | 'fullDisk'
      | 'stalledDisk'
      | 'outOfMemory'
      | 'slowAccelerator'
      | 'failingAccelerator'
      | 'wrongAccelerator';
  }
>;

/** These faults only mark the machine. The devices in sim/devices check for them on each request and count the effects. */
const passiveHandler = <F extends ResolvedNodeFault>(): FaultHandler<F> => ({
  label: labelOfNodes,
  begin(world, armed) {
    attachFault(world, armed);
  },
  end(world, armed) {
    detachFault(world, armed);
  },
});

export const DEVICE_HANDLERS: FaultHandlers<DeviceFault> = {
  tornWrite: passiveHandler(),
  lostWrite: {
    ...passiveHandler(),
    end(world, armed) {
      // When the last such fault ends, the falsely acknowledged writes become durable.
      for (const machine of detachFault(world, armed))
        if (activeFaults(machine, 'lostWrite').length === 0) machine.disk.unflushed.clear();
    },
  },
  bitRot: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) {
        const { disk } = machine;
        if (disk.records.size === 0) continue;
        machine.loseDisk(world.nowUs, 'corruption');
        armed.affected++;
        for (const key of disk.records.keys()) disk.rotten.add(key);
      }
    },
    end: endInstantFault,
  },
  damage: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault))
        armed.affected += damagePods(machine, armed.fault, armed.key, world.nowUs);
    },
    end: endInstantFault,
  },
  fullDisk: passiveHandler(),
  stalledDisk: {
    ...passiveHandler(),
    end(world, armed) {
      for (const machine of detachFault(world, armed)) {
        const isStalled = activeFaults(machine, 'stalledDisk').some(({ fault }) => fault.byUs === null);
        if (!isStalled) world.stepper.releaseHeld(machine);
      }
    },
  },
  outOfMemory: passiveHandler(),
  slowAccelerator: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of attachFault(world, armed)) world.stepper.batches.onSpeedChanged(machine);
    },
    end(world, armed) {
      for (const machine of detachFault(world, armed)) world.stepper.batches.onSpeedChanged(machine);
    },
  },
  failingAccelerator: passiveHandler(),
  wrongAccelerator: passiveHandler(),
};
