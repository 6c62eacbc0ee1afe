import type { Machine } from '../world/machine.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import type { World } from '../world/world.ts';
import type { ArmedFault } from './fault-handler.ts';

export function labelOfNodes({ kind, nodes }: ResolvedNodeFault): string {
  return `${kind} ${nodes.join(', ')}`;
}

/** Returns a fault's target machines in this part of the world, or in all parts if `isForAll` is set. */
export function machinesOf(world: World, { nodes }: ResolvedNodeFault, isForAll = false): Machine[] {
  const named = nodes.map((name) => world.machines.find(({ spec }) => spec.name === name)!);
  return isForAll ? named : named.filter((machine) => world.owns(machine));
}

export function attachFault<F extends ResolvedNodeFault>(
  world: World,
  armed: ArmedFault<F>,
  isForAll = false,
): Machine[] {
  const machines = machinesOf(world, armed.fault, isForAll);
  for (const machine of machines) machine.faults.push(armed as ArmedFault<ResolvedNodeFault>);
  return machines;
}

/** Removes a fault from its machines, and returns those on which it was active. */
export function detachFault<F extends ResolvedNodeFault>(world: World, armed: ArmedFault<F>): Machine[] {
  return machinesOf(world, armed.fault, true).filter((machine) => {
    const at = machine.faults.indexOf(armed as ArmedFault<ResolvedNodeFault>);
    if (at >= 0) machine.faults.splice(at, 1);
    return at >= 0;
  });
}
