/** The crash point `drained`: a node that has been told to drain stops when a live node would exit. */
import { CleanStop } from '../../core/node/clean-stop.ts';
import { DRAIN } from '../../core/schema/kinds.ts';
import { activeFaults } from '../base/active-faults.ts';
import { hitsCrashPoint } from '../devices/disk.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { ArmedFault } from './fault-handler.ts';

function isStopping({ isUp, node }: Machine): boolean {
  return isUp && node.affiliation?.isStopping === true;
}

/** Returns true if a node is draining, or was told to during the fault. A paused node has not yet read that order. */
export function owesRestart({ scenario, nowUs }: World, machine: Machine, { beganUs }: ArmedFault): boolean {
  const wasTold = (scenario.orders ?? []).some(
    (order) =>
      order.kind === 'drain' &&
      order.nodes.includes(machine.spec.name) &&
      order.atUs >= beganUs &&
      order.atUs <= nowUs,
  );
  return isStopping(machine) || (machine.isUp && wasTold);
}

export class CleanStops {
  private readonly stops = new Map<Machine, CleanStop>();

  /** Returns true if a draining node may stop now. */
  private poll(world: World, machine: Machine): boolean {
    if (!isStopping(machine) || machine.pauses > 0) {
      this.stops.delete(machine);
      return false;
    }
    const stop = this.stops.get(machine) ?? new CleanStop();
    this.stops.set(machine, stop);
    const action = stop.poll(machine.node);
    if (action === 'store') world.operators.orderLocally(machine, DRAIN, {});
    if (action === 'stop') this.stops.delete(machine);
    return action === 'stop';
  }

  /** Stops the node if it has drained, and a fault waits for that. Returns true while the fault still waits. */
  pollCrashPoint(world: World, machine: Machine): boolean {
    if (!activeFaults(machine, 'crash').some(({ fault }) => fault.point === 'drained')) return false;
    return !(this.poll(world, machine) && hitsCrashPoint(world, machine, 'drained'));
  }
}
