import type { Chain } from '../../../core/governance/log/chain.ts';
import type { Appointment } from '../../../core/governance/documents/documents.ts';
import type { Governance, Scopes } from '../../../core/governance/state.ts';
import { kindOf } from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Scope } from '../../people/scopes.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isHonest } from '../support/node-conditions.ts';
import { hasLied, mayForget } from '../invariant.ts';

/** As operators say it on the wire, and as entries have it. */
export const BROUGHT = kindOf('REQUEST', 10);
/** As members tell one another. */
export const TOLD = kindOf('REPLICATE', 2);
/** What a teller votes for that has no entry to vote for. */
export const NONE = '';
/** The date of what does not end. */
export const NEVER_US = Number.MAX_SAFE_INTEGER;
export const NO = 0;
export const YES = 1;
export const PASSED = 0;
export const REJECTED = 1;
export const NO_QUORUM = 2;
export const EXTENDED = 3;
export const CHANGED_PARAMETER = 3;
export const CHANGED_TRACK = 4;
export const EXPORTED = 5;
export const PEERED = 6;
export const APPROVED = 7;
export const CONFIRMED = 8;
export const LIMITED = 10;
export const ELECTED = 12;
export const SEATED = 13;
export const UNSEATED = 14;
export const RELEASED = 16;
export const CHANGED_PROTOCOL = 17;
export const ASKED_CLUSTER = 18;
export const IS_READY = 19;
export const IMPLEMENTED = 20;
export const OBJECTED = 21;
/** What somebody says that has done it: in a council nobody votes on that. */
export const DECLARED: readonly number[] = [IS_READY, IMPLEMENTED, OBJECTED];

/** What a node holds of what has been decided on a chain, that of its cluster if none is named; or null. */
export function decisionsOf({ node, spec }: Machine, scope?: Scope): Governance | null {
  if ((scope?.cluster ?? spec.cluster) !== spec.cluster) return null;
  const scopes = node.features['governance'] as Scopes | null;
  return scopes?.scopes.get(scope?.key ?? 'cluster') ?? null;
}

export interface Holding {
  readonly machine: Machine;
  readonly scope: Scope;
  readonly held: Governance;
}

/** The nodes that hold something that counts of what has been decided, chain by chain. */
export function decidingNodes(world: World): Holding[] {
  return world.scopes.flatMap((scope) =>
    world.own.flatMap((machine) => {
      const held = isHonest(machine) ? decisionsOf(machine, scope) : null;
      return held === null ? [] : [{ machine, scope, held }];
    }),
  );
}

/**
 * R8.2-5: whether those who count may have signed two things since then: as many as can be withstood are false, or have lost their
 * memory with a disk. Up to three operators withstand nobody false, and one at a time that forgets.
 */
export function isBeyondBound(world: World, { governance }: Scope, sinceUs: number): boolean {
  const { tellers } = governance;
  const machines = world.machines.filter(({ spec }) => tellers.includes(spec.name));
  const liars = machines.filter(({ adversary }) => adversary !== null).length;
  const forgetful = machines.filter((one) => one.adversary === null && one.diskLostUs >= sinceUs).length;
  // What one alone knows is gone with any part of its disk.
  if (tellers.length === 1) return liars + forgetful > 0 || mayForget(world, tellers[0]);
  // Up to three tellers trust their disks, so one whose disk has lost synced writes may sign twice.
  const isMisled = machines.some(
    ({ spec, diskLostUs }) => diskLostUs >= sinceUs && hasLied(world, spec.name),
  );
  if (tellers.length <= 3) return liars > 0 || isMisled || forgetful > 1;
  return 3 * (liars + forgetful) >= tellers.length;
}

/** Whether an operator may have that node count for it, and has said nothing later. */
export function isAppointed(
  { rules: { seats }, appointed }: Chain,
  { operator, teller, version }: Appointment,
): boolean {
  return (
    version > (appointed.get(operator)?.version ?? 0) &&
    seats.some((seat) => seat.operator === operator) &&
    !seats.some((seat) => seat.teller === teller && seat.operator !== operator)
  );
}

/** What a cluster follows it may have begun to follow, or do no more, since it was last looked at. */
const LOOK_US = 2_000_000;

/** At the moment and a while ago; by its own clock, too. */
export function isFollowedBy(world: World, machine: Machine, scope: Scope): boolean {
  const ownUs = world.stepper.clockOf(machine).wallUs - WALL_EPOCH_US;
  const times = [world.nowUs, world.nowUs - LOOK_US, ownUs, ownUs - LOOK_US];
  return times.every((us) => world.settlements.isFollowed(machine, scope, us));
}
