/** The decisions that have taken effect, according to the logs on the nodes' disks. */
import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** The changes after which admissions and attestations may be void. */
export const AUTHORITY_CHANGES = [
  'admit-operator',
  'remove-operator',
  'threshold',
  'node',
  'attestor',
] as const;

/** Returns when a decision that the node knows last took effect or ended, or −Infinity. */
export function lastDecisionUs({ scopes, writtenDecisions, nowUs }: World, machine: Machine): number {
  if (scopes.length === 0) return -Infinity;
  const wallUs = WALL_EPOCH_US + nowUs + machine.wallOffsetUs;
  const { own, council } = writtenDecisions.heardBy(machine, wallUs);
  const dates = [...own, ...council].flatMap(({ fromWallUs, untilWallUs }) => [fromWallUs, untilWallUs]);
  return nowUs - (wallUs - Math.max(...dates.filter((date) => date <= wallUs)));
}

/** Returns true once a node of the cluster knows of a passed decision with one of these changes. */
export function hasDecided(
  { scopes, machines, writtenDecisions, nowUs }: World,
  cluster: number,
  changes: readonly ChangeName[],
): boolean {
  return (
    scopes.length > 0 &&
    machines.some((one) => one.cluster === cluster && writtenDecisions.hasPassed(one, changes, nowUs))
  );
}
