import type { Chain } from '../../../core/governance/log/chain.ts';
import type { Appointment } from '../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../core/governance/state.ts';
import { kindOf } from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Scope } from '../../people/governance/scopes.ts';
import type { Voters } from '../../people/governance/voters.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isHonest } from '../support/node-conditions.ts';
import { writtenLogOf } from '../support/written-records.ts';
import type { DecisionLog, Effect } from '../../people/governance/expected-settings.ts';
import { flatMap } from '../support/lists.ts';

/** The message in which an operator submits governance documents. */
export const GOVERNANCE_SUBMIT = kindOf('REQUEST', 10);
/** The message in which members gossip governance documents. */
export const GOVERNANCE_GOSSIP = kindOf('REPLICATE', 2);
/** A validator's nil vote. */
export const NONE = '';
export const NO = 0;
export const YES = 1;
export const PASSED = 0;
export const REJECTED = 1;
export const NO_QUORUM = 2;
export const EXTENDED = 3;
export const CHANGED_PARAMETER = 3;
export const EXPORTED = 5;
export const PEERED = 6;
export const APPROVED = 7;
export const CONFIRMED = 8;
export const JOINED = 9;
export const LIMITED = 10;
export const ELECTED = 12;
export const SEATED = 13;
export const UNSEATED = 14;
export const RELEASED = 16;
export const NAMED_AUDITOR = 25;
export const REQUIRED_AUDITS = 26;
export const CHANGED_PROTOCOL = 17;
export const ASKED_CLUSTER = 18;
export const IS_READY = 19;
export const IMPLEMENTED = 20;
export const OBJECTED = 21;
export const ADOPTED_TARIFF = 22;
/** Declarations, which a council records without a vote. */
export const DECLARED: readonly number[] = [IS_READY, IMPLEMENTED, OBJECTED];

/** Returns a node's governance state for a scope (by default its own cluster), or null. */
export function decisionsOf({ node, spec }: Machine, scope?: Scope): Governance | null {
  if ((scope?.cluster ?? spec.cluster) !== spec.cluster) return null;
  const scopes = node.features.governance;
  return scopes?.scopes.get(scope?.key ?? 'cluster') ?? null;
}

export interface Holding {
  readonly machine: Machine;
  readonly scope: Scope;
  readonly held: Governance;
}

/** Returns the governance state of every honest running node, for each scope. */
export function decidingNodes(world: World): Holding[] {
  return world.scopes.flatMap((scope) =>
    world.own.flatMap((machine) => {
      const held = isHonest(machine) ? decisionsOf(machine, scope) : null;
      return held === null ? [] : [{ machine, scope, held }];
    }),
  );
}

export interface WrittenLog extends Omit<Holding, 'held'> {
  readonly log: DecisionLog;
}

/** Returns the decision logs that honest running nodes have written to their disks. */
export function writtenLogs(world: World): WrittenLog[] {
  return flatMap(world.scopes, (scope) =>
    flatMap(world.own, (machine) => {
      const log = isHonest(machine) ? writtenLogOf(machine, scope) : undefined;
      return log === undefined ? [] : { machine, scope, log };
    }),
  );
}

export interface ReadLog extends WrittenLog {
  /** The rules, electorate and effects that an operator sees, in the world's peer numbers. */
  readonly chain: Chain;
}

/** Returns the logs that operators have read and whose heads are not in `seen`, each with a node that has written it. */
export function newlyReadLogs(world: World, seen: Set<string>): ReadLog[] {
  const { list } = world.populations.find((one): one is Voters => 'deciding' in one)!;
  return flatMap(list, ({ read: { chain }, deciding }) => {
    if (chain === null || seen.has(chain.head)) return [];
    const written = writtenLogs(world).find(
      ({ scope, log }) => scope === deciding.scope && log.chain.names.at(-1) === chain.head,
    );
    if (written !== undefined) seen.add(chain.head);
    return written === undefined ? [] : { ...written, chain };
  });
}

function isOn({ fromWallUs, untilWallUs }: Effect, wallUs: number): boolean {
  return wallUs >= fromWallUs && wallUs < untilWallUs;
}

/** Returns the decision in force on a setting, which is identified by its name or by the id of its subject. */
export function findInForce(
  effects: readonly Effect[],
  what: number,
  name: string,
  wallUs: number,
): Effect | undefined {
  return effects.findLast((one) => one.what === what && one.name + one.whom === name && isOn(one, wallUs));
}

/**
 * Returns true if validators must accept the appointment: it is the operator's latest, and its node belongs to no other
 * past, present or future operator.
 */
export function isAppointed(chain: Chain, { operator, validator, version }: Appointment): boolean {
  const seated = chain.effects.flatMap(({ change }) =>
    change.validator === null || change.subject === null
      ? []
      : [{ operator: change.subject, validator: change.validator }],
  );
  const isTaken = [...chain.charter.validators, ...seated].some(
    (seat) =>
      seat.operator !== operator && (chain.appointed.get(seat.operator) ?? seat).validator === validator,
  );
  return (
    version > (chain.appointed.get(operator)?.version ?? 0) &&
    chain.rules.seats.some((seat) => seat.operator === operator) &&
    !isTaken
  );
}

/** A node may take this long to notice that its cluster has started or stopped following a log. */
const LOOK_US = 2_000_000;

/** Returns true if the cluster follows the log now and did so `LOOK_US` ago, by both true time and the node's clock. */
export function isFollowedBy(world: World, machine: Machine, scope: Scope): boolean {
  const ownUs = world.stepper.clockOf(machine).wallUs - WALL_EPOCH_US;
  const times = [world.nowUs, world.nowUs - LOOK_US, ownUs, ownUs - LOOK_US];
  return times.every((us) => world.settlements.isFollowed(machine, scope, us));
}
