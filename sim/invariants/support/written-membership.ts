/** Operators and members, according to the operators' orders and the nodes' disks. */
import type { AffiliationRecord } from '../../../core/schema/disk-records.ts';
import type { Term } from '../../people/governance/expected-settings.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Returns the operators in office at `wallUs`, according to the decisions that the node has written. */
export function termAt({ writtenDecisions }: World, machine: Machine, wallUs: number): Term {
  const { given, pure } = machine.node;
  const { operators, threshold } = given.genesis;
  return (
    writtenDecisions.termAt(machine, wallUs) ?? {
      operators: operators.map((one) => pure.idOf(one)),
      threshold,
      sinceWallUs: 0,
    }
  );
}

/** Returns the record of the node's latest admission and of its departure, if its disk has one. */
export function affiliationOnDisk({ disk }: Machine): AffiliationRecord | null {
  return disk.isRotten('affiliation') ? null : (disk.records.get('affiliation')?.affiliation ?? null);
}

/** Returns true if the node is admitted, was neither told to leave nor removed, and is a founder or has stored its joining. */
export function isMemberOnDisk(world: World, machine: Machine): boolean {
  const { operators, writtenDecisions, nowUs } = world;
  if (!operators.isWanted(machine) || writtenDecisions.isRemoved(machine, nowUs)) return false;
  return operators.isFounder(machine) || affiliationOnDisk(machine)?.hasLeft === false;
}
