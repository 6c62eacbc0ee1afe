/** Rejects proposals to admit or remove operators that would pass without having the intended effect. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { keyOf } from '../../core/governance/rules/rules.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import type { ClusterClient } from '../connection/cluster-client.ts';
import { escapeControls, quoteForShell } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { isReplacementKey } from './key-replacement.ts';

export const admissionsIn = (changes: readonly Change[]): Change[] =>
  changes.filter(({ what }) => CHANGES[what] === 'admit-operator');

function openAdmissions(log: DecisionLog): Change[] {
  return log.proposals.flatMap(([, { changes }]) => admissionsIn(changes));
}

/** Returns the validators of current and proposed operators. A second admission with the same validator is dropped. */
export function assignedValidators(log: DecisionLog): Peer[] {
  const seats = log.archive?.chain.rules.seats ?? [];
  return [...seats, ...openAdmissions(log)].map(({ validator }) => validator!);
}

/** Throws UsageError if the name is ambiguous, because `--remove` and `delegate` identify operators by name or number. */
export function checkNewName(log: DecisionLog, name: string, operator?: Peer): void {
  const isTaken = log.operators.some((one) => one !== operator && isSameText(log.callOperator(one), name));
  if (isTaken || /^((operator )?\d+|nobody)$/.test(name))
    throw new UsageError(`${name}: this name is taken or reserved; choose another`);
}

/** Tells an applicant to choose a validator that no operator, open proposal or other applicant has. */
async function adviseNewApplication(
  at: ClusterClient,
  log: DecisionLog,
  name: string,
  admitted: readonly Change[],
): Promise<string> {
  const taken = [...assignedValidators(log), ...admitted.map(({ validator }) => validator!)];
  const free = (await at.cards(log.genesis.cluster)).find(({ id }) => !taken.includes(log.ids.peerOf(id)));
  const node = free === undefined ? 'NODE' : quoteForShell(free.name);
  const condition = free === undefined ? ', but no free one answers. Start or add one, and then run' : '';
  return escapeControls(
    `${name} must apply again with another node${condition}: watershed apply NEW_FILE --name ${quoteForShell(name)} --validator ${node} --key DIR`,
  );
}

export async function checkOperatorChanges(
  at: ClusterClient,
  log: DecisionLog,
  changes: readonly Change[],
): Promise<void> {
  const admitted = admissionsIn(changes);
  for (const { name, subject } of admitted.filter((one) => !isReplacementKey(one)))
    checkNewName(log, name, subject!);
  for (const [i, { name, subject, validator }] of admitted.entries()) {
    const rival = [...openAdmissions(log), ...admitted.slice(0, i)].find(
      (one) => one.validator === validator && one.subject !== subject,
    );
    if (rival !== undefined)
      throw new UsageError(
        `${log.callNode(validator!)} is already proposed as the validator for ${rival.name}; ${await adviseNewApplication(at, log, name, admitted)}`,
      );
    const holder = log.archive?.chain.rules.seats.find((seat) => seat.validator === validator)?.operator;
    if (holder !== undefined && holder !== subject)
      throw new CallFailed(
        `${log.callNode(validator!)} is ${log.callOperator(holder)}'s validator; ${await adviseNewApplication(at, log, name, admitted)}`,
      );
  }
  const isRemoved = (operator: Peer): boolean =>
    changes.some(({ what, subject }) => CHANGES[what] === 'remove-operator' && subject === operator);
  if (admitted.length === 0 && log.authority.operators.every(isRemoved))
    throw new UsageError('at least one operator must remain');
  // A removal with a value renews a temporary one.
  for (const change of changes.filter(
    ({ what, value }) => CHANGES[what] === 'remove-operator' && value === null,
  )) {
    const { effects, seats } = log.archive!.chain.rules;
    const earlier = effects.get(keyOf(change));
    if (earlier?.change.what === change.what && seats.every(({ operator }) => operator !== change.subject))
      throw new CallFailed(
        `the removal of ${log.callOperator(change.subject!)} has already passed; see watershed decisions ${earlier.height}`,
      );
  }
}
