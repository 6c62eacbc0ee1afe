import type { Vouch } from '../../../core/schema/standing-documents.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

const COMMUNITY = 3;

/** By world: the nodes that others speak for, or that speak for others; null: it may be any. */
const spokenFor = new WeakMap<World, ReadonlySet<string> | null>();

/** Whether a node is worth what is attested of it, and nothing else: nobody vouches for it or audits it, and it vouches for nobody. */
export function isPlain(world: World, peer: number): boolean {
  let spoken = spokenFor.get(world);
  if (spoken === undefined) {
    const { vouches = [], audits = [], malice = [] } = world.scenario;
    const isCaptured = malice.some((role) => role.as === 'captured-voucher');
    spoken = isCaptured
      ? null
      : new Set([
          ...vouches.flatMap(({ by, subject }) => [by, subject]),
          ...audits.map(({ subject }) => subject),
        ]);
    spokenFor.set(world, spoken);
  }
  return spoken !== null && !spoken.has(world.machines[peer].spec.name);
}

/** R4-4: the lower of what a node claims and what is attested of it. */
export function trustOf({ machines }: World, peer: number): number {
  const { claimedTrust, attestedTrust } = machines[peer].spec;
  return Math.max(1, Math.min(claimedTrust, attestedTrust));
}

/** What a node has to take itself for: what an index node has told it, while that holds, or else what is attested. */
export function ownLevelOf(world: World, machine: Machine): number {
  const { toldLevel, toldUntilUs } = machine.node.presence;
  if (world.stepper.clockOf(machine).monoUs >= toldUntilUs) return trustOf(world, machine.peer);
  return Math.min(Math.max(1, machine.spec.claimedTrust), toldLevel);
}

/** Of each for whom a node vouches or has vouched, what it has to say by now; nothing, if its word does not count. */
export function lastWordsOf(world: World, machine: Machine): readonly Vouch[] {
  const { vouches } = machine.node.config;
  if (vouches.length === 0 || Math.min(trustOf(world, machine.peer), ownLevelOf(world, machine)) < COMMUNITY)
    return [];
  const { wallUs } = world.stepper.clockOf(machine);
  const due = vouches.filter(({ fromWallUs }) => fromWallUs <= wallUs);
  return due.filter(
    (one) => !due.some(({ subject, version }) => subject === one.subject && version > one.version),
  );
}
