/**
 * Replaces an operator's key with one proposal that removes the old key and admits the new one under the same name.
 *
 * An admission cannot name a validator that is still in use. It names the new key itself as a placeholder, and the
 * operator appoints their node after the vote.
 */
import { quorumOf } from '../../core/governance/consensus/quorum.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { changeOf, findOperator } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { hasValidator } from '../../live/client/governance-warnings.ts';
import { idOfKeyText } from '../../live/base/key-text.ts';
import { UsageError } from '../terminal/usage.ts';

/** Appends the values of `--replace-key`, each of the form `OPERATOR=KEY`, to a proposal's other changes. */
export function withKeyReplacements(
  given: readonly Change[],
  texts: readonly string[],
  log: DecisionLog,
): Change[] {
  const added = [...new Set(texts)].flatMap((text) => readReplacement(text, log));
  const twice = added.find((one) =>
    given.some(({ what, subject }) => what === one.what && subject === one.subject),
  );
  if (twice !== undefined && !isReplacementKey(twice))
    throw new UsageError(
      `${log.callOperator(twice.subject!)} is both removed and given a new key; omit --remove`,
    );
  const changes = [...given, ...added];
  const { electorate, rules } = log.archive!.chain;
  const others = electorate.filter(({ operator }) => changes.every(({ subject }) => subject !== operator));
  const seats = others.length + changes.filter(isReplacementKey).length;
  // The other validators must be able to record the new key's appointment on their own.
  if (added.length > 0 && others.filter((seat) => hasValidator(rules, seat)).length < quorumOf(seats))
    throw new UsageError(
      '--replace-key would leave too few validators to count votes; run watershed apply with the new key and a spare node, then propose --admit together with --remove',
    );
  return changes;
}

function readReplacement(text: string, log: DecisionLog): Change[] {
  const at = text.lastIndexOf('=');
  const id = idOfKeyText(text.slice(at + 1).trim());
  if (at <= 0 || id === null)
    throw new UsageError(
      `--replace-key ${text}: expected OPERATOR=KEY, with the whole line that \`watershed cluster key FOLDER\` prints`,
    );
  const old = findOperator(log, text.slice(0, at));
  const subject = log.ids.peerOf(id);
  if (log.operators.includes(subject))
    throw new UsageError(
      `--replace-key: ${log.callOperator(subject)} has already used this key; create a new one`,
    );
  return [
    changeOf('remove-operator', { subject: old }),
    changeOf('admit-operator', { name: log.callOperator(old), subject, validator: subject, value: 0 }),
  ];
}

export function isReplacementKey({ what, subject, validator }: Change): boolean {
  return CHANGES[what] === 'admit-operator' && validator === subject;
}

/** Describes two consecutive changes if they replace a key, and otherwise returns null. */
export function describeReplacement(log: DecisionLog, removal?: Change, admission?: Change): string | null {
  if (removal === undefined || admission === undefined || CHANGES[removal.what] !== 'remove-operator')
    return null;
  if (!isReplacementKey(admission) || admission.name !== log.callOperator(removal.subject!)) return null;
  return `the key of ${admission.name} is replaced by ${fingerprintOf(log.ids.idOf(admission.subject!))}`;
}
