import { backUp, restoreBackup, wipeDisk, salvageDisk } from '../devices/disk.ts';
import type { Machine } from '../world/machine.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import type { World } from '../world/world.ts';
import { activeFaults } from '../base/active-faults.ts';
import { owesRestart } from './clean-stops.ts';
import { CLOCK_HANDLER } from './clock-faults.ts';
import { DEVICE_HANDLERS } from './device-faults.ts';
import { endInstantFault, type ArmedFault, type FaultHandler, type FaultHandlers } from './fault-handler.ts';
import { labelOfNodes, attachFault, detachFault, machinesOf } from './target-machines.ts';
import { PROTOCOL } from '../../core/node/version.ts';

export const NODE_HANDLERS: FaultHandlers<ResolvedNodeFault> = {
  crash: {
    label: (fault) => labelOfNodes(fault) + (fault.point === undefined ? '' : ` ${fault.point}`),
    begin(world, armed) {
      if (armed.fault.point !== undefined) attachFault(world, armed);
      else for (const machine of machinesOf(world, armed.fault)) powerOff(world, machine, armed);
    },
    end(world, armed) {
      // Only a restart ends a drain, so a node that is still busy is stopped, as a live one is after `drainTimeout`.
      for (const machine of detachFault(world, armed))
        if (armed.fault.point === 'drained' && owesRestart(world, machine, armed)) restart(world, machine);
      powerOn(world, armed);
    },
  },
  wipe: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) {
        powerOff(world, machine, armed);
        wipeDisk(machine);
        machine.loseDisk(world.nowUs, 'wipe');
      }
    },
    end: powerOn,
  },
  restore: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) backUp(machine, armed);
    },
    end(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) {
        if (machine.isUp) {
          world.orders.resubmissions.keep(machine);
          world.stepper.crash(machine);
        }
        restoreBackup(machine, armed);
        if (armed.fault.isSalvage === true) salvageDisk(world, machine);
        machine.loseDisk(world.nowUs, 'restore');
        armed.affected++;
        if (machine.offBy.size === 0) world.stepper.boot(machine);
      }
    },
  },
  restart: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) {
        if (world.autoscaler.keepsOff(machine)) continue;
        armed.affected++;
        machine.offBy.clear();
        restart(world, machine);
      }
    },
    end: endInstantFault,
  },
  pause: {
    label: labelOfNodes,
    begin(world, armed) {
      for (const machine of machinesOf(world, armed.fault)) {
        if (machine.isUp) armed.affected++;
        machine.pauses++;
      }
    },
    end(world, { fault }) {
      for (const machine of machinesOf(world, fault)) {
        machine.pauses--;
        if (machine.pauses === 0) world.stepper.resume(machine);
      }
    },
  },
  slowNode: {
    label: (fault) => `${labelOfNodes(fault)} to ${fault.toPpm / 10_000} %`,
    begin(world, armed) {
      for (const machine of attachFault(world, armed)) {
        armed.affected++;
        setSpeed(world, machine);
      }
    },
    end(world, armed) {
      for (const machine of detachFault(world, armed)) setSpeed(world, machine);
    },
  },
  otherVersion: versionHandler(),
  clock: CLOCK_HANDLER,
  ...DEVICE_HANDLERS,
};

function powerOff(world: World, machine: Machine, armed: ArmedFault): void {
  machine.offBy.add(armed);
  if (machine.isUp || armed.fault.kind === 'wipe') armed.affected++;
  if (machine.isUp) world.stepper.crash(machine);
}

function powerOn(
  world: World,
  armed: ArmedFault<Extract<ResolvedNodeFault, { kind: 'crash' | 'wipe' }>>,
): void {
  for (const machine of machinesOf(world, armed.fault)) {
    if (machine.offBy.delete(armed) && machine.offBy.size === 0 && !machine.isUp) world.stepper.boot(machine);
  }
}

function restart(world: World, machine: Machine): void {
  if (machine.isUp) world.stepper.crash(machine);
  world.stepper.boot(machine);
}

function setSpeed(world: World, machine: Machine): void {
  machine.speedPpm = machine.spec.speedPpm;
  for (const { fault } of activeFaults(machine, 'slowNode'))
    machine.speedPpm = Math.max(1, Math.floor((machine.speedPpm * fault.toPpm) / 1_000_000));
  world.stepper.batches.onSpeedChanged(machine);
}

/** The fault is applied in every thread of a partitioned world, because receivers must know the sender's wire version. */
function versionHandler(): FaultHandler<Extract<ResolvedNodeFault, { kind: 'otherVersion' }>> {
  const speakAgain = (world: World, machines: readonly Machine[]): void => {
    for (const machine of machines) {
      machine.wireVersion = activeFaults(machine, 'otherVersion').at(-1)?.fault.version ?? PROTOCOL;
      if (world.owns(machine) && machine.isUp) restart(world, machine);
    }
  };
  return {
    label: (fault) => `version ${fault.version} ${fault.nodes.join(', ')}`,
    begin: (world, armed) => speakAgain(world, attachFault(world, armed, true)),
    end: (world, armed) => speakAgain(world, detachFault(world, armed)),
  };
}

/** Returns true if two nodes use the same wire version. Otherwise counts the rejection against the responsible faults. */
export function haveSameVersion(left: Machine, right: Machine): boolean {
  if (left.wireVersion === right.wireVersion) return true;
  const faults = new Set([...activeFaults(left, 'otherVersion'), ...activeFaults(right, 'otherVersion')]);
  for (const armed of faults) armed.affected++;
  return false;
}
