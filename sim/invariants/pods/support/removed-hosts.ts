import { isCounted } from '../../support/host-sets.ts';
import type { PodDeleted } from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { CLOCKS_APART_US, hasSignedDeparture } from '../../support/node-conditions.ts';

/** Returns true for a certificate that excepts removed hosts (R6.2-2). */
export function isQualified({ isCertified, signature }: PodDeleted): boolean {
  return !isCertified && signature !== '';
}

/** Returns true if a decision has removed the node at some time, by the clock of any node, or if it has signed its departure. */
export function mayBeRemoved(world: World, host: Machine | undefined): boolean {
  if (host === undefined) return false;
  return (
    hasSignedDeparture(world, host) || world.writtenDecisions.wasRemoved(host, world.nowUs + CLOCKS_APART_US)
  );
}

/** Returns the fewest hosts that count towards majorities, according to any of these hosts' disks. */
export function countCountedHosts(hosts: readonly Machine[]): number {
  const sets = hosts.flatMap(({ disk }) => disk.records.get('pods')?.knownHosts?.majority?.set ?? []);
  return sets.length === 0 ? 0 : Math.min(...sets.map(({ disks }) => disks.filter(isCounted).length));
}
