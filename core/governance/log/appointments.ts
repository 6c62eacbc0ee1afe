/**
 * Decides which validator appointments may enter the log. Only one of the operators that share a validator can vote, so
 * an appointment that makes two operators share a node would take another operator's vote away.
 *
 * Validators apply these rules when they offer an entry or vote for one. They are stricter than `isValidEntry`, which
 * must keep accepting the entries in stored logs.
 */
import type { Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import type { Appointment } from '../documents/documents.ts';
import { rulesAt, type Seat } from '../rules/rules.ts';
import type { Chain } from './chain.ts';

/**
 * Returns the seat of another operator for whom the node validates now, or will validate once a timelock or a temporary
 * removal ends. Returns undefined if the operator may appoint the node.
 */
export function findOtherSeat(chain: Chain, operator: Peer, validator: Peer): Seat | undefined {
  for (let { rules } = chain; ; rules = rulesAt(chain, chain.effects, rules.untilWallUs)) {
    const seat = rules.seats.find((one) => one.validator === validator && one.operator !== operator);
    if (seat !== undefined || rules.untilWallUs >= NEVER_US) return seat;
  }
}

/** Selects each operator's latest new appointment of a free node. If several name one node, the first seat gets it. */
export function selectAppointments(chain: Chain, received: readonly Appointment[]): Appointment[] {
  const selected: Appointment[] = [];
  for (const { operator } of chain.rules.seats) {
    const known = chain.appointed.get(operator)?.version ?? 0;
    const isFree = ({ validator }: Appointment): boolean =>
      selected.every((one) => one.validator !== validator) &&
      findOtherSeat(chain, operator, validator) === undefined;
    const latest = received
      .filter((one) => one.operator === operator && one.version > known)
      .sort((left, right) => right.version - left.version)
      .find(isFree);
    if (latest !== undefined) selected.push(latest);
  }
  return selected;
}
