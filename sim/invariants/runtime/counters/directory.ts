import type { Directory } from '../../../../core/directory/directory.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { healthyForUs, LATE_US } from '../../support/node-conditions.ts';
import type { Findings } from './findings.ts';

/** Checks that each listed node is indexed once under each of its roles and models, and has not timed out. */
export function checkDirectory(
  findings: Findings,
  world: World,
  machine: Machine,
  directory: Directory,
): void {
  findings.count();
  const { spec, node } = machine;
  const slots = directory.slots();
  const stray = slots.find((slot) => directory.slotOf(directory.peerAt(slot)) !== slot);
  if (stray !== undefined)
    findings.violate(world, `${spec.name} lists a node that it cannot look up in its own directory`);
  if (slots.length !== directory.size)
    findings.violate(
      world,
      `${spec.name} counts ${directory.size} nodes in its directory but has ${slots.length}`,
    );
  const counts = countOffers(directory, slots);
  const misplaced = [...counts].find(([model, count]) => directory.offeringOf(model).size !== count);
  if (misplaced !== undefined || directory.modelsOffered().length !== counts.size)
    findings.violate(world, `${spec.name} has a model index that does not match its directory`);
  const bridges = slots.filter(
    (slot) => directory.at(slot).manifest.types.includes('bridge') && !directory.isQuarantinedAt(slot),
  );
  if (bridges.length !== directory.bridgeSlots().size)
    findings.violate(world, `${spec.name} has a bridge index that does not match its directory`);
  const { silentAfterUs, sweepUs } = node.config.parameters;
  const { monoUs } = world.stepper.clockOf(machine);
  const silent = slots.find((slot) => monoUs > directory.heardAt(slot) + silentAfterUs + sweepUs + LATE_US);
  if (silent !== undefined && healthyForUs(world, machine) > LATE_US)
    findings.violate(world, `${spec.name} still lists a node that has timed out`);
}

/** Returns the number of compute nodes that offer each model, excluding quarantined ones. */
function countOffers(directory: Directory, slots: readonly number[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const slot of slots) {
    const { types, compute } = directory.at(slot).manifest;
    if (compute === null || !types.includes('compute') || directory.isQuarantinedAt(slot)) continue;
    for (const model of directory.loadAt(slot)?.installedModels ?? [])
      counts.set(model, (counts.get(model) ?? 0) + 1);
  }
  return counts;
}
