/** `watershed settle`: signs an operator's choice between conflicting decisions. */
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { adviseSettling, describeChoices, findOpposed, listChoices } from '../../live/client/fork-choices.ts';
import type { Operator } from '../../live/client/operator.ts';
import { confirm, type YesOption } from '../terminal/confirm.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { CommandFailed, UsageError } from '../terminal/usage.ts';
import type { TrustContext } from '../trust/session.ts';
import { describeConflicts } from './format.ts';

export interface SettleOptions extends YesOption {
  readonly change?: boolean;
}

export async function settleFork(
  { at, log }: TrustContext,
  operator: Operator,
  word: string,
  { yes, change = false }: SettleOptions,
): Promise<void> {
  const found = log.rivals.filter(([name]) => name.startsWith(word));
  if (log.rivals.length === 0) throw new UsageError('there are no conflicting decisions');
  if (found.length !== 1)
    throw new UsageError(`${word} does not identify a conflicting decision; watershed decisions lists them`);
  const [entry] = found[0];
  const height = operator.chain.height + 1;
  const description = [
    ...describeConflicts(log),
    `Keep ${entry.slice(0, 8)}, and discard the other with every decision after it. A signature cannot be withdrawn, and the first decision that every operator has signed is final, so agree on it first.`,
    ...checkChoice(log, operator, entry, change),
  ];
  if (!(await confirm({ description, yes }))) throw new CommandFailed('Nothing was signed.');
  const isNew = await operator.settle(entry);
  if (!isNew) printLine('You had already chosen this decision.');
  const { log: after } = await at.read(log.ids);
  const kept = after.archive!.chain.names.at(height);
  printLine(
    kept === undefined
      ? `Your choice is recorded, but the fork is not settled yet. ${describeNextStep(after)}`
      : `The fork is settled: ${kept.slice(0, 8)} is decision ${height}. Propose any discarded changes again.`,
  );
}

export function describeNextStep(log: DecisionLog): string {
  return escapeControls(adviseSettling(log.ids, log.archive!, (one) => log.callOperator(one)));
}

/** Refuses a choice that contradicts a known one, unless the operator means to change its own. Returns notes for the signer. */
function checkChoice(log: DecisionLog, { peer }: Operator, entry: string, change: boolean): string[] {
  const choices = listChoices(log.ids, log.archive!);
  const own = choices.find(({ operator }) => operator === peer)?.entries;
  const opposed = findOpposed(choices, entry);
  if (own?.includes(entry)) return [];
  if (change && own !== undefined && own.length > 0) return [];
  if (opposed.length === 0)
    return own === undefined
      ? ['Your choice is not counted: you have no vote yet, or have signed both decisions.']
      : [];
  const known = describeChoices(opposed, (one) => (one === peer ? 'you' : log.callOperator(one)));
  const short = entry.slice(0, 8);
  throw new CommandFailed(
    escapeControls(
      `Nothing was signed, because ${known}, and all operators must choose the same decision. If you have all agreed on ${short}, each operator who chose another first runs: watershed settle ${short} --change${log.isCouncil ? ' --scope council' : ''}`,
    ),
  );
}
