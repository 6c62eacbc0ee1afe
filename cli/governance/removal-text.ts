/** Describes what a proposal's removals affect, in the same words for its author, its voters and the list of proposals. */
import { fingerprintOf } from '../../core/board/shapes.ts';
import { quorumOf } from '../../core/governance/consensus/quorum.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { electorateOf, type Rules } from '../../core/governance/rules/rules.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { hasValidator } from '../../live/client/governance-warnings.ts';
import { escapeControls } from '../terminal/lines.ts';
import { rulesAfter } from './consequences.ts';

/** Returns the removals among the changes, and those that the changes make permanent. */
export function removalsIn({ steps, archive }: DecisionLog, changes: readonly Change[]): Change[] {
  const changesOf = (decision: string): readonly Change[] =>
    steps.find(({ height }) => archive!.chain.names[height] === decision)?.decision.entry.proposal?.changes ??
    [];
  return changes
    .flatMap((one) => (CHANGES[one.what] === 'confirm' ? changesOf(one.name) : one))
    .filter(isRemoval);
}

function isRemoval({ what, value }: Change): boolean {
  const kind = CHANGES[what];
  return (
    kind === 'remove-operator' || (value === 0 && (kind === 'node' || kind === 'cluster' || kind === 'join'))
  );
}

export function describeRemovals(log: DecisionLog, changes: readonly Change[]): string[] {
  const removals = removalsIn(log, changes);
  const lines = removals.flatMap((removal) => describeRemoval(log, removal));
  if (!log.isCouncil && endsQuorum(log, removals))
    lines.push(
      'too few validators then remain to count votes; first move them with `watershed appoint NODE`, or afterwards run `watershed appoint NODE --recover`',
    );
  const { seats, threshold } = rulesAfter(log, changes);
  if (removals.length > 0 && seats.length < rulesAfter(log, []).threshold && !log.isCouncil)
    lines.push(`the signing threshold falls to ${threshold}, because no more operators remain`);
  return lines.map(escapeControls);
}

/** Returns true if the removals ban a validator, and leave the voting operators without a quorum of validators. */
function endsQuorum(log: DecisionLog, removals: readonly Change[]): boolean {
  const before = rulesAfter(log, []);
  const after = rulesAfter(log, removals);
  const voters = electorateOf(after, log.wallUs);
  const countIn = (rules: Rules): number => voters.filter((seat) => hasValidator(rules, seat)).length;
  return countIn(after) < Math.min(countIn(before), quorumOf(voters.length));
}

function describeRemoval(log: DecisionLog, { what, name, subject }: Change): string[] {
  if (subject === null) return [];
  const fingerprint = fingerprintOf(log.ids.idOf(subject));
  if (CHANGES[what] === 'remove-operator')
    return [`the key of ${log.callOperator(subject)} (${fingerprint}) can then neither sign nor vote`];
  if (CHANGES[what] !== 'node') return [];
  const node = `${name || log.callNode(subject)} (${fingerprint})`;
  if (isRemoved(log.authority, subject)) return [`${node} is already removed, and stays out`];
  const seat = log.archive!.chain.rules.seats.find(({ validator }) => validator === subject);
  return [
    `${node} is cut off, with any data that only it stores`,
    ...(seat === undefined ? [] : [`${log.callOperator(seat.operator)} then needs another validator`]),
  ];
}
