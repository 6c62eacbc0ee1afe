import type { Ruling } from '../../../core/rulings/ruling.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { VERIFIED } from '../support/constants.ts';
import { flatMap } from '../support/lists.ts';
import { LATE_US, ownPeerOf } from '../support/node-conditions.ts';
import { termAt } from '../support/written-membership.ts';
import { writtenBy } from '../support/written-records.ts';
import { clockSlackUs } from './clock-jumps.ts';

/** Returns the rulings and audits that a node has written, in its own peer numbers. */
export function writtenRulings(machine: Machine): Ruling[] {
  return flatMap([...(writtenBy(machine)?.rulings.values() ?? [])], ({ ruling }) => ruling ?? []);
}

/** Returns the highest level that the demotions written by a node allow a peer, by default at the node's current time. */
export function ceilingKnownTo(world: World, machine: Machine, peer: number, wallUs?: number): number {
  if (!writtenBy(machine)?.rulings.size) return VERIFIED;
  const subject = ownPeerOf(world, machine, peer);
  const rulings = writtenRulings(machine).filter((one) => one.subject === subject);
  return rulings.length === 0 ? VERIFIED : ceilingBy(world, machine, rulings, wallUs);
}

/** Like `ceilingKnownTo`, but allows for a node that applies a change of operators early or late. */
export function highestCeiling(world: World, machine: Machine, peer: number): number {
  if (ceilingKnownTo(world, machine, peer) === VERIFIED) return VERIFIED;
  return Math.max(...presentTimes(world, machine).map((at) => ceilingKnownTo(world, machine, peer, at)));
}

/** Returns the times whose decisions a node may be applying. After a change of its clock, it may be early or late. */
export function presentTimes(world: World, machine: Machine): number[] {
  const { wallUs } = world.stepper.clockOf(machine);
  const slackUs = clockSlackUs(world, machine);
  const times = [wallUs - LATE_US, wallUs];
  return slackUs === 0 ? times : [wallUs - LATE_US - slackUs, ...times, wallUs + slackUs];
}

/** The latest ruling of an operator in office applies. A former operator's last ruling can only lower the ceiling. */
export function ceilingBy(
  world: World,
  machine: Machine,
  rulings: readonly Ruling[],
  wallUs = world.stepper.clockOf(machine).wallUs,
): number {
  const { operators } = termAt(world, machine, wallUs);
  const latestFirst = rulings
    .filter(({ audit }) => !audit)
    .sort((left, right) => right.wallUs - left.wallUs || left.ceiling - right.ceiling)
    .filter((one, i, all) => all.findIndex(({ issuer }) => issuer === one.issuer) === i);
  const end = latestFirst.findIndex(({ issuer }) => operators.includes(machine.node.pure.idOf(issuer)));
  return Math.min(VERIFIED, ...latestFirst.slice(0, end + 1 || Infinity).map(({ ceiling }) => ceiling));
}
