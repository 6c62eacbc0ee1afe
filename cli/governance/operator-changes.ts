/** Proposals about who is an operator that would pass, and then not do what was meant. */
import { CHANGES, type Change } from '../../core/governance/rules/changes.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import { Misused } from '../terminal/usage.ts';

const admissionsIn = (changes: readonly Change[]): Change[] =>
  changes.filter(({ what }) => CHANGES[what] === 'admit-operator');

/** Those that are still to be decided. */
function openAdmissions(log: DecisionLog): Change[] {
  return log.proposals.flatMap(([, { changes }]) => admissionsIn(changes));
}

/** Nodes that count for an operator, or will if a proposal passes: of two admissions with one node the later is dropped, with its votes. */
export function takenTellers(log: DecisionLog): Peer[] {
  const seats = log.archive?.chain.rules.seats ?? [];
  return [...seats, ...openAdmissions(log)].map(({ teller }) => teller!);
}

/** Operators are named by number or name wherever one is removed or trusted with a vote. Throws Misused. */
export function checkNewName(log: DecisionLog, name: string, operator?: Peer): void {
  const isTaken = log.operators.some((one) => one !== operator && isSameText(log.callOperator(one), name));
  if (isTaken || /^((operator )?\d+|nobody)$/.test(name))
    throw new Misused(`${name}: that name would be taken for somebody else`);
}

/** Throws Misused. */
export function checkSeats(log: DecisionLog, changes: readonly Change[]): void {
  const admitted = admissionsIn(changes);
  for (const { name, subject, teller } of admitted) {
    checkNewName(log, name, subject!);
    const rival = [...openAdmissions(log), ...admitted].find(
      (one) => one.teller === teller && one.subject !== subject,
    );
    if (rival !== undefined)
      throw new Misused(
        `${log.callNode(teller!)} is to count for ${rival.name}: ${name} has to apply again, with another node`,
      );
  }
  const isRemoved = (operator: Peer): boolean =>
    changes.some(({ what, subject }) => CHANGES[what] === 'remove-operator' && subject === operator);
  if (admitted.length === 0 && log.authority.operators.every(isRemoved))
    throw new Misused('one operator has to stay');
}
